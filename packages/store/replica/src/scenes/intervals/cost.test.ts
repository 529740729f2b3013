import { prefixInterval, type IntervalRead, type Operation, type ProgramStep } from '@skerry/api';
import { compareText } from '@skerry/base';
import fc from 'fast-check';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { keysPerBlock } from '../../state/history/key-blocks.ts';
import { answerOf, type Ask } from '../../testing/history.ts';
import { select, withRevisions, writeAll } from '../../testing/intervals.ts';
import { program, put } from '../../testing/programs.ts';
import { countVisits } from '../../testing/visits.ts';
import type { World, WorldOptions } from '../../testing/world.ts';
import { useRulesOf } from '../../testing/older-data.ts';

afterEach(() => void vi.restoreAllMocks());

const app = prefixInterval('app/');
const keyAt = (index: number): string => `app/${index % 3}/${String(index).padStart(5, '0')}`;

function write(ask: Ask, indexes: readonly number[], value: string | null): void {
  for (let at = 0; at < indexes.length; at += 500)
    ask(writeAll(indexes.slice(at, at + 500).map((index) => [keyAt(index), value])));
}

/** A node with a front end, whose index covers `count` keys in three directories, and keys on both sides of them. */
function withKeys(count: number, options: WorldOptions = {}): { world: World; ask: Ask } {
  const { world, ask } = withRevisions({ nodeCount: 1, ticksIdleNodes: true, ...options });
  world.crash('n1');
  world.start('n1', { hasFrontEnd: true });
  world.awaitLeader();
  write(ask, [...Array(count).keys()], 'old');
  ask(writeAll(['a', 'z'].map((key) => [key, 'other'])));
  world.run(500);
  return { world, ask };
}

const directories = (prefix: string, more = {}): Operation => ({
  ...select({ ...prefixInterval(prefix), keysOnly: true }, { lastChange: true }),
  separator: '/',
  ...more,
});

function resultOf(ask: Ask, steps: ProgramStep[]): unknown {
  return answerOf(ask(program(...steps)), 'program').results.at(-1);
}

describe('with 4,000 keys under a prefix', () => {
  let shared: ReturnType<typeof withKeys> | undefined;
  const region = () => (shared ??= withKeys(4_000));
  /** The blocks at both ends of the interval may be scanned. */
  const visitsMax = 2 * (2 * keysPerBlock);

  it.each([
    ['a listing of its directories', directories('app/'), 3],
    ['a listing of the readable directories', directories('app/', { within: ['app/0/', 'app/2/'] }), 2],
    ['the count that starts a blocking query', select({ ...app, countOnly: true }, { lastChange: true }), 4_000],
  ])('%s does not scan them, also after a write', (_, operation, count) => {
    const { ask } = region();
    ask(writeAll([[keyAt(1_500), 'new']]));
    ask(writeAll(['a', 'z'].map((key) => [key, 'later'])));
    const visits = countVisits();
    const { summary } = answerOf(ask(operation), 'range');
    expect(summary).toMatchObject({ count, lastChange: (summary?.revision ?? 0) - 1 });
    expect(visits()).toBeLessThan(visitsMax);
  });

  describe.each<[string, ProgramStep[]]>([
    ['only reads', []],
    ['writes', [put('other', 'x')]],
  ])('a transaction that %s', (_, before) => {
    it.each<[string, Partial<IntervalRead>, string[]]>([
      ['a limit', { limit: 1 }, [keyAt(0)]],
      ['a limit in descending order', { limit: 1, descending: true }, [keyAt(3_998)]],
      ['a limit and a filter', { limit: 1, minModRevision: 1, keysOnly: true }, [keyAt(0)]],
      ['only a count', { countOnly: true }, []],
    ])('does not scan them with %s', (__, selection, keys) => {
      const { ask } = region();
      const visits = countVisits();
      expect(resultOf(ask, [...before, { kind: 'read', read: { ...app, ...selection } }])).toMatchObject({
        entries: keys.map((key) => ({ key })),
        count: 4_000,
        more: keys.length > 0,
      });
      expect(visits()).toBeLessThan(visitsMax);
    });
  });

  it('a transaction that reads one page at a past revision does not scan all the keys', () => {
    const { ask } = region();
    const { revision } = answerOf(ask(program(put('other', 'x'))), 'program');
    write(ask, [0], null);
    const visits = countVisits();
    expect(resultOf(ask, [{ kind: 'read', read: { ...app, revision, limit: 1 } }])).toMatchObject({
      entries: [{ key: keyAt(0) }],
      count: 4_000,
    });
    expect(visits()).toBeLessThan(2 * visitsMax);
    write(ask, [0], 'old');
  });
});

