import { mixWord, mixText, beginDigest, finishInto, type Digest } from './digest-hash.ts';
import { crdtOf, valueTypes } from './types/registry.ts';
import { isTombstone, type Value } from './value.ts';

/**
 * A digest of a key and its value. Equal contents have equal digests, however far their contexts and counters were
 * compacted. Dots and timestamps identify writes, so the payloads are not read. A tombstone has the digest zero,
 * because another replica may have collected it already. The hash is not cryptographic.
 */
export function valueDigest(key: string, value: Value): Digest {
  const sum = new Uint32Array(2);
  digestAccumulator(sum, 1)(key, value);
  return { high: sum[0] as number, low: sum[1] as number };
}

/** A function that adds the high and the low half of a {@link valueDigest}, times `sign`, to `sum`, and allocates nothing. */
export function digestAccumulator(sum: Uint32Array, sign: 1 | -1): (key: string, value: Value) => void {
  return (key, value) => {
    if (isTombstone(value)) return;
    beginDigest();
    mixText(key);
    for (const part of value.parts) {
      mixWord(0x100 + valueTypes.indexOf(part.type));
      crdtOf(part).digest(part);
    }
    finishInto(sum, sign);
  };
}
