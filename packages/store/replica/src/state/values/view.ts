import { partView, registerFlags, visiblePart, deadlineOf, neverMs, type Value } from '@skerry/crdt';
import type { ValueView } from '@skerry/api';

/** Returns the client's view of a value, or null if the key does not exist. */
export function viewOf(value: Value | null): ValueView | null {
  const part = value === null ? null : visiblePart(value);
  return part === null ? null : partView(part);
}

/**
 * Converts a view to the fields that lists and watches carry: `value` for a register, and `view` for any other type.
 */
export function entryFieldsOf(view: ValueView): { readonly value: Uint8Array | null; readonly view?: ValueView } {
  return view.type === 'register' ? { value: view.value } : { value: null, view };
}

/** The `flags` field of an entry, which is absent if they are 0. */
export function flagsOf(value: Value): { readonly flags: string } | null {
  const flags = registerFlags(value);
  return flags === 0n ? null : { flags: flags.toString() };
}

/** The `expiresAtMs` field of a response, which is absent if the value has no deadline. */
export function deadlineFieldOf(value: Value | null): DeadlineField | null {
  return deadlineField(deadlineOf(value));
}

export function deadlineField(expiresAtMs: number | undefined): DeadlineField | null {
  return expiresAtMs === undefined || expiresAtMs === neverMs ? null : { expiresAtMs };
}

interface DeadlineField {
  readonly expiresAtMs: number;
}
