/*
 * A node returns the same array of entries or events to all callers of an identical read. Each API then encodes that
 * array only once, and caches the result (a "form" of the list) through `formOf`. Filtering by access rights creates a
 * new array, so a cached encoding reaches only callers that may see every item in it.
 */

/** Reports the memory that a cached form of a list uses. */
export type CountBytes = (bytes: number) => void;

interface Sharing {
  readonly forms: Map<string, unknown>;
  readonly count: CountBytes;
}

/** The estimated overhead of a cached form, or of one object in a mapped list, in addition to its contents. */
const overheadBytes = 128;

/** The size limit for caching a complete message. */
export const lastMessageBytesMax: number = 64 * 1_024;

const sharings: WeakMap<readonly unknown[], Sharing> = new WeakMap();

function ignore(): void {}

/**
 * Enables caching of the forms of `items` for the array's lifetime. The array and its items must not change afterwards.
 */
export function shareList(items: readonly unknown[], count: CountBytes = ignore): void {
  if (items.length > 0 && !sharings.has(items)) sharings.set(items, { forms: new Map(), count });
}

export function isSharedList(items: readonly unknown[]): boolean {
  return sharings.has(items);
}

/**
 * Returns the result of `make`, which is cached if the list is shared. `name` is the cache key, and must identify
 * everything else that the result depends on.
 */
export function formOf<Form>(items: readonly unknown[], name: string, make: (count: CountBytes) => Form): Form {
  const sharing = sharings.get(items);
  if (sharing === undefined) return make(ignore);
  if (!sharing.forms.has(name)) {
    sharing.forms.set(name, make(sharing.count));
    sharing.count(overheadBytes + name.length);
  }
  return sharing.forms.get(name) as Form;
}

/** Like `formOf`, for a form that is a single byte array. */
export function encodingOf<Bytes extends Uint8Array>(
  items: readonly unknown[],
  name: string,
  encode: () => Bytes,
): Bytes {
  return formOf(items, name, (count) => {
    const bytes = encode();
    count(bytes.length);
    return bytes;
  });
}

/** The last complete message that was built from a shared list, and the input that it was built from. */
export interface LastMessage<Input, Message> {
  input: Input | null;
  message: Message | null;
}

/**
 * Returns the list's one-message cache. It works because the watchers of a change mostly get identical messages in a
 * row.
 */
export function lastMessageOf<Input, Message>(items: readonly unknown[], name: string): LastMessage<Input, Message> {
  return formOf(items, name, noMessage) as LastMessage<Input, Message>;
}

function noMessage(count: CountBytes): LastMessage<unknown, unknown> {
  count(lastMessageBytesMax);
  return { input: null, message: null };
}

/** True if both objects have identical values in the same fields. */
export function hasSameFields(a: object, b: object): boolean {
  if (a === b) return true;
  let surplus = 0;
  for (const name in a) {
    if (a[name as keyof object] !== b[name as keyof object]) return false;
    surplus++;
  }
  for (const _ in b) surplus--;
  return surplus === 0;
}

/** Like `items.map`. The result is shared if `items` is. */
export function mapList<Item, Mapped>(
  items: readonly Item[],
  name: string,
  map: (item: Item) => Mapped,
): readonly Mapped[] {
  if (!isSharedList(items)) return items.map(map);
  return formOf(items, name, (count) => {
    const mapped = items.map(map);
    shareList(mapped, count);
    count(mapped.length * overheadBytes);
    return mapped;
  });
}

/** Like `items.filter`, but returns the same array if nothing is removed, so that a shared list stays shared. */
export function filterList<Item>(items: readonly Item[], isKept: (item: Item) => boolean): readonly Item[] {
  return items.every(isKept) ? items : items.filter(isKept);
}
