import type { CausalContext } from './context.ts';
import { counterSum } from './types/counter/counter.ts';
import { documentChunks } from './types/document.ts';
import { multiRegisterView, type Sibling } from './types/multi-register.ts';
import { describe, type Part, type PartView, type ValueType } from './types/registry.ts';
import { setHasElement } from './types/set.ts';
import { isLiving, visiblePart, type Value } from './value.ts';

/*
 * What users see of a key. Every view answers null when the key is missing, deleted or visible as another type; who
 * must tell these apart asks `valueType` first.
 */

/** A part by itself, whether or not it is what users see of the key; null if it is what a delete left. */
export function partView(part: Part): PartView | null {
  return isLiving(part) ? describe(part).view(part) : null;
}

export function registerValue(value: Value | null): Uint8Array | null {
  return visibleAs(value, 'register')?.value ?? null;
}

/** The flags of a register; 0 if the key holds none. */
export function registerFlags(value: Value | null): bigint {
  return visibleAs(value, 'register')?.flags ?? 0n;
}

/** The concurrent values in order of their stamps, and the context that the next write names to replace them. */
export function multiRegisterValues(
  value: Value | null,
): { siblings: readonly Sibling[]; context: CausalContext } | null {
  const part = visibleAs(value, 'multiRegister');
  return part === null ? null : multiRegisterView(part);
}

export function counterTotal(value: Value | null): bigint | null {
  const part = visibleAs(value, 'counter');
  return part === null ? null : counterSum(part);
}

/** The elements in byte order. */
export function setValues(value: Value | null): readonly Uint8Array[] | null {
  return viewAs(value, 'set')?.elements ?? null;
}

export function setHas(value: Value | null, element: Uint8Array): boolean | null {
  const part = visibleAs(value, 'set');
  return part === null ? null : setHasElement(part, element);
}

export function flagValue(value: Value | null): boolean | null {
  return viewAs(value, 'flag')?.enabled ?? null;
}

/** What a `DocumentEngine` reads, edits or compacts, and the context that a compaction of exactly this names. */
export function documentValue(
  value: Value | null,
): { chunks: readonly Uint8Array[]; context: CausalContext; operations: number } | null {
  const part = visibleAs(value, 'document');
  return part === null ? null : documentChunks(part);
}

function visibleAs<T extends ValueType>(value: Value | null, type: T): Extract<Part, { type: T }> | null {
  const part = value === null ? null : visiblePart(value);
  return part !== null && part.type === type ? (part as Extract<Part, { type: T }>) : null;
}

function viewAs<T extends ValueType>(value: Value | null, type: T): Extract<PartView, { type: T }> | null {
  const part = visibleAs(value, type);
  return part === null ? null : (describe(part).view(part) as Extract<PartView, { type: T }>);
}
