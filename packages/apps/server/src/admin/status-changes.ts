import { awaitsCopies, type Warning } from '@skerry/node';
import type {
  CatchUp,
  HousekeepingStall,
  Mismatch,
  NodeStatus,
  OutOfServiceReplica,
  RegionStatus,
} from '@skerry/replica';
import { differingPeersWarnings } from './differing-peers.ts';
import { stallText, taskNames } from './housekeeping.ts';
import { mismatchWarning } from './mismatch-warning.ts';
import { outOfServiceWarning } from './out-of-service.ts';

/** A node's state at one moment. The node periodically compares two snapshots, and logs the differences. */
export interface StatusSnapshot {
  readonly status: NodeStatus;
  readonly outOfService: readonly OutOfServiceReplica[];
  readonly mismatches: readonly Mismatch[];
  readonly regions: readonly RegionStatus[];
  /** The duration of the current or the last sync, if the disk is slow. */
  readonly diskWaitsMs: number;
  /** The records dropped since startup by a full conflict ledger, which lists the values that merges discarded. */
  readonly conflictsDropped: number;
  readonly stalls: readonly HousekeepingStall[];
  readonly catchUps: readonly CatchUp[];
  readonly differingPeers: readonly string[];
  readonly restoreAwaits: readonly string[];
  readonly olderDisks: readonly Warning[];
}

/** A log message about a change. */
export interface StatusChange {
  readonly level: 'info' | 'warn' | 'error';
  readonly text: string;
}

/** The disk is reported as slow once a write takes this long. */
export const slowDiskMs = 1_000;

/** Anti-entropy is logged once an exchange has taken this long. */
const lastingCatchUpMs = 2_000;

/** The messages for the changes since `before`, in the order in which to log them. */
export function statusChanges(before: StatusSnapshot, now: StatusSnapshot): StatusChange[] {
  return [
    ...diskChanges(before.diskWaitsMs, now.diskWaitsMs),
    ...serviceChanges(before.outOfService, now),
    ...mismatchChanges(before.mismatches, now),
    ...historyChanges(before, now),
    ...now.olderDisks
      .filter(({ what }) => !before.olderDisks.some((one) => one.what === what))
      .map(({ what, todo }): StatusChange => ({ level: 'warn', text: `${what} ${todo}` })),
    ...quorumChanges(before.status, now.status),
    ...leaderChanges(before.status, now.status),
    ...memberChanges(before.status, now.status),
    ...regionChanges(before.regions, now.regions),
    ...ledgerChanges(now.conflictsDropped - before.conflictsDropped),
    ...housekeepingChanges(before.stalls, now.stalls),
    ...catchUpChanges(before.catchUps, now.catchUps),
  ];
}

function serviceChanges(
  before: readonly OutOfServiceReplica[],
  { outOfService, status }: StatusSnapshot,
): StatusChange[] {
  const changes: StatusChange[] = [];
  for (const replica of outOfService) {
    const { partition, kind, index } = replica;
    if (before.some((one) => one.partition === partition && one.kind === kind && one.index === index)) continue;
    const { what, todo } = outOfServiceWarning(status.node, replica);
    changes.push({ level: 'error', text: `${what} ${todo}` });
  }
  for (const { partition } of before)
    if (!outOfService.some((one) => one.partition === partition))
      changes.push({ level: 'info', text: `the replica of partition ${partition} is in service again` });
  return changes;
}

function mismatchChanges(before: readonly Mismatch[], { mismatches, status }: StatusSnapshot): StatusChange[] {
  const known = new Set(before.map((one) => mismatchWarning(status.node, one).what));
  return mismatches
    .map((one) => mismatchWarning(status.node, one))
    .filter(({ what }) => !known.has(what))
    .map(({ what, todo }) => ({ level: 'error', text: `${what} ${todo}` }));
}

function historyChanges(
  before: StatusSnapshot,
  { status, differingPeers, restoreAwaits }: StatusSnapshot,
): StatusChange[] {
  const newPeers = differingPeers.filter((peer) => !before.differingPeers.includes(peer));
  const changes = differingPeersWarnings(status.node, newPeers).map(({ what, todo }): StatusChange => ({
    level: 'error',
    text: `${what} ${todo}`,
  }));
  if (restoreAwaits.join() === before.restoreAwaits.join()) return changes;
  if (restoreAwaits.length > 0)
    return [...changes, { level: 'warn', text: `not ready: ${awaitsCopies(restoreAwaits).detail}` }];
  return [...changes, { level: 'info', text: 'the restored or copied node waits for no further node' }];
}

/** One message when an exchange has lasted, and one when that exchange ends. */
function catchUpChanges(before: readonly CatchUp[], now: readonly CatchUp[]): StatusChange[] {
  const isLasting = ({ isCompleted, elapsedMs }: CatchUp): boolean => !isCompleted && elapsedMs >= lastingCatchUpMs;
  const find = (all: readonly CatchUp[], { partition, region, startedMs }: CatchUp): CatchUp | undefined =>
    all.find((other) => other.partition === partition && other.region === region && other.startedMs === startedMs);
  const nameOf = ({ partition, region }: CatchUp): string =>
    `anti-entropy with region ${region} in partition ${partition}`;
  const reported = before.filter(isLasting);
  const texts: string[] = [];
  for (const earlier of reported) {
    const current = find(now, earlier);
    if (current === undefined)
      texts.push(
        `${nameOf(earlier)} has stopped on this node before completing; the leader starts it again if it is still needed`,
      );
    else if (current.isCompleted)
      texts.push(
        `${nameOf(current)} has completed after ${Math.round(current.elapsedMs / 1_000)} s (values merged: ${current.mergedCount})`,
      );
  }
  for (const current of now.filter(isLasting))
    if (find(reported, current) === undefined)
      texts.push(
        `${nameOf(current)} has started: this region is catching up, and may lack that region's writes meanwhile`,
      );
  return texts.map((text) => ({ level: 'info', text }));
}

