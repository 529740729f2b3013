import type { Answer } from '@skerry/api';
import { expect, test } from 'vitest';
import { errorDetailsLayout, withInferredDetails, withoutDetails } from './error-details.ts';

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
])('a response in the form of 0.5 has no details, and a client derives them from its text (%#)', (answer) => {
  const earlier = withoutDetails(answer);
  expect(JSON.stringify(earlier)).not.toMatch(/"(details|waitsForTurn|encryption)":/);
  expect(withInferredDetails(earlier)).toEqual(answer);
});

test('the details of a node take precedence over its text', () => {
  const answer: Answer = { kind: 'error', code: 'WRONG_TYPE', detail: 'the key is a set', details: { type: 'flag' } };
  expect(withInferredDetails(answer)).toEqual(answer);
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
