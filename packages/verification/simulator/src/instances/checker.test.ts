import { describe, expect, it } from 'vitest';
import { VersionChecker } from './checker.ts';
import { Ledger } from './ledger.ts';

/** `a=1 -b` sets `a` and deletes `b`. */
function parse(text: string): [string, string | null][] {
  const parts = text.split(' ').filter((part) => part !== '');
  return parts.map((part) => (part.startsWith('-') ? [part.slice(1), null] : (part.split('=') as [string, string])));
}

/** A ledger, and the checker of one instance in region r1. */
class History {
  readonly ledger = new Ledger();
  readonly checker: VersionChecker;

  constructor(writes: readonly string[], layers: readonly string[] = ['']) {
    this.checker = new VersionChecker(this.ledger, layers);
    this.checker.regions.add('r1');
    for (const write of writes) this.write(write);
  }

  write(text: string, region = 'r1'): void {
    this.ledger.add(region, new Map(parse(text)));
  }

  /** Runs the versions in order, and returns the kind of each finding, or `ok`. */
  run(...versions: string[]): string[] {
    return versions.map((text) => {
      const values = new Map(parse(text) as [string, string][]);
      return this.checker.check({ values, isStored: false })?.kind ?? 'ok';
    });
  }
}

describe('in the checker of atomic configuration updates (I24), a configuration version', () => {
  it('is reported as torn if it has only some values of a transaction', () => {
    const history = new History(['a=1 b=1', 'a=2 b=2']);
    expect(history.run('a=1', 'a=1 b=1', 'a=2 b=1', 'a=2 b=2')).toEqual(['torn', 'ok', 'torn', 'ok']);
  });

  it("is torn if it has a transaction's delete without its value, or the reverse", () => {
    const history = new History(['a=1 b=1', '-a b=2']);
    expect(history.run('b=1', 'a=1 b=2', 'b=2')).toEqual(['torn', 'torn', 'ok']);
  });

  it('may include a later transaction without an earlier one that changed other keys', () => {
    expect(new History(['a=1 b=1', 'a=2', 'b=3']).run('a=1 b=3')).toEqual(['ok']);
  });

  it('is torn if it has half of a transaction and a later write replaced the other half, unless that write is from another region', () => {
    expect(new History(['a=1 b=1', 'a=2 b=2', 'a=3']).run('a=3 b=1')).toEqual(['torn']);
    const history = new History(['a=1 b=1', 'a=2 b=2']);
    history.write('a=3', 'r2');
    expect(history.run('a=3 b=1')).toEqual(['ok']);
  });

  it('is not torn if at least one of the deletes of a missing key is consistent with its other values', () => {
    const history = new History(['a=1 b=1', '-a', 'a=3', '-a b=4']);
    expect(history.run('b=1', 'a=3 b=1', 'b=1')).toEqual(['ok', 'ok', 'torn']);
  });

  it('is checked for tearing across layers, ignoring values that an override hides', () => {
    const writes = ['default/a=1 default/b=1 r1/a=x', 'default/a=2 -r1/a', 'default/b=3 r1/a=y r2/a=z'];
    const history = new History(writes, ['default/', 'r1/']);
    expect(history.run('a=x b=1', 'a=1 b=1', 'a=2 b=3', 'a=y b=3')).toEqual(['ok', 'torn', 'torn', 'ok']);
    expect(history.run('a=z b=3')).toEqual(['unknown value']);
  });

  it('may have part of a transaction only if anti-entropy carried that transaction to a region that the instance reads', () => {
    const history = new History(['a=1 b=1', 'a=2 b=2']);
    history.ledger.noteAntiEntropy('r2');
    history.write('a=3 b=3');
    expect(history.run('a=2 b=1')).toEqual(['torn']);
    history.checker.regions.add('r2');
    expect(history.run('a=2 b=1', 'a=1 b=1', 'a=3 b=2')).toEqual(['ok', 'went back', 'torn']);
  });

  it('is rejected if it has the value of a write that was not applied', () => {
    const history = new History(['a=1']);
    history.ledger.withdraw(history.ledger.add('r1', new Map([['a', '2']])));
    expect(history.run('a=2')).toEqual(['unknown value']);
  });

  it('may have a value from an open rollout only if the instance does not report the version as the stored one', () => {
    const { checker } = new History(['mode=1']);
    const values = new Map([['mode', 'candidate2']]);
    expect(checker.check({ values, isStored: false })).toBeNull();
    expect(checker.check({ values, isStored: true })?.kind).toBe('unknown value');
  });
});