it('in a log of cluster version 0.4, a limited read in a writing transaction scans the whole range', () => {
  useRulesOf(4);
  const { ask } = withKeys(1_000);
  const visits = countVisits();
  resultOf(ask, [put('other', 'x'), { kind: 'read', read: { ...app, limit: 1 } }]);
  expect(visits()).toBeGreaterThanOrEqual(1_000);
});

it('a key count in a transaction includes the writes of earlier transactions in the same log entry', () => {
  const { world } = withKeys(900);
  const count: ProgramStep = { kind: 'read', read: { ...app, countOnly: true } };
  const calls = [0, 1, 2].map((at) => world.call('n1', program(put(`${keyAt(451)}-${at}`, 'x'), count)));
  const results = calls.map((call) => answerOf(world.settle(call), 'program').results[1]);
  expect(results).toMatchObject([{ count: 901 }, { count: 902 }, { count: 903 }]);
});

it('limited reads and counts that use the key index agree with a full scan, while keys are created and deleted and the index is being built', () => {
  const change = fc.record({
    first: fc.nat(2_400),
    length: fc.constantFrom(1, 40, 700),
    stride: fc.constantFrom(1, 3),
    value: fc.constantFrom('new', null),
    pauseMs: fc.constantFrom(0, 20, 600),
    descending: fc.boolean(),
  });
  fc.assert(
    fc.property(fc.array(change, { minLength: 4, maxLength: 4 }), (changes) => {
      const { world, ask } = withKeys(1_500, { timing: { tombstoneKeepMs: 200 } });
      for (const { first, length, stride, value, pauseMs, descending } of changes) {
        write(
          ask,
          Array.from({ length }, (_, at) => first + at * stride),
          value,
        );
        world.run(pauseMs);
        for (const prefix of ['app/', 'app/1/', keyAt(first).slice(0, -2)]) {
          const interval = prefixInterval(prefix);
          const all = answerOf(ask(select({ ...interval, keysOnly: true }, { lastChange: true })), 'range');
          const { count, lastChange } = all.summary!;
          const keys = all.entries.map(({ key }) => key);
          const nameOf = (key = ''): string => key.slice(prefix.length).replace(/\/.*/, '/');
          expect(ask(directories(prefix))).toMatchObject({
            entries: keys.filter((key, at) => at === 0 || nameOf(key) !== nameOf(keys[at - 1])).map((key) => ({ key })),
            summary: { lastChange },
          });
          const counted = ask(select({ ...interval, countOnly: true }, { lastChange: true }));
          expect(counted).toMatchObject({ summary: { count, lastChange } });

          const [added, deleted] = [`${prefix}${descending ? '!' : '~'}${first}`, keys.at(descending ? -1 : 0) ?? 'a'];
          const expected = [...new Set([...keys, added])].filter((key) => key !== deleted).sort(compareText);
          const read = { ...interval, limit: 2, ...(descending && { descending }) };
          const steps: ProgramStep[] = [
            put(added, 'x'),
            { kind: 'delete', interval: { key: deleted } },
            { kind: 'read', read },
          ];
          expect(resultOf(ask, steps)).toMatchObject({
            entries: (descending ? expected.toReversed() : expected).slice(0, 2).map((key) => ({ key })),
            count: expected.length,
            more: expected.length > 2,
          });
        }
      }
    }),
    { numRuns: 1 },
  );
});
