/* The access rules for the steps of a transaction that read or update a data type. */
import { rolloutKeys, schemaKeys } from '@skerry/delivery-records';
import type { TxnOperation } from '@skerry/protocol';
import type { NodeAnswer } from '@skerry/replica';
import { expect, test } from 'vitest';
import { keysWrittenBy } from '../callers/named-keys.ts';
import { allRights, Rights } from '../callers/rights.ts';
import { decide } from './decide.ts';
import { filterOutcome } from './outcomes.ts';

const rights = new Rights([
  { prefix: 'both/', allow: ['read', 'write'] },
  { prefix: 'read/', allow: ['read'] },
  { prefix: 'write/', allow: ['write'] },
]);
const read = (key: string): TxnOperation => ({ kind: 'read', key, type: 'counter' });
const update = (key: string): TxnOperation => ({ kind: 'update', key, change: { type: 'counter', action: 'reset' } });
const txnOf = (...steps: TxnOperation[]) => ({ kind: 'txn', compares: [], then: [], otherwise: steps }) as const;
const decisionOn = (steps: TxnOperation[], its = rights) =>
  decide({ operation: txnOf(...steps), timeoutMs: null }, its);

const hidden = (key: string) => ({ key, value: null, version: '1' });
const shown = (key: string) => ({ ...hidden(key), view: { type: 'counter', total: '7' } }) as const;
const applied = { kind: 'txn', timeout: false, outcome: 'applied', succeeded: true } as const;

test('a read needs "read", and an update needs "write"', () => {
  expect(decisionOn([read('read/a'), update('write/a')]).kind).toBe('pass');
  expect(decisionOn([read('write/a')])).toMatchObject({ kind: 'refuse', action: 'read' });
  expect(decisionOn([update('read/a')])).toMatchObject({ kind: 'refuse', action: 'write' });
  expect(keysWrittenBy(txnOf(read('a'), update('b')))).toEqual(['b']);
});

test('an update does not show its result to a caller that may only write', () => {
  const decision = decisionOn([update('both/a'), update('write/a')]);
  const answer: NodeAnswer = { ...applied, results: [shown('both/a'), shown('write/a')] };
  expect(decision.kind === 'pass' && decision.responseFilter?.(answer, rights)).toEqual({
    ...applied,
    results: [shown('both/a'), hidden('write/a')],
  });
});

test('a ticket reveals only the values and the short keys that its holder may see', () => {
  const keys = ['read/a', 'write/a', 'other/a'];
  expect(filterOutcome({ ...applied, results: keys.map(shown), short: keys }, rights)).toEqual({
    ...applied,
    results: [shown('read/a'), hidden('write/a')],
    short: ['read/a', 'write/a'],
  });
});

test('no caller can give a delivery record another type', () => {
  for (const key of [rolloutKeys('app/').abort('r1'), schemaKeys('app/').current])
    expect(decisionOn([update(key)], allRights)).toMatchObject({ why: expect.stringContaining('is a register') });
});
