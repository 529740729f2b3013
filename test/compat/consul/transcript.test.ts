import { describe, expect, test } from 'vitest';
import { generateCalls } from './calls.ts';
import { differences, indexViolations, type Transcript } from './transcript.ts';

const [firstId, secondId] = ['1', '2'].map((digit) => `${digit.repeat(8)}-0000-0000-0000-${'0'.repeat(12)}`) as [
  string,
  string,
];

/** A server that responded to reads of one key with these bodies and values of `X-Consul-Index`. */
function transcriptOf(
  responses: readonly (readonly [body: string, index: number])[],
  ids = [firstId, secondId],
): Transcript {
  const exchanges = responses.map(([body, index]) => ({
    call: { method: 'GET', path: '/v1/kv/a' },
    status: 200,
    headers: { 'content-type': 'application/json', 'x-consul-index': String(index) },
    body,
  }));
  return { exchanges, sessions: new Map(ids.map((id, number) => [id, number])) };
}

function entry({ flags = '18446744073709551615', session = firstId, created = 8, modified = 9 }): [string, number] {
  return [`[{"Flags":${flags},"Session":"${session}","CreateIndex":${created},"ModifyIndex":${modified}}]`, modified];
}

describe('the comparison of Consul transcripts', () => {
  const expected = transcriptOf([entry({})]);

  test('accepts other indexes in the same order, and other session IDs', () => {
    const actual = transcriptOf([entry({ session: secondId, created: 2, modified: 10 })], [secondId, firstId]);
    expect(differences(expected, actual)).toEqual([]);
  });

  test.each([
    ['flags that differ in their last bit', { flags: '18446744073709551614' }],
    ['another holder', { session: secondId }],
    ['indexes that are equal instead of rising', { created: 9 }],
  ])('reports %s', (_, change) => expect(differences(expected, transcriptOf([entry(change)]))).toHaveLength(1));

  test('reports a changed result whose X-Consul-Index did not rise', () => {
    expect(indexViolations(transcriptOf([entry({}), entry({}), entry({ modified: 10 })]))).toEqual([]);
    expect(indexViolations(transcriptOf([entry({}), entry({ flags: '1' })]))).toHaveLength(1);
  });
});

test('the seed determines the generated calls', () => {
  expect(generateCalls(1, 500)).toEqual(generateCalls(1, 500));
  expect(generateCalls(1, 500)).not.toEqual(generateCalls(2, 500));
});
