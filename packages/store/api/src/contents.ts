import type { ValueChange, ValueView } from './value-types.ts';

type Contents = ValueView | ValueChange;

/** The approximate overhead of each byte string in a list, in addition to its length. */
const overheadBytes = 8;

/** Returns all byte strings in a value view or a change. */
export function bytesIn(contents: Contents): readonly Uint8Array[] {
  return Object.values(contents)
    .flat()
    .filter((part): part is Uint8Array => part instanceof Uint8Array);
}

/** Estimates the size of a value view or a change, for enforcing limits. */
export function contentBytes(contents: Contents | null | undefined): number {
  let bytes = 0;
  if (contents === null || contents === undefined) return bytes;
  for (const part of Object.values(contents) as readonly unknown[]) {
    if (part instanceof Uint8Array || typeof part === 'string') bytes += part.length;
    else if (Array.isArray(part))
      for (const one of part as readonly unknown[])
        bytes += overheadBytes + (one instanceof Uint8Array || typeof one === 'string' ? one.length : overheadBytes);
  }
  return bytes;
}
