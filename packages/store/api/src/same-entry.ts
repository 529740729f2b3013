import { equalBytes } from '@skerry/base';

/** The state of a key in a listing or a watch, as a node sends it or as the client presents it. */
interface Entry {
  readonly version: string;
  readonly value?: Uint8Array | null;
  readonly view?: object | undefined;
  readonly expiresAtMs?: number | undefined;
}

/** The client adds a function to a document's view. */
const addedByClient = { read: null };

/** A merge can change a value without changing its version, so this compares the content too. Null is a missing key. */
export function isSameEntry(a: Entry | null, b: Entry | null): boolean {
  if (a === null || b === null) return a === b;
  if (a.version !== b.version || a.expiresAtMs !== b.expiresAtMs) return false;
  return isSameData([a.value, { ...a.view, ...addedByClient }], [b.value, { ...b.view, ...addedByClient }]);
}

function isSameData(a: unknown, b: unknown): boolean {
  if (a === b || typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return a === b;
  if (a instanceof Uint8Array && b instanceof Uint8Array) return equalBytes(a, b);
  const names = Object.keys(a) as (keyof object)[];
  return names.length === Object.keys(b).length && names.every((name) => isSameData(a[name], b[name]));
}
