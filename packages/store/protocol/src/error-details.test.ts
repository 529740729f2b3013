import type { Answer } from '@skerry/api';
import { expect, test } from 'vitest';
import { errorDetailsLayout, withoutDetails } from './error-details.ts';

const violation = { schema: 's', path: '', line: null, rule: 'encryption' };
const validation = (message: string, encryption: 'age' | 'sops'): Answer => ({
  kind: 'validation',
  results: [{ schemas: ['s'], secret: true, violations: [{ ...violation, message, encryption }] }],
});
const voters = { kind: 'voters', version: 2, voters: [], mayVote: true, incarnation: 1, lockTtlMsMax: 1 } as const;

test.each<Answer>([
  { kind: 'error', code: 'WRONG_TYPE', detail: 'the key is a counter, not a set', details: { type: 'counter' } },
  {
    kind: 'error',
    code: 'FORBIDDEN',
    detail: 'ci: changing the schemas of "a/" requires a role that allows "schema" on that prefix',
    details: { action: 'schema' },
  },
  {
    kind: 'error',
    code: 'VALUE_TOO_LARGE',
    detail: 'the value has 9 bytes, the limit is 8; to allow more, raise limits.valueBytesMax on the nodes',
    details: { bytesMax: 8, setting: 'limits.valueBytesMax' },
  },
  {
    ...voters,
    pending: 'r2 does not vote yet: changes are at least timing.globalLockTtlMsMax apart',
    waitsForTurn: true,
  },
  validation('the value is not encrypted with age: it is empty', 'age'),
  validation('the value is not encrypted with SOPS: it is empty', 'sops'),
])('a response for a client of 0.5 has its text, but no details (%#)', (answer) => {
  const earlier = withoutDetails(answer);
  expect(JSON.stringify(earlier)).not.toMatch(/"(details|waitsForTurn|encryption)":/);
  expect(answer).toMatchObject(earlier);
  expect(JSON.stringify(earlier)).toMatch(/"(detail|pending|message)":/);
});

test('a client skips the details of a later release, and those of an unexpected type', () => {
  const wire = [
    ['quota', 'holidays'],
    ['regions', ['a']],
    ['bytesMax', 'many'],
    ['constructor', 'x'],
    ['action', 'bypass'],
  ];
  expect(errorDetailsLayout.read(wire)).toEqual({ action: 'bypass' });
});
