import { describe, expect, it } from 'vitest';
import { judgeByRule, type RuledWrite } from './opinion.ts';

/** Builds a write whose timestamp sorts like its name. */
const write = (name: string, leaves: RuledWrite['leaves'], more: Partial<RuledWrite> = {}): RuledWrite => ({
  name,
  version: name,
  leaves,
  takes: [],
  isSure: true,
  isInLedger: false,
  ...more,
});

describe('judgeByRule on set elements', () => {
  const writes = [write('c', null, { takes: ['a'] }), write('a', 'element'), write('b', 'element')];

  it('requires exactly the elements that no write removed, in any order of the writes', () => {
    expect(judgeByRule(writes, ['b'])).toEqual([]);
    expect(judgeByRule(writes, ['a', 'b'])).toEqual([
      'a is present, although an operation that had observed it removed it',
    ]);
    expect(judgeByRule(writes, [])).toEqual(['b is missing, although no operation removed it']);
  });

  it('accepts either outcome for a write that may have been lost', () => {
    const unsure = [write('a', 'element'), write('b', 'element', { takes: ['a'], isSure: false })];
    for (const alive of [['a'], ['b']]) expect(judgeByRule(unsure, alive)).toEqual([]);
  });
});

describe('judgeByRule on registers', () => {
  it('requires the latest write to win, and the loser to be in a conflict ledger', () => {
    const writes = [write('a', 'register', { isInLedger: true }), write('b', 'register')];
    expect(judgeByRule(writes, ['b'])).toEqual([]);
    expect(judgeByRule(writes, ['a'])).toEqual(['b is missing, although it has the latest timestamp']);
    expect(judgeByRule([write('a', 'register'), write('b', 'register')], ['b'])).toEqual([
      'a lost to a later timestamp, but is in no conflict ledger',
    ]);
  });

  it('ignores the timestamp of a duplicate write that a restore may have lost', () => {
    const lostCopy = write('a', 'register', { version: 'c', isSure: false });
    const others = [lostCopy, write('b', 'register', { isInLedger: true })];
    expect(judgeByRule([...others, write('a', 'register', { isInLedger: true })], ['b'])).toEqual([]);
    expect(judgeByRule([...others, write('a', 'register')], ['b'])).toEqual([
      'a lost to a later timestamp, but is in no conflict ledger',
    ]);
    expect(judgeByRule([...others, write('a', 'register', { version: 'bb' })], ['b'])).toEqual([
      'a is missing, although it has the latest timestamp',
    ]);
  });

  it('allows an older write to survive a delete only if the delete had not seen it', () => {
    const writes = [write('a', 'register'), write('b', 'register'), write('c', 'tombstone', { takes: ['b'] })];
    expect(judgeByRule(writes, ['a'])).toEqual([]);
    expect(judgeByRule(writes, ['b'])).toContain('b is present, although an operation that had observed it removed it');
  });
});
