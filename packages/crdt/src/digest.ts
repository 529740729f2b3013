import { add, addText, begin, finish, type Digest } from './mixing.ts';
import { describe, valueTypes } from './types/registry.ts';
import { isTombstone, type Value } from './value.ts';

const nothing: Digest = { high: 0, low: 0 };

/**
 * A digest of what `value` says about `key`: equal for equal contents, however far contexts and counters were compacted.
 * Writes are named by dots and stamps, so contents are not read. A tombstone counts as nothing, since one replica may
 * have dropped it already. Not for adversaries.
 */
export function valueDigest(key: string, value: Value): Digest {
  if (isTombstone(value)) return nothing;
  begin();
  addText(key);
  for (const part of value.parts) {
    add(0x100 + valueTypes.indexOf(part.type));
    describe(part).digest(part);
  }
  return finish();
}
