/** Translates between the model's items and the store's values. */
import { utf8Encode } from '@skerry/base';
import type { ExpiringType, ExpiringValue, TimeRange } from '@skerry/checkers';
import { parseFields } from '@skerry/protocol';
import type { Expiry, ListEntry, ValueChange, ValueView } from '@skerry/replica';
import { wordOf } from '../clients/caller.ts';

export type Valued = Pick<ListEntry, 'value' | 'view' | 'expiresAtMs'>;

/** Each item is one digit of a counter in this base, so that an increment that counts twice shows twice. */
const base = 4;

export function bytesOfItem(item: number): Uint8Array {
  return utf8Encode(String(item));
}

export function changeOf(type: Exclude<ExpiringType, 'register'>, item: number): ValueChange {
  switch (type) {
    case 'counter':
      return { type, action: 'add', amount: base ** item };
    case 'set':
      return { type, action: 'add', element: bytesOfItem(item) };
    case 'map':
      return { type, action: 'update', fields: utf8Encode(JSON.stringify({ [item]: true })) };
    case 'flag':
      return { type, action: 'enable' };
    case 'multiRegister':
      return { type, value: bytesOfItem(item), context: null };
    case 'document':
      return { type, action: 'change', bytes: bytesOfItem(item), operations: 1 };
  }
}

export function shownIn(entry: Valued | undefined): ExpiringValue | null {
  const view = entry?.value == null ? entry?.view : ({ type: 'register', value: entry.value } as const);
  if (view === undefined) return null;
  return { items: itemsOf(view).sort((a, b) => a - b), deadlineMs: entry?.expiresAtMs ?? Infinity };
}

function itemsOf(view: ValueView): number[] {
  const parse = (bytes: Uint8Array): number => Number(wordOf(bytes));
  switch (view.type) {
    case 'register':
      return [parse(view.value)];
    case 'counter':
    case 'boundedCounter': {
      const digits = Array.from(Number(view.total).toString(base), Number).toReversed();
      return digits.flatMap((length, item) => Array.from({ length }, () => item));
    }
    case 'set':
      return view.elements.map(parse);
    case 'map':
      return Object.keys(parseFields(view.fields)).map(Number);
    case 'flag':
      // No write disables a flag, so a disabled one shows an item that the model never has.
      return view.enabled ? [] : [-1];
    case 'multiRegister':
      return view.values.map(parse);
    case 'document':
      return view.chunks.map(parse);
  }
}

/** The deadlines that a write may get from a node whose clock is within `clock`. */
export function deadlineRange(expiry: Expiry, clock: TimeRange): TimeRange {
  if (expiry.kind === 'in') return { earliestMs: clock.earliestMs + expiry.ms, latestMs: clock.latestMs + expiry.ms };
  const ms = expiry.kind === 'at' ? expiry.ms : Infinity;
  return { earliestMs: ms, latestMs: ms };
}
