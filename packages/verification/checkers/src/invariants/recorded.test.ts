import { describe, expect, it } from 'vitest';
import { checkDeletedByTime } from './i11-deleted.ts';
import { checkDiscarded, checkLosers } from './i12-recorded.ts';
import { checkRefused, checkSum, checkTwins } from './i14-no-trace.ts';
import { checkCommittedOnce } from './i7-once.ts';
import { checkCommitted } from './i8-outcomes.ts';
import type { ReadFact, WriteFact } from './facts.ts';

const messages = (violations: readonly { readonly invariant: string; readonly message: string }[]): string[] =>
  violations.map(({ invariant, message }) => `${invariant} ${message}`);

const committed = [
  { key: 'k', value: 'a', version: '5', index: 3 },
  { key: 'k', value: null, version: '6', index: 4 },
];

describe('I7 (writes take effect once), checked in the log,', () => {
  it('holds when a write is committed at most once, with the version on its receipt', () => {
    expect(
      checkCommittedOnce(
        [
          { key: 'k', value: 'a', version: '5' },
          { key: 'k', value: 'b', version: '9' },
          { key: 'k', value: 'a', version: null },
        ],
        committed,
      ),
    ).toEqual([]);
  });

  it('is violated by a write that is committed twice', () => {
    const twice = [...committed, { key: 'k', value: 'a', version: '5', index: 8 }];
    const writes = [{ key: 'k', value: 'a', version: '5' }];
    expect(messages(checkCommittedOnce(writes, twice))).toEqual(['I7 k=a was committed 2 times, at 3, 8']);
  });

  it('is violated by a receipt whose version differs from the committed version', () => {
    expect(messages(checkCommittedOnce([{ key: 'k', value: 'a', version: '7' }], committed))).toEqual([
      'I7 the receipt of k=a has version 7, but the log has 5',
    ]);
  });
});

describe('I8 (reported outcomes are true), checked in the log,', () => {
  it('is violated by an applied write that was never committed', () => {
    expect(checkCommitted([{ key: 'k', value: 'a' }], committed)).toEqual([]);
    expect(messages(checkCommitted([{ key: 'k', value: 'b' }], committed))).toEqual([
      'I8 k=b was reported to its client as applied, but was never committed',
    ]);
  });
});

describe('I11 (deleted keys stay deleted), checked by real time,', () => {
  const write = (value: string | null, invokedAt: number): WriteFact => ({
    process: 'c1',
    node: undefined,
    region: undefined,
    key: 'k',
    value,
    version: undefined,
    consistent: true,
    outcome: 'applied',
    invokedAt,
    acknowledgedAt: invokedAt + 1,
  });
  const read = (value: string | null, invokedAt: number): ReadFact => ({
    process: 'c2',
    node: undefined,
    region: undefined,
    key: 'k',
    value,
    version: undefined,
    consistent: true,
    behind: false,
    invokedAt,
    returnedAt: invokedAt + 1,
  });

  it('holds for reads that may precede the delete, and for values written after it', () => {
    const writes = [write('a', 0), write(null, 10), write('b', 20)];
    expect(checkDeletedByTime({ writes, reads: [read('a', 9), read(null, 15), read('b', 30)] })).toEqual([]);
  });

  it('is violated by a read that returns the value after its delete', () => {
    expect(messages(checkDeletedByTime({ writes: [write('a', 0), write(null, 10)], reads: [read('a', 12)] }))).toEqual([
      'I11 k=a was deleted by c1, but c2 read it later',
    ]);
  });
});

describe('I12 (no write is lost without a record)', () => {
  it('is violated by a superseded quorum-less write that is not in the conflict ledger', () => {
    const loser = { key: 'k', value: 'a', process: 'c1', state: 'superseded' };
    expect(checkLosers([loser], [{ key: 'k', loser: 'a' }])).toEqual([]);
    expect(messages(checkLosers([loser], [{ key: 'k', loser: 'b' }]))).toEqual([
      'I12 k=a was superseded and is not in the conflict ledger',
    ]);
  });

  it('holds across regions only if each write is visible, was overwritten, or is in the conflict ledger', () => {
    const applied = ['a', 'b', 'c'].map((value) => ({ key: 'k', value, process: 'c1' }));
    const evidence = {
      visible: [{ key: 'k', value: 'a' }],
      replaced: [{ key: 'k', value: 'b' }],
      ledger: [{ key: 'k', loser: 'c' }],
    };
    expect(checkDiscarded(applied, evidence)).toEqual([]);
    expect(messages(checkDiscarded(applied, { ...evidence, ledger: [] }))).toEqual([
      'I12 k=c of c1 is missing: no write that observed it replaced it, and it is in no conflict ledger',
    ]);
  });
});

describe('I14 (failed requests leave no trace)', () => {
  it('is violated when a transaction reads different values from keys that are always written together', () => {
    expect(checkTwins([{ process: 'c1', values: ['a', 'a'] }])).toEqual([]);
    expect(messages(checkTwins([{ process: 'c1', values: ['a', null] }]))).toEqual([
      'I14 keys that are always written together differ in one transaction of c1: a and ',
    ]);
  });

  it('is violated when a transaction reads account balances with the wrong total', () => {
    expect(checkSum(200, [{ process: 'c1', balances: [90, 110] }])).toEqual([]);
    expect(messages(checkSum(200, [{ process: 'c1', balances: [90, 100] }]))).toEqual([
      'I14 the accounts hold 190 instead of 200 in one transaction of c1: 90, 100',
    ]);
  });

  it('is violated when the value of a refused write appears in the log', () => {
    const sighting = { key: 'k', value: 'a', version: '5', where: 'the log at 0/3' };
    expect(checkRefused([{ process: 'c1', key: 'k', value: 'b' }], [sighting])).toEqual([]);
    expect(messages(checkRefused([{ process: 'c1', key: 'k', value: 'a' }], [sighting]))).toEqual([
      'I14 k=a of c1 was refused, but the log at 0/3 shows it',
    ]);
  });
});
