import type { View } from '@skerry/client';
import { encryptionOfValues } from '@skerry/delivery';
import { contentOf } from './value.ts';

/** A value of any type, in one line. */
export function lineOf(view: View<Uint8Array> | null): string {
  switch (view?.type) {
    case undefined:
      return 'key not found';
    case 'register':
      return textOf(view.value);
    case 'multiRegister':
      return view.values.map(textOf).join(' | ');
    case 'map':
      return JSON.stringify(view.map);
    case 'counter':
    case 'boundedCounter':
      return `${view.total}`;
    case 'set':
      return view.elements.length === 0 ? 'an empty set' : view.elements.map(textOf).join(', ');
    case 'flag':
      return view.enabled ? 'enabled' : 'disabled';
    case 'document':
      return `a document with ${view.operations} operations`;
  }
}

/** A value of any type, as a diff compares it. */
export function bytesOf(view: View<Uint8Array> | null): Uint8Array | null {
  if (view === null) return null;
  if (view.type === 'register') return view.value;
  const list = view.type === 'set' ? view.elements : view.type === 'multiRegister' ? view.values : null;
  return new TextEncoder().encode(list?.map(textOf).toSorted().join('\n') ?? lineOf(view));
}

/** True if the page describes this value instead of showing it. The description is not secret, even if the value is. */
export function isEncryptedFile(
  key: string,
  view: View<Uint8Array> | null,
): view is View<Uint8Array> & { readonly type: 'register' } {
  return view?.type === 'register' && encryptionOfValues(key, [view.value]) !== null;
}

function textOf(data: Uint8Array): string {
  const content = contentOf(data);
  return content.kind === 'binary'
    ? `${content.bytes} bytes of binary data`
    : content.text === ''
      ? '(empty)'
      : content.text;
}

export function typeNameOf({ type }: Pick<View, 'type'>): string {
  return typeNames[type];
}

const typeNames: Readonly<Record<View['type'], string>> = {
  register: 'register',
  multiRegister: 'multi-value register',
  map: 'map',
  counter: 'counter',
  boundedCounter: 'bounded counter',
  set: 'set',
  flag: 'flag',
  document: 'document',
};

/** A listing has a register's value in `value`, and every other type in `view`. */
export function viewOf(
  entry: { readonly value?: Uint8Array | null; readonly view?: View<Uint8Array> } | null,
): View<Uint8Array> | null {
  if (entry === null) return null;
  return entry.view ?? (entry.value == null ? null : { type: 'register', value: entry.value });
}
