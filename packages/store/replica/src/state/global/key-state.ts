import { compareStamps, valueDots, valueVersion, type CausalContext, type Value } from '@skerry/crdt';
import type { KeyState } from './messages.ts';

export function keyStateOf(value: Value): KeyState {
  return { version: valueVersion(value), dot: valueDots(value).at(-1) ?? null };
}

/** True if a region that stores `value` under a key, and has applied `seen`, has the key's state `wanted` or a later one. */
export function hasKeyState(value: Value | null, seen: CausalContext, wanted: KeyState | undefined): boolean {
  if (wanted === undefined) return true;
  if (value !== null) return compareStamps(valueVersion(value), wanted.version) >= 0;
  return wanted.dot === null || seen.has(wanted.dot);
}
