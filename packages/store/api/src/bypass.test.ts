import { utf8Length } from '@skerry/base';
import { expect, it } from 'vitest';
import { bypassMessage, bypassProblem, parseBypassMessage } from './bypass.ts';

it.each([
  ['incident 4711', null],
  ['a": "b\\', 'two\nlines: "c"'],
])('the reason %j and the message %j can be read back', (bypass, message) => {
  expect(parseBypassMessage(bypassMessage(bypass, message))).toEqual({ bypass, message });
});

it.each([null, 'bypass the cache', 'bypass "a" and more'])('the message %j has no bypass', (message) => {
  expect(parseBypassMessage(message)).toEqual({ bypass: null, message });
});

it('a message that fits the limit still fits with the longest reason', () => {
  const text = bypassMessage('"'.repeat(256), '😀'.repeat(256));
  expect([utf8Length(text), parseBypassMessage(text).message]).toEqual([1_023, '😀'.repeat(125)]);
});

it.each(['', ' ', 'a\nb', '\ud800', 'é'.repeat(129)])('%j is no valid reason', (reason) => {
  expect(bypassProblem(reason)).toContain('the reason for a bypass');
});
