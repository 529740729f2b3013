import { mergesByContent } from '@skerry/crdt';
import { hasRule } from '../legacy/replay-rules.ts';
import type { MachineParts } from '../machine-parts.ts';
import type { EntryPosition } from './own-log.ts';
import type { RegionEntry } from './region-entry.ts';
import type { TxnWrite, TxnWriteSet } from './write-set.ts';

/**
 * The part of a region-log entry that concerns one partition. Both halves of a split read the entries from before it.
 * Each half applies the effects on its own keys, and records only the dots of the others. An entry that writes to both
 * halves becomes visible atomically, like any cross-partition transaction.
 */
export function ownPartOf(
  entry: RegionEntry,
  at: EntryPosition,
  { owns, header }: Pick<MachineParts, 'owns' | 'header'>,
): RegionEntry {
  const effects = entry.effects.filter(({ key }) => owns(key));
  const isParticipant = entry.whole?.writes.some(({ key }) => owns(key)) ?? effects.length > 0;
  if (effects.length === entry.effects.length && (isParticipant || entry.whole === undefined)) return entry;
  const otherDots = entry.effects.flatMap(({ key, op }) => (owns(key) ? [] : [op.dot]));
  return {
    effects,
    fields: entry.fields,
    settled: [...entry.settled, ...otherDots],
    whole: isParticipant
      ? (entry.whole ?? writeSetOfEntry(entry, at, hasRule(header.clusterVersion, 'mergingTransactions')))
      : undefined,
  };
}

function writeSetOfEntry(
  { effects }: RegionEntry,
  { origin, sequence }: EntryPosition,
  hasMarkers: boolean,
): TxnWriteSet {
  const writes: Map<string, TxnWrite> = new Map();
  for (const { key, op } of effects) {
    const marker = hasMarkers && mergesByContent(op) ? op.dot : writes.get(key)?.marker;
    writes.set(key, { key, marker, deleted: op.body.type === 'delete', stamp: op.stamp });
  }
  return { name: `${origin}/${sequence}`, writes: [...writes.values()] };
}
