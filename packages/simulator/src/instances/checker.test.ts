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

describe('a version', () => {
  it('is torn if it has only some values of a transaction', () => {
    const history = new History(['a=1 b=1', 'a=2 b=2']);
    expect(history.run('a=1', 'a=1 b=1', 'a=2 b=1', 'a=2 b=2')).toEqual(['torn', 'ok', 'torn', 'ok']);
  });

  it("is torn if it has a transaction's delete without its value, or the reverse", () => {
    const history = new History(['a=1 b=1', '-a b=2']);
    expect(history.run('b=1', 'a=1 b=2', 'b=2')).toEqual(['torn', 'torn', 'ok']);
  });

  it('may have a later transaction without an earlier one of other keys', () => {
    expect(new History(['a=1 b=1', 'a=2', 'b=3']).run('a=1 b=3')).toEqual(['ok']);
  });

  it('is torn if a later write hides half of a transaction, unless that write is from another region', () => {
    expect(new History(['a=1 b=1', 'a=2 b=2', 'a=3']).run('a=3 b=1')).toEqual(['torn']);
    const history = new History(['a=1 b=1', 'a=2 b=2']);
    history.write('a=3', 'r2');
    expect(history.run('a=3 b=1')).toEqual(['ok']);
  });

  it('is whole if any delete of a missing key explains it', () => {
    const history = new History(['a=1 b=1', '-a', 'a=3', '-a b=4']);
    expect(history.run('b=1', 'a=3 b=1', 'b=1')).toEqual(['ok', 'ok', 'torn']);
  });

  it('is torn across layers, while a value below an override may be any', () => {
    const writes = ['default/a=1 default/b=1 r1/a=x', 'default/a=2 -r1/a', 'default/b=3 r1/a=y r2/a=z'];
    const history = new History(writes, ['default/', 'r1/']);
    expect(history.run('a=x b=1', 'a=1 b=1', 'a=2 b=3', 'a=y b=3')).toEqual(['ok', 'torn', 'torn', 'ok']);
    expect(history.run('a=z b=3')).toEqual(['unknown value']);
  });

  it('may be torn only in writes that anti-entropy carried to a region that the instance reads', () => {
    const history = new History(['a=1 b=1', 'a=2 b=2']);
    history.ledger.noteAntiEntropy('r2');
    history.write('a=3 b=3');
    expect(history.run('a=2 b=1')).toEqual(['torn']);
    history.checker.regions.add('r2');
    expect(history.run('a=2 b=1', 'a=1 b=1', 'a=3 b=2')).toEqual(['ok', 'went back', 'torn']);
  });

  it('does not count a write that was refused', () => {
    const history = new History(['a=1']);
    history.ledger.withdraw(history.ledger.add('r1', new Map([['a', '2']])));
    expect(history.run('a=2')).toEqual(['unknown value']);
  });

  it("may have a candidate's value only if the instance does not call it stored", () => {
    const { checker } = new History(['mode=1']);
    const values = new Map([['mode', 'candidate2']]);
    expect(checker.check({ values, isStored: false })).toBeNull();
    expect(checker.check({ values, isStored: true })?.kind).toBe('unknown value');
  });
});

describe('an instance goes back', () => {
  it.each([
    ['to an older value', ['a=1', 'a=2'], 'a=2', 'a=1'],
    ['to a deleted key', ['a=1', '-a b=2'], 'b=2', 'a=1'],
    ['to the time before a key was created', ['a=1', 'b=2'], 'a=1 b=2', 'a=1'],
    ['behind a hotfix that it ran with a candidate', ['a=1 mode=1', 'a=2'], 'a=2 mode=candidate3', 'a=1 mode=1'],
  ])('%s', (_, writes, first, second) => {
    expect(new History(writes).run(first, second)).toEqual(['ok', 'went back']);
  });

  it('if a key returns after a single delete', () => {
    expect(new History(['a=1', '-a']).run('a=1', '', 'a=1')).toEqual(['ok', 'ok', 'went back']);
  });
});

describe('after a restore', () => {
  /** The instance has run the second write, which the backup lacks. */
  function restored({ hasReported }: { readonly hasReported: boolean }): History {
    const history = new History(['a=1 b=1', 'a=2 c=2']);
    history.run('a=2 b=1 c=2');
    history.ledger.lose(1, null);
    if (hasReported) history.checker.noteReset();
    return history;
  }

  it('an instance may keep the lost version, and then take the stored one for good', () => {
    const verdicts = restored({ hasReported: true }).run('a=2 b=1 c=2', 'a=1 b=1', 'a=2 b=1 c=2');
    expect(verdicts).toEqual(['ok', 'ok', 'leftover']);
  });

  it('an instance must report the reset', () => {
    expect(restored({ hasReported: false }).run('a=1 b=1')).toEqual(['silent reset']);
  });

  it('a lost key must not stay beside restored or new values', () => {
    const history = restored({ hasReported: true });
    history.write('b=3');
    expect(history.run('a=1 b=1 c=2', 'a=2 b=3 c=2')).toEqual(['leftover', 'leftover']);
  });

  it('the empty prefix is not a version', () => {
    expect(restored({ hasReported: true }).run('')).toEqual(['empty']);
  });
});

it("a region's loss does not excuse going back behind a surviving write", () => {
  const history = new History(['a=1 b=1', 'a=2']);
  history.write('b=3', 'r2');
  history.run('a=2 b=3');
  history.ledger.lose(1, 'r2');
  history.checker.noteReset();
  expect(history.run('a=1 b=1', 'a=2 b=1')).toEqual(['went back', 'ok']);
});

it('the ledger finds a stored value that is not the last acknowledged write', () => {
  const ledger = new Ledger();
  ledger.add('r1', new Map([['a', '1']])).isAcknowledged = true;
  const last = ledger.add('r1', new Map([['a', '2']]));
  expect(ledger.contradiction(new Map([['a', '1']]))).toBeNull();
  last.isAcknowledged = true;
  expect(ledger.contradiction(new Map([['a', '1']]))).toMatch(/a=1 after write 2/);
});