/** A stall also ends on a node that stops leading the partition. */
function housekeepingChanges(before: readonly HousekeepingStall[], now: readonly HousekeepingStall[]): StatusChange[] {
  const isIn = (stalls: readonly HousekeepingStall[], { partition, task }: HousekeepingStall): boolean =>
    stalls.some((other) => other.partition === partition && other.task === task);
  const changes: StatusChange[] = [];
  for (const stall of now)
    if (!isIn(before, stall)) changes.push({ level: 'warn', text: `housekeeping is stalled: ${stallText(stall)}` });
  for (const stall of before)
    if (!isIn(now, stall))
      changes.push({
        level: 'info',
        text: `${taskNames[stall.task]} in partition ${stall.partition} is no longer stalled on this node`,
      });
  return changes;
}

function ledgerChanges(dropped: number): StatusChange[] {
  const text = `the conflict ledger is full and dropped ${dropped} of its oldest records: raise limits.ledgerCountMax to keep more`;
  return dropped > 0 ? [{ level: 'warn', text }] : [];
}

function diskChanges(beforeMs: number, nowMs: number): StatusChange[] {
  if (beforeMs < slowDiskMs && nowMs >= slowDiskMs)
    return [{ level: 'warn', text: `slow disk: a sync has taken at least ${(nowMs / 1_000).toFixed(1)} s` }];
  return beforeMs >= slowDiskMs && nowMs < slowDiskMs ? [{ level: 'info', text: 'the disk is no longer slow' }] : [];
}

function quorumChanges(before: NodeStatus, now: NodeStatus): StatusChange[] {
  const changed = (to: boolean): readonly number[] =>
    now.partitions
      .filter(({ quorum }, index) => quorum === to && before.partitions[index]?.quorum === !to)
      .map(({ partition }) => partition);
  const [lost, regained] = [changed(false), changed(true)];
  const changes: StatusChange[] = [];
  if (lost.length > 0)
    changes.push({
      level: 'warn',
      text: `quorum lost (${partitionsText(lost)}): consistent calls wait, quorum-less calls continue`,
    });
  if (regained.length > 0) changes.push({ level: 'info', text: `quorum restored (${partitionsText(regained)})` });
  return changes;
}

/** One message for each new leader and term. A leader that was elected again is reported too. */
function leaderChanges(before: NodeStatus, now: NodeStatus): StatusChange[] {
  const elections = new Map<string, { leader: string; term: number; partitions: number[] }>();
  now.partitions.forEach(({ partition, leader, term }, index) => {
    const previous = before.partitions[index];
    // After a split, a node has term 0 for a new partition on other nodes until that partition's leader reports.
    if (leader === null || term === 0 || (leader === previous?.leader && term === previous.term)) return;
    const name = `${leader} ${term}`;
    elections.set(name, { leader, term, partitions: [...(elections.get(name)?.partitions ?? []), partition] });
  });
  return Array.from(elections.values(), ({ leader, term, partitions }) => ({
    level: 'info',
    text: `${leader === now.node ? 'this node' : leader} leads ${partitionsText(partitions)} (term ${term})`,
  }));
}

/** Reports the voters and learners of the first partition as the region's members. */
function memberChanges(before: NodeStatus, now: NodeStatus): StatusChange[] {
  const textOf = ({ partitions: [first] }: NodeStatus): string => {
    if (first === undefined || first.voters.length === 0) return '';
    const learners = first.learners.length === 0 ? '' : `; learners: ${first.learners.join(', ')}`;
    return `${first.voters.join(', ')}${learners}`;
  };
  const text = textOf(now);
  return text === '' || text === textOf(before) ? [] : [{ level: 'info', text: `region members: ${text}` }];
}

function regionChanges(before: readonly RegionStatus[], now: readonly RegionStatus[]): StatusChange[] {
  const states = new Map(before.map((status) => [status.region, routeStateOf(status)]));
  const removed = before.filter(({ region }) => now.every((status) => status.region !== region));
  const changes = now.flatMap((status): StatusChange[] => {
    const { region } = status;
    const state = routeStateOf(status);
    const previous = states.get(region) ?? null;
    if (previous === state || state === 'self') return [];
    switch (state) {
      case 'up':
        return [{ level: 'info', text: `region ${region} is connected${previous === 'indirect' ? ' directly' : ''}` }];
      case 'indirect': {
        // Only the loss of a direct link is a warning, because some regions never have one.
        const text = `region ${region} is reachable only through ${status.indirect?.via.join(', ')}; replication continues`;
        return [{ level: previous === 'up' ? 'warn' : 'info', text }];
      }
      case 'down':
        // Every region is down at startup, so report only a region that was up.
        return previous === 'up' || previous === 'indirect'
          ? [{ level: 'warn', text: `region ${region} is unreachable; both regions continue independently` }]
          : [];
      case 'evicted':
        return previous === null
          ? []
          : [{ level: 'warn', text: `region ${region} was evicted: writes are no longer retained for it` }];
    }
  });
  return [
    ...changes,
    ...removed.map(({ region }) => ({ level: 'info', text: `region ${region} was removed` }) as const),
  ];
}

function routeStateOf({ state, indirect }: RegionStatus): RegionStatus['state'] | 'indirect' {
  return indirect === undefined ? state : 'indirect';
}

function partitionsText(partitions: readonly number[]): string {
  return partitions.length === 1 ? `partition ${partitions[0]}` : `partitions ${partitions.join(', ')}`;
}
