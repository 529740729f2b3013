import { equalBytes } from '@skerry/base';
import { equivalentNames } from './encrypted-names.ts';
import type { InstanceReport } from './rollouts.ts';

/*
 * Determines which changes of a rollout candidate affect an instance once its layers are merged (I25). The controller
 * uses this as a prediction, and the instance reports the actual result.
 */

type Reads = InstanceReport['reads'];

/** A change of a candidate. Null deletes the key. */
export interface DecodedChange {
  readonly key: string;
  readonly bytes: Uint8Array | null;
}

/** Returns the stored bytes of a key, null if it holds another type than a register, and undefined if it does not exist. */
export type StoredBytes = (key: string) => Uint8Array | null | undefined;

/** The keys of each layer that supply one name, and their names within the layer. The layer that takes precedence comes first. */
type Stack = readonly (readonly { readonly key: string; readonly name: string }[])[];

/** Returns a stack for each layer that contains the key. */
function stacksOf(reads: Reads, key: string): Stack[] {
  const stackOf = (name: string): Stack =>
    reads
      .filter((layer) => layer.prefix || name === '')
      .map((layer) => equivalentNames(name, layer.decrypts ?? []).map((one) => ({ key: layer.key + one, name: one })))
      .reverse();
  return reads
    .filter((layer) => (layer.prefix ? key.startsWith(layer.key) : key === layer.key))
    .map((layer) => stackOf(key.slice(layer.key.length)));
}

/** For each layer that contains the key, the keys of the same name in all layers. The key that takes precedence comes first. */
export function namesakeKeys(reads: Reads, key: string): string[][] {
  return stacksOf(reads, key).map((stack) => stack.flat().map((one) => one.key));
}

/**
 * Returns the indexes of the changes that alter the merged configuration of an instance with these layers. A write
 * counts if it supplies the new value. A delete counts unless a layer of higher precedence supplies the value.
 */
export function effectiveChanges(reads: Reads, changes: readonly DecodedChange[], stored: StoredBytes): number[] {
  const changed = new Map(changes.map(({ key, bytes }) => [key, bytes ?? undefined]));
  const after: StoredBytes = (key) => (changed.has(key) ? changed.get(key) : stored(key));
  const existing = (stack: Stack, read: StoredBytes): Stack =>
    stack.map((layer) => layer.filter(({ key }) => read(key) !== undefined));
  const takesEffect = (key: string, stack: Stack): boolean => {
    const [oldStack, newStack] = [existing(stack, stored), existing(stack, after)];
    const own = stack.findIndex((layer) => layer.some((one) => one.key === key));
    // Two keys with one name make the version invalid, even in a layer that another one overrides.
    if ([oldStack, newStack].some((one) => (one[own]?.length ?? 0) > 1)) return true;
    if (newStack.slice(0, own).some((layer) => layer.length > 0)) return false;
    const [oldTop, newTop] = [oldStack.flat()[0], newStack.flat()[0]];
    if (oldTop === undefined || newTop === undefined || oldTop.name !== newTop.name) return oldTop !== newTop;
    const [oldBytes, newBytes] = [stored(oldTop.key), after(newTop.key)];
    return oldBytes == null || newBytes == null || !equalBytes(oldBytes, newBytes);
  };
  return changes.flatMap(({ key }, index) =>
    stacksOf(reads, key).some((stack) => takesEffect(key, stack)) ? [index] : [],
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
