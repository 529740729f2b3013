import { partView, registerFlags, visiblePart, type Value } from '@skerry/crdt';
import type { ValueView } from '@skerry/api';

/** A value as its type shows it; null if there is no such key. */
export function viewOf(value: Value | null): ValueView | null {
  const part = value === null ? null : visiblePart(value);
  return part === null ? null : partView(part);
}

/** Registers are told by their bytes, everything else by its view: how lists and watches carry values. */
export function split(view: ValueView): { readonly value: Uint8Array | null; readonly view?: ValueView } {
  return view.type === 'register' ? { value: view.value } : { value: null, view };
}

/** The `flags` field of an entry, which is absent if they are 0. */
export function flagsOf(value: Value): { readonly flags: string } | null {
  const flags = registerFlags(value);
  return flags === 0n ? null : { flags: flags.toString() };
}
