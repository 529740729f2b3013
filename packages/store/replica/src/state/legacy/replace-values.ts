import { ByteReader } from '@skerry/base';
import {
  decodeValue,
  isTombstone,
  mergeValues,
  valueDots,
  valueStamp,
  visiblePart,
  type CausalContext,
  type Value,
} from '@skerry/crdt';
import type { Machine } from '../machine.ts';
import type { Positions } from '../regions/region-record.ts';
import { sameDigest } from '../values/value-comparison.ts';

/**
 * A page of values from the source region of a re-seeding, which replace the local ones. A null value means that the
 * source has no such key. The source had applied `positions` and the dots in `context`.
 */
export interface ReplacedValues {
  readonly positions: Positions;
  readonly context: CausalContext;
  readonly values: readonly { readonly key: string; readonly value: Uint8Array | null }[];
  readonly legacyTombstones: readonly { readonly key: string; readonly value: Uint8Array }[];
}

/** The value that replaces a local one, or null, and the dots that its region has applied. */
interface SourceValue {
  readonly value: Value | null;
  readonly context: CausalContext;
}

/** Applies one page of a re-seeding. `commands.ts` explains why this directory exists. */
export function replaceValues(
  machine: Machine,
  { positions, context, values: given, legacyTombstones }: ReplacedValues,
): void {
  const { header, values, owns } = machine;
  if (header.reseeding === null) return;
  header.reseeding = { ...header.reseeding, stage: 'replaces' };
  for (const { key, value: bytes } of given) {
    if (!owns(key)) continue;
    const current = values.read(key);
    const value = bytes === null ? null : decodeValue(new ByteReader(bytes.slice()));
    if (current !== null) recordUnsent(machine, { key, current: current.value }, { value, context });
    if (value === null) {
      if (current !== null) values.remove(key, current, valueStamp(current.value));
      continue;
    }
    values.put(key, { value, lease: null, given: null }, current);
    if (isTombstone(value))
      values.tombstones.addExchanged(key, value, {
        positions,
        number: ++header.exchangedTombstones,
        clusterMs: header.clusterMs,
      });
  }
  values.legacyTombstones.addAll(legacyTombstones);
}

/**
 * Records in the conflict ledger a replaced value that the other region never had (I12). Such a value could not be offered, because
 * its log entry was trimmed, was written before any other region was known, or belongs to a third region.
 */
function recordUnsent(
  { header, values, regions }: Machine,
  { key, current }: { key: string; current: Value },
  given: SourceValue,
): void {
  const { reseeding, replicaRegions } = header;
  if (reseeding === null || !holdsUnseen(key, current, given)) return;
  const { value: incoming } = given;
  // A lost delete counts too, because the value that it removed comes back.
  const loser = visiblePart(current) ?? current.parts[0];
  if (loser === undefined || (incoming === null ? isTombstone(current) : sameDigest(key, current, incoming))) return;
  const visible = incoming === null ? null : visiblePart(incoming);
  values.conflicts.add({
    key,
    reason: 'overwrote',
    loser: { parts: [loser] },
    loserStamp: valueStamp(current),
    loserRegion: (loser.type === 'register' ? replicaRegions.get(loser.dot.replica) : null) ?? regions.own,
    winner: visible === null || visible.type === 'document' ? null : { parts: [visible] },
    winnerStamp: incoming === null ? reseeding.outSince : valueStamp(incoming),
    winnerRegion: reseeding.from,
  });
}

/** True if `value` holds a write or a removal that the other region never had. */
function holdsUnseen(key: string, value: Value, { value: incoming, context }: SourceValue): boolean {
  // A removal has no dot of its own, and counters fold their increments into totals, so only a merge of both values
  // reveals them.
  if (incoming !== null && !sameDigest(key, mergeValues(incoming, value).state, incoming)) return true;
  const parts = incoming === null ? value.parts : value.parts.filter(({ type }) => type !== 'counter');
  return valueDots({ parts }).some((dot) => !context.has(dot));
}
