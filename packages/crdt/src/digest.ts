import { add, addText, begin, finishInto, type Digest } from './mixing.ts';
import { describe, valueTypes } from './types/registry.ts';
import { isTombstone, type Value } from './value.ts';

/**
 * A digest of what `value` says about `key`: equal for equal contents, however far contexts and counters were compacted.
 * Writes are named by dots and stamps, so contents are not read. A tombstone counts as nothing, since one replica may
 * have dropped it already. Not for adversaries.
 */
export function valueDigest(key: string, value: Value): Digest {
  const sum = new Uint32Array(2);
  addDigest(sum, 1)(key, value);
  return { high: sum[0] as number, low: sum[1] as number };
}

/** A function that adds the high and the low half of a {@link valueDigest}, times `sign`, to `sum`, and allocates nothing. */
export function addDigest(sum: Uint32Array, sign: 1 | -1): (key: string, value: Value) => void {
  return (key, value) => {
    if (isTombstone(value)) return;
    begin();
    addText(key);
    for (const part of value.parts) {
      add(0x100 + valueTypes.indexOf(part.type));
      describe(part).digest(part);
    }
    finishInto(sum, sign);
  };
}
