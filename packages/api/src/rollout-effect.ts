import { equalBytes } from '@skerry/base';
import type { InstanceReport } from './rollouts.ts';

/* Which changes of a candidate an instance runs after its layers (I25). The controller predicts it, and the instance reports it. */

type Reads = InstanceReport['reads'];

/** A change of a candidate. Null deletes the key. */
export interface DecodedChange {
  readonly key: string;
  readonly bytes: Uint8Array | null;
}

/** Returns the stored bytes of a key, null if it holds another type than a register, and undefined if it does not exist. */
export type StoredBytes = (key: string) => Uint8Array | null | undefined;

/** For each layer that contains the key, the keys of the same name in all layers. The key that takes precedence comes first. */
export function namesakeKeys(reads: Reads, key: string): string[][] {
  return reads
    .filter((layer) => (layer.prefix ? key.startsWith(layer.key) : key === layer.key))
    .map((layer) => key.slice(layer.key.length))
    .map((name) => reads.flatMap((layer) => (layer.prefix || name === '' ? [layer.key + name] : [])).reverse());
}

/**
 * Returns the indexes of the changes that alter a value which an instance with these layers runs. A write counts if it supplies the new
 * value, and a delete if the new value comes from below it.
 */
export function effectiveChanges(reads: Reads, changes: readonly DecodedChange[], stored: StoredBytes): number[] {
  const changed = new Map(changes.map(({ key, bytes }) => [key, bytes ?? undefined]));
  const after: StoredBytes = (key) => (changed.has(key) ? changed.get(key) : stored(key));
  const takesEffect = (key: string, stack: readonly string[]): boolean => {
    const [oldKey, newKey] = [stored, after].map((read) => stack.find((one) => read(one) !== undefined));
    if (newKey !== undefined && stack.indexOf(newKey) < stack.indexOf(key)) return false;
    if (oldKey === undefined || newKey === undefined) return oldKey !== newKey;
    const [oldBytes, newBytes] = [stored(oldKey), after(newKey)];
    return oldBytes == null || newBytes == null || !equalBytes(oldBytes, newBytes);
  };
  return changes.flatMap(({ key }, index) =>
    namesakeKeys(reads, key).some((stack) => takesEffect(key, stack)) ? [index] : [],
  );
}

/** Writes a set of indexes as hexadecimal digits with four bits each, the lowest first. The empty set is the empty string. */
export function encodeIndexes(indexes: readonly number[]): string {
  const digits = Array.from({ length: (Math.max(-1, ...indexes) >> 2) + 1 }, () => 0);
  for (const index of indexes) digits[index >> 2] = (digits[index >> 2] ?? 0) | (1 << (index & 3));
  return digits.map((digit) => digit.toString(16)).join('');
}

/** Returns the indexes below `count` that the text contains. An absent text stands for all of them. */
export function decodeIndexes(text: string | undefined, count: number): number[] {
  return Array.from({ length: count }, (_, index) => index).filter(
    (index) => text === undefined || (Number.parseInt(text.charAt(index >> 2), 16) & (1 << (index & 3))) !== 0,
  );
}
