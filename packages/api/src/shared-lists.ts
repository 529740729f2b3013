/*
 * A node gives the same array of entries or events to all callers of an identical read. Each API then encodes that array once, through
 * `formOf`. A filter of access rights makes another array, so an encoding reaches only callers that may see every item in it.
 */

/** Reports memory that a form of a list has taken. */
export type CountBytes = (bytes: number) => void;

interface Sharing {
  readonly forms: Map<string, unknown>;
  readonly count: CountBytes;
}

/** What a form, or an object of a mapped list, takes beside its contents. */
const overheadBytes = 128;

/** A larger message is not kept whole. */
export const lastMessageBytesMax: number = 64 * 1_024;

const sharings: WeakMap<readonly unknown[], Sharing> = new WeakMap();

function ignore(): void {}

/** Keeps the forms of `items` for as long as the array lives. Nothing may change the array or its items afterwards. */
export function shareList(items: readonly unknown[], count: CountBytes = ignore): void {
  if (items.length > 0 && !sharings.has(items)) sharings.set(items, { forms: new Map(), count });
}

export function isSharedList(items: readonly unknown[]): boolean {
  return sharings.has(items);
}

/** The result of `make`, which runs once for a shared list. `name` must identify everything else that the result depends on. */
export function formOf<Form>(items: readonly unknown[], name: string, make: (count: CountBytes) => Form): Form {
  const sharing = sharings.get(items);
  if (sharing === undefined) return make(ignore);
  if (!sharing.forms.has(name)) {
    sharing.forms.set(name, make(sharing.count));
    sharing.count(overheadBytes + name.length);
  }
  return sharing.forms.get(name) as Form;
}

/** A form that is one piece of bytes. */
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

/** The last whole message that was made around a shared list, and its input. */
export interface LastMessage<Input, Message> {
  input: Input | null;
  message: Message | null;
}

/** The watchers of a change mostly get identical messages, one after the other. */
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

/** Like `items.filter`, but a list that loses nothing stays the same array, and so stays shared. */
export function filterList<Item>(items: readonly Item[], isKept: (item: Item) => boolean): readonly Item[] {
  return items.every(isKept) ? items : items.filter(isKept);
}
