import { hashText, replicaId, type ReplicaId } from '@skerry/base';
import type { Positions } from '../state/regions/region-record.ts';
import { isRetired } from '../state/regions/retired-logs.ts';
import { fromClientForm, type Position } from '../state/splits/slice.ts';
import type { OfflineContext } from './offline-context.ts';

/*
 * A client does not ask a node to wait for a position that the node has reported, so a replica reports a position only
 * when it has applied all entries up to it (I13).
 *
 * A replica can show values that are ahead of these positions: its region has merged some pages of another region's
 * state, entries have overtaken a held-back one, or a read has repaired some of its keys. A session that reads there may
 * have seen the later positions, so the replica reports them as *marks*.
 *
 * Clients of all releases keep a map from origins to sequences, so a mark has that form. Its origin is the log's, with
 * the high 16 bits changed by a *scope*: the region's incarnation for merged pages, another one of the incarnation for
 * held-back entries, and the process for repairs. Within its scope, a mark is satisfied as long as the replica has those
 * values. Elsewhere it means the log position itself.
 */

type ReplicaView = Pick<OfflineContext, 'state' | 'newerRemoteValues'>;

const logIdModulus = 2 ** 32;
/**
 * The mark with this origin orders the states of a region that have the same positions. It holds the Raft index of the
 * last merged page, or counts the applied entries while some are held back.
 */
const orderOrigin = replicaId(0);

/** The positions that a session has seen after a read at this replica. The position in its own log implies the retired logs. */
export function sessionPositions(replica: ReplicaView): Position[] {
  const { header, regions } = replica.state;
  const own: Position[] = [];
  for (const origin of header.origins.keys())
    if (!isRetired(header, origin))
      own.push({ origin, sequence: Math.min(regions.applied(origin), regions.sessionLimit(origin)) });
  if (header.ahead === undefined && regions.arrivals.isEmpty && replica.newerRemoteValues.positions.size === 0)
    return own;
  const marks = scopesOf(replica).flatMap(({ scope, positions }) =>
    [...positions].flatMap(([origin, sequence]) => {
      const mark = { origin: toggleScope(origin, scope), sequence };
      // Always report the log's own position too, or `dropCoveredMarks` would mistake the mark for it.
      const isReported = header.origins.has(origin) && !isRetired(header, origin);
      return origin === orderOrigin || isReported ? [mark] : [mark, { origin, sequence: 0 }];
    }),
  );
  return [...own, ...marks];
}

/** The log positions that this replica needs to serve a session. A mark of a log that it does not know remains, and is never reached. */
export function neededPositions(replica: ReplicaView, seen: readonly Position[]): readonly Position[] {
  const { origins } = replica.state.header;
  if (seen.every(({ origin }) => origins.has(origin))) return seen;
  const scopes = scopesOf(replica);
  return seen.flatMap((mark) => {
    if (origins.has(mark.origin)) return [mark];
    const known = scopes.flatMap(({ scope, positions }) => positions.get(toggleScope(mark.origin, scope)) ?? []);
    if (known.some((sequence) => sequence >= mark.sequence)) return [];
    // The order of states matters only in a region that is still merging pages or holding back entries.
    if (isOrderMark(mark.origin)) return known.length === 0 ? [] : [mark];
    const log = [...origins.keys()].find((origin) => isOfLog(mark.origin, origin));
    return [log === undefined ? mark : { origin: log, sequence: mark.sequence }];
  });
}

/** True for a mark that orders the states of one region, and so names no log. */
export function isOrderMark(origin: ReplicaId): boolean {
  return isOfLog(origin, orderOrigin);
}

/** Deletes the marks from `known` once a replica reports positions that cover them all. Both hold positions as clients see them. */
export function dropCoveredMarks(known: Map<ReplicaId, number>, reported: readonly Position[]): void {
  if (reported.some(({ origin }) => isOrderMark(origin))) return;
  const ranks = new Set(reported.map((one) => fromClientForm.rank(one)));
  const absent = Array.from(known, ([origin, sequence]) => ({ origin, sequence })).filter(
    (mark) => ranks.has(fromClientForm.rank(mark)) && !reported.some(({ origin }) => origin === mark.origin),
  );
  const isCovered = (mark: Position): boolean => {
    const ofLog = reported.filter(
      (one) => isOfLog(one.origin, mark.origin) && fromClientForm.rank(one) === fromClientForm.rank(mark),
    );
    return isOrderMark(mark.origin) || (ofLog.length > 0 && ofLog.every((one) => one.sequence >= mark.sequence));
  };
  if (absent.every(isCovered)) for (const { origin } of absent) known.delete(origin);
}

/**
 * Deletes the retired logs from `known`, which holds the reports of one partition's replicas. They all apply the same Raft log, so a
 * report with a higher position comes from a later state, which omits only the logs that it has retired.
 */
export function dropRetiredLogs(known: Map<ReplicaId, number>, reported: readonly Position[]): void {
  const isLater = ({ origin, sequence }: Position): boolean => sequence > (known.get(origin) ?? Infinity);
  // Marks advance independently of the Raft log.
  const isMark = (log: ReplicaId): boolean =>
    isOrderMark(log) || reported.some(({ origin }) => origin !== log && isOfLog(log, origin));
  const ranks = new Set(
    reported.filter((one) => isLater(one) && !isMark(one.origin)).map((one) => fromClientForm.rank(one)),
  );
  for (const [log, sequence] of known)
    if (ranks.has(fromClientForm.rank({ sequence })) && !isMark(log) && reported.every(({ origin }) => origin !== log))
      known.delete(log);
}

function scopesOf({
  state,
  newerRemoteValues,
}: ReplicaView): { readonly scope: number; readonly positions: Positions }[] {
  const { header, regions } = state;
  const merged = regions.unreached(header.ahead?.positions ?? new Map());
  if (merged.size > 0) merged.set(orderOrigin, header.ahead?.index ?? 0);
  return [
    { scope: scopeOf(`${header.origin}`), positions: merged },
    { scope: scopeOf(`${header.origin} held back`), positions: heldBackPositions(state) },
    { scope: scopeOf(newerRemoteValues.instanceId), positions: regions.unapplied(newerRemoteValues.positions) },
  ];
}

/** The received positions of the logs that have held-back entries, and the order mark. */
function heldBackPositions({ header, regions }: ReplicaView['state']): Positions {
  const positions = new Map<ReplicaId, number>();
  // The count starts at 1, because a position of 0 is not always reported.
  let appliedCount = 1;
  for (const origin of header.origins.keys()) {
    const heldCount = regions.arrivals.countOf(origin);
    if (heldCount > 0) positions.set(origin, regions.received(origin));
    if (origin !== header.origin) appliedCount += regions.received(origin) - heldCount;
  }
  return positions.size === 0 ? positions : positions.set(orderOrigin, appliedCount);
}

/** Never 0, so that a mark differs from its log's origin. */
function scopeOf(name: string): number {
  return 1 + (hashText(name) % 0xff_ff);
}

/** This function is its own inverse. */
function toggleScope(origin: ReplicaId, scope: number): ReplicaId {
  return replicaId((Math.floor(origin / logIdModulus) ^ scope) * logIdModulus + (origin % logIdModulus));
}

function isOfLog(mark: ReplicaId, log: ReplicaId): boolean {
  return mark % logIdModulus === log % logIdModulus;
}