describe('the checker of atomic configuration updates (I24) reports an instance that goes back', () => {
  it.each([
    ['to an older value', ['a=1', 'a=2'], 'a=2', 'a=1'],
    ['to a deleted key', ['a=1', '-a b=2'], 'b=2', 'a=1'],
    ['to the time before a key was created', ['a=1', 'b=2'], 'a=1 b=2', 'a=1'],
    ['behind a hotfix that it ran with a candidate', ['a=1 mode=1', 'a=2'], 'a=2 mode=candidate3', 'a=1 mode=1'],
  ])('%s', (_, writes, first, second) => {
    expect(new History(writes).run(first, second)).toEqual(['ok', 'went back']);
  });

  it('to a key that a non-transactional delete removed', () => {
    expect(new History(['a=1', '-a']).run('a=1', '', 'a=1')).toEqual(['ok', 'ok', 'went back']);
  });
});

describe('in the checker of atomic configuration updates (I24), after a restore from a backup,', () => {
  /** The instance has run the second write, which the backup lacks. */
  function restored({ hasReported }: { readonly hasReported: boolean }): History {
    const history = new History(['a=1 b=1', 'a=2 c=2']);
    history.run('a=2 b=1 c=2');
    history.ledger.lose(1, null);
    if (hasReported) history.checker.noteReset();
    return history;
  }

  it('an instance may keep a version that the restore lost, but must not return to it after running the restored version', () => {
    const verdicts = restored({ hasReported: true }).run('a=2 b=1 c=2', 'a=1 b=1', 'a=2 b=1 c=2');
    expect(verdicts).toEqual(['ok', 'ok', 'leftover']);
  });

  it('an instance that switches to the restored values must report that its configuration was reset', () => {
    expect(restored({ hasReported: false }).run('a=1 b=1')).toEqual(['silent reset']);
  });

  it('a version must not mix a lost write with restored or new values', () => {
    const history = restored({ hasReported: true });
    history.write('b=3');
    expect(history.run('a=1 b=1 c=2', 'a=2 b=3 c=2')).toEqual(['leftover', 'leftover']);
  });

  it('an instance must not run an empty configuration', () => {
    expect(restored({ hasReported: true }).run('')).toEqual(['empty']);
  });
});

it('the loss of a region does not allow an instance to revert a write that survived', () => {
  const history = new History(['a=1 b=1', 'a=2']);
  history.write('b=3', 'r2');
  history.run('a=2 b=3');
  history.ledger.lose(1, 'r2');
  history.checker.noteReset();
  expect(history.run('a=1 b=1', 'a=2 b=1')).toEqual(['went back', 'ok']);
});

it('an instance that reports a reset may give up the writes of an evicted region once, but no others', () => {
  const history = new History(['a=1 b=1', 'a=2']);
  history.write('b=3', 'r2');
  expect(history.run('a=2 b=3', 'a=2 b=1')).toEqual(['ok', 'went back']);
  history.checker.noteReset(['r2']);
  expect(history.run('a=1 b=1', 'a=2 b=1', 'a=2 b=3', 'a=2 b=1')).toEqual(['went back', 'ok', 'ok', 'went back']);
});

it('the write ledger detects a stored value that differs from the last acknowledged write', () => {
  const ledger = new Ledger();
  ledger.add('r1', new Map([['a', '1']])).isAcknowledged = true;
  const last = ledger.add('r1', new Map([['a', '2']]));
  expect(ledger.contradiction(new Map([['a', '1']]))).toBeNull();
  last.isAcknowledged = true;
  expect(ledger.contradiction(new Map([['a', '1']]))).toMatch(/a=1 after write 2/);
});
