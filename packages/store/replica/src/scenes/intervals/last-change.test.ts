import { prefixInterval } from '@skerry/api';
import { utf8Encode } from '@skerry/base';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { expiring } from '../../testing/deadlines.ts';
import { answerOf } from '../../testing/history.ts';
import { select, withRevisions, writeAll } from '../../testing/intervals.ts';
import type { WorldOptions } from '../../testing/world.ts';
import { useRulesOf } from '../../testing/older-data.ts';

function region(options: WorldOptions = {}) {
  const { world, ask } = withRevisions({ ...options, timing: { tombstoneKeepMs: 200 } });
  const state = () => world.core('n1').replicasForTests[0]!.state;
  const summary = (prefix: string, within?: string[]) => {
    const operation = select(prefixInterval(prefix), { lastChange: true });
    return answerOf(ask({ ...operation, ...(within && { within }) }), 'range').summary!;
  };
  const put = (...keys: string[]): number => {
    ask(writeAll(keys.map((key) => [key, 'x'])));
    return summary('').revision;
  };
  /** Deletes the keys, and waits until their tombstones are gone. */
  const erase = (...keys: string[]): number => {
    ask(writeAll(keys.map((key) => [key, null])));
    world.until(() => keys.every((key) => state().read(key) === null));
    return summary('').revision;
  };
  const markerCount = (): number => [...state().store.scan(state().keys.range('D'))].length;
  const indexOf = (prefix: string, within?: string[]) => summary(prefix, within).lastChange;
  return { world, ask, state, put, erase, indexOf, markerCount };
}

describe("the last-change revision of a prefix (Consul's index)", () => {
  it('is unchanged when tombstones of other keys are collected, even after the deletions are trimmed from the history', () => {
    const { world, state, put, erase, indexOf } = region({ limits: { historyAgeMs: 1_000 } });
    put('app/a', 'app/b', 'other');
    const own = erase('app/b');
    const unrelated = erase('other');
    expect([indexOf('app/'), indexOf('')]).toEqual([own, unrelated]);
    world.until(() => state().header.history.oldestRevision >= unrelated, 120_000);
    expect([indexOf('app/'), indexOf('')]).toEqual([own, unrelated]);
  });

  it('does not decrease when one of the sub-prefixes that the caller may read becomes empty', () => {
    const { put, erase, indexOf } = region();
    put('a/1', 'b/1', 'c/1');
    const deleted = erase('c/1');
    expect(indexOf('', ['a/', 'c/'])).toBe(deleted);
  });

  it('is computed as in 0.3 in a log of that cluster version', () => {
    useRulesOf(3);
    const { put, erase, indexOf, markerCount } = region();
    put('app/a', 'other');
    const unrelated = erase('other');
    expect([indexOf('app/'), markerCount()]).toEqual([unrelated, 0]);
  });

  it('never falls when many expired keys are dropped, and stays exact for their directory and outside it', () => {
    const { world, ask, state, put, erase, indexOf, markerCount } = region({ nodeCount: 1 });
    const numbers = Array.from({ length: 100 }, (_, at) => at);
    const lasting = numbers.map((number) => `session/${number}-stays`);
    const sessions = numbers.map((number) => `session/${number}-expires`);
    const config = put('config/a', 'session/7-logout', ...lasting);
    erase('session/7-logout');
    const then = sessions.map((key) => expiring(100, { kind: 'set', key, value: utf8Encode('x') } as const));
    ask({ kind: 'txn', compares: [], then, otherwise: [] });
    world.until(() => sessions.every((key) => state().values.read(key)?.hiddenAtMs !== undefined));
    const prefixes = ['session/1', 'session/7', 'session/99-'];
    const before = { directory: indexOf('session/'), inside: prefixes.map((prefix) => indexOf(prefix)!) };

    world.until(() => sessions.every((key) => state().values.read(key) === null));
    expect([indexOf('config/'), indexOf('session/')]).toEqual([config, before.directory]);
    for (const [at, prefix] of prefixes.entries()) {
      expect(indexOf(prefix)).toBeGreaterThanOrEqual(before.inside[at]!);
      expect(indexOf('', ['config/', prefix])).toBeGreaterThanOrEqual(before.inside[at]!);
    }
    expect(markerCount()).toBe(1);

    const last = erase(...lasting);
    expect([indexOf(''), indexOf('config/'), markerCount()]).toEqual([last, config, 1]);
  });

  it('stays exact when the dropped expired keys are adjacent', () => {
    const { world, ask, state, put, indexOf } = region({ nodeCount: 1 });
    const sessions = Array.from({ length: 100 }, (_, at) => `session/a${100 + at}`);
    const lasting = put('session/a1z');
    const then = sessions.map((key) => expiring(100, { kind: 'set', key, value: utf8Encode('x') } as const));
    ask({ kind: 'txn', compares: [], then, otherwise: [] });
    world.until(() => sessions.every((key) => state().values.read(key) === null));
    expect(indexOf('session/a1z')).toBe(lasting);
  });

  it('is exact for every prefix that has a key, and deletion markers are removed with the keys', () => {
    const key = fc.string({ unit: fc.constantFrom('a', '😀', '😁'), minLength: 1, maxLength: 3 });
    const steps = fc.array(fc.uniqueArray(key, { minLength: 1, maxLength: 8 }), { minLength: 6, maxLength: 10 });
    const prefixesOf = (text: string): string[] =>
      Array.from(text, (_, at) =>
        Array.from(text)
          .slice(0, at + 1)
          .join(''),
      );
    fc.assert(
      fc.property(steps, (batches) => {
        const { put, erase, indexOf, markerCount } = region({ nodeCount: 1 });
        const live = new Set<string>();
        const expected = new Map<string, number>();
        for (const batch of batches) {
          const existing = batch.filter((one) => live.has(one));
          const [keys, change] = existing.length > 0 ? [existing, erase] : [batch, put];
          const revision = change(...keys);
          for (const one of keys) if (!live.delete(one)) live.add(one);
          for (const prefix of ['', ...keys.flatMap(prefixesOf)]) expected.set(prefix, revision);
          for (const prefix of new Set(['', ...[...live].flatMap(prefixesOf)]))
            expect([prefix, indexOf(prefix)]).toEqual([prefix, expected.get(prefix)]);
        }
        if (live.size > 0) erase(...live);
        expect(markerCount()).toBe(1);
      }),
      { numRuns: 20 },
    );
  });
});
