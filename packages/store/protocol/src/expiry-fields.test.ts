import { isSharedList, shareList } from '@skerry/api';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { withoutDeadlines } from './expiry-fields.ts';
import { messagesOf, thisBuild } from './testing/arbitraries.ts';

function hasField(value: unknown, name: RegExp): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return Object.entries(value).some(([field, inner]) => name.test(field) || hasField(inner, name));
}

it('no response to an older client has a field about expiry', () => {
  const kinds = new Set<string>();
  for (const message of fc.sample(messagesOf(thisBuild, 'server', 2), { numRuns: 400, seed: 1 })) {
    if (message.kind !== 'answer' || !hasField(message.answer, /expire[sd](AtMs)?$/i)) continue;
    kinds.add(message.answer.kind);
    expect(hasField(withoutDeadlines(message.answer), /expire[sd](AtMs)?$/i), message.answer.kind).toBe(false);
  }
  expect([...kinds].toSorted()).toEqual(['conflicts', 'history', 'key', 'list', 'range', 'txn', 'watch']);
});

it('older clients share one copy of a shared list, and a list without deadlines is not copied', () => {
  const answer = {
    kind: 'watch',
    cursor: '',
    events: [{ key: 'a', value: null, version: '1', expired: true }],
  } as const;
  shareList(answer.events);
  const plain = withoutDeadlines(answer);
  expect(isSharedList(plain.events)).toBe(true);
  expect(withoutDeadlines(answer).events).toBe(plain.events);
  expect(withoutDeadlines(plain)).toBe(plain);
});
