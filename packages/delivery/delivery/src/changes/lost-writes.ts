import type { Conflict, ConflictPage } from '@skerry/client';
import { parseBypassMessage } from '@skerry/protocol';
import {
  coversSomeUnder,
  safeguardChanges,
  safeguardLabel,
  safeguardsIn,
  timeOfVersion,
  weakeningsOf,
  type Safeguard,
} from '@skerry/delivery-records';
import { commitIn, emptyLine, gapLine, type ChangedRule, type ChangeLine } from './lines.ts';
import { changedRule } from './rule-events.ts';
import type { Source } from './source.ts';
import type { Write } from './writes.ts';

/* Reads the conflict ledger. A write that has already lost when it arrives changes nothing, so the history lacks it. */

/** The number of the last listed record of each partition that has one. A partition that a split creates has its own ledger. */
export type LedgerPosition = readonly (readonly [partition: number, number: number])[];

export interface LostWrite {
  readonly partition: number;
  readonly number: number;
  readonly version: string;
  readonly line: ChangeLine & { readonly timeMs: number };
}

export interface LedgerRead {
  readonly gap: ChangeLine | null;
  /** The position before the first of `writes`. */
  readonly before: LedgerPosition;
  /** The oldest first. */
  readonly writes: readonly LostWrite[];
}

/** Records have values, and an idle follower needs only the newest one. */
const pageLimits = { first: 1, later: 256 };

/** Reads the records that follow a position, or a time in milliseconds since the Unix epoch. */
export async function readLostWrites(
  { db, prefix, call }: Source,
  { from, entriesMax }: { readonly from: LedgerPosition | number; readonly entriesMax: number },
): Promise<LedgerRead> {
  const listed = new Map(typeof from === 'number' ? [] : from);
  const isNew = ([partition, number]: LedgerPosition[number]): boolean => number > (listed.get(partition) ?? -1);
  const writes: LostWrite[] = [];
  let [hasEnded, isCut] = [false, false];
  for (let before: string | null = ''; before !== null && db.conflicts !== undefined;) {
    const paging = before === '' ? { limit: pageLimits.first } : { limit: pageLimits.later, before };
    const page: ConflictPage<Uint8Array> = await db.conflicts(prefix, { ...call, ...paging, as: 'bytes' });
    for (const record of page.entries) {
      const [partition, number] = placeOf(record.id);
      if (!isNew([partition, number])) continue;
      hasEnded ||= typeof from === 'number' && record.timeMs < from;
      isCut ||= !hasEnded && writes.length === entriesMax;
      hasEnded ||= isCut;
      if (hasEnded) listed.set(partition, number);
      else writes.push({ partition, number, version: record.loserVersion, line: lineOf(record, prefix) });
    }
    // `next` has, for each partition with more records, the number after the newest of them.
    const unread: LedgerPosition = (page.next?.split(',') ?? [])
      .map(placeOf)
      .map(([partition, above]) => [partition, above - 1] as const)
      .filter(isNew);
    if (hasEnded) for (const [partition, number] of unread) listed.set(partition, number);
    before = hasEnded ? null : unread.map(([partition, number]) => `${partition}:${number + 1}`).join() || null;
  }
  const detail = `only the newest ${writes.length} writes that lost a merge are listed; see skerry conflicts ls`;
  const gap = isCut ? gapLine('too-many', detail, writes.at(-1)?.line.timeMs) : null;
  return { gap, before: [...listed], writes: writes.toReversed() };
}

function placeOf(id: string): LedgerPosition[number] {
  const [partition = 0, number = 0] = id.split(':').map(Number);
  return [partition, number];
}

function lineOf(record: Conflict<Uint8Array>, prefix: string): LostWrite['line'] {
  const { id, key, reason, timeMs, loser, loserRegion, loserVersion, winnerRegion } = record;
  const label = safeguardLabel(key);
  const lost = { id, key: label ?? key, reason, writtenMs: timeOfVersion(loserVersion), winnerRegion };
  const line = { ...emptyLine('write'), timeMs, region: loserRegion, lost };
  if (label !== null) return { ...line, rules: lostRules(record, prefix) };
  return { ...line, keys: [key], deleted: loser === null ? [key] : [] };
}

/** The rules as the losing write had them, each with what the winning write lacks of it. */
function lostRules({ key, loser, winner, timeMs }: Conflict<Uint8Array>, prefix: string): ChangedRule[] {
  const rulesIn = (view: typeof loser): Safeguard[] => safeguardsIn(key, view?.type === 'register' ? view.value : null);
  return safeguardChanges(rulesIn(loser), rulesIn(winner))
    .filter(({ before, after }) => coversSomeUnder(before, prefix) || coversSomeUnder(after, prefix))
    .map((change) => ({
      ...changedRule({ before: change.after, after: change.before }, timeMs),
      weakenings: weakeningsOf(change, timeMs),
    }));
}

/** The ledger has no authors. The history has that of a write which was visible in this region before it lost. */
export function withAuthors(lost: readonly LostWrite[], history: Iterable<readonly Write[]>): readonly LostWrite[] {
  if (lost.length === 0) return lost;
  const known = new Map<string, Write>();
  for (const writes of history) for (const write of writes) known.set(write.version + write.key, write);
  return lost.map((one) => {
    const write = known.get(one.version + one.line.keys[0]);
    if (write === undefined) return one;
    const { bypass, message } = parseBypassMessage(write.message);
    return { ...one, line: { ...one.line, author: write.author, message, bypass, commit: commitIn(message) } };
  });
}
