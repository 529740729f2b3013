import type { RegionId } from '@skerry/base';
import { mergeValues, withoutSeen } from '@skerry/crdt';
import type { Machine } from '../machine.ts';
import type { Positions } from '../regions/region-record.ts';
import { decodeAttributedValue } from '../history/attributes.ts';
import { storeMerged } from '../values/exchanged.ts';

/** A page of another region's values. That region had applied `positions` when it read them. */
export interface MergedValues {
  readonly region: RegionId;
  readonly positions: Positions;
  readonly values: readonly { readonly key: string; readonly value: Uint8Array }[];
}

/** Applies one page of anti-entropy under the legacy merge rule. `commands.ts` explains why this directory exists. */
export function mergePage(machine: Machine, page: MergedValues): void {
  const { header, values, regions, owns } = machine;
  // Ignore a page that was requested before this region learned of its eviction. Re-seeding compares the values
  // that it receives with the local ones.
  if (regions.isReplacing()) return;
  for (const { key, value: bytes } of page.values) {
    if (!owns(key)) continue;
    const current = values.read(key);
    const known = { mine: current?.value ?? null, seen: header.context, collected: header.collected };
    // A restored region may have made deletes that no other region will receive. It accepts those values again, because
    // the regions would otherwise never converge.
    const theirs = decodeAttributedValue(bytes);
    const incoming = header.reseeding === null ? withoutSeen(theirs.value, known) : theirs.value;
    const joined = current === null ? { state: incoming, discarded: [] } : mergeValues(current.value, incoming);
    storeMerged(machine, { key, current, theirs, joined }, page);
  }
}
