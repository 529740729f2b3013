import type { CausalContext } from './context.ts';
import { documentChunks } from './types/document/document.ts';
import { crdtOf, type Part, type PartView, type ValueType } from './types/registry.ts';
import { isLiving, visiblePart, type Value } from './value.ts';

/*
 * These functions return the user-visible value of a key. Each returns null if the key is missing, deleted or visible
 * as another type. Call `valueType` first to distinguish these cases.
 *
 * A `Value` has one *part* per CRDT type that the key was written as, nearly always just one. The live part with the
 * latest write is *visible*, and the others are *hidden*. A *view* is a part's content in the form that users read.
 */

/** The view of a single part, even a hidden one; null if the part is a tombstone. */
export function partView(part: Part): PartView | null {
  return isLiving(part) ? crdtOf(part).view(part) : null;
}

export function registerValue(value: Value | null): Uint8Array | null {
  return visibleAs(value, 'register')?.value ?? null;
}

/** The 64-bit number stored with a register, like Consul's `Flags`. It is 0, not null, if the key has none. */
export function registerFlags(value: Value | null): bigint {
  return visibleAs(value, 'register')?.flags ?? 0n;
}

/**
 * The Automerge chunks for a `DocumentEngine`, the context that a compaction of exactly these chunks must pass, and the
 * number of Automerge operations in them.
 */
export function documentValue(
  value: Value | null,
): { chunks: readonly Uint8Array[]; context: CausalContext; operations: number } | null {
  const part = visibleAs(value, 'document');
  return part === null ? null : documentChunks(part);
}

export function visibleAs<T extends ValueType>(value: Value | null, type: T): Extract<Part, { type: T }> | null {
  const part = value === null ? null : visiblePart(value);
  return part !== null && part.type === type ? (part as Extract<Part, { type: T }>) : null;
}
