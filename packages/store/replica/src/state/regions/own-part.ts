import type { EntryPosition } from './own-log.ts';
import type { RegionEntry } from './region-entry.ts';
import type { TxnWriteSet } from './write-set.ts';

/**
 * The part of a region-log entry that concerns one partition. Both halves of a split read the entries from before it.
 * Each half applies the effects on its own keys, and records only the dots of the others. An entry that writes to both
 * halves becomes visible atomically, like any cross-partition transaction.
 */
export function ownPartOf(entry: RegionEntry, at: EntryPosition, owns: (key: string) => boolean): RegionEntry {
  const effects = entry.effects.filter(({ key }) => owns(key));
  const isParticipant = entry.whole?.writes.some(({ key }) => owns(key)) ?? effects.length > 0;
  if (effects.length === entry.effects.length && (isParticipant || entry.whole === undefined)) return entry;
  const otherDots = entry.effects.flatMap(({ key, op }) => (owns(key) ? [] : [op.dot]));
  return {
    effects,
    fields: entry.fields,
    settled: [...entry.settled, ...otherDots],
    whole: isParticipant ? (entry.whole ?? writeSetOfEntry(entry, at)) : undefined,
  };
}

function writeSetOfEntry({ effects }: RegionEntry, { origin, sequence }: EntryPosition): TxnWriteSet {
  const writes = effects.map(
    ({ key, op }) => [key, { key, deleted: op.body.type === 'delete', stamp: op.stamp }] as const,
  );
  return { name: `${origin}/${sequence}`, writes: [...new Map(writes).values()] };
}
