import { regionId } from '@skerry/base';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { decodeCursor, encodeCursor, requireOrigin, type Cursor } from './cursor.ts';
import { commitIn } from './lines.ts';
import { eventsAfter, positionBefore, type RolloutEvent } from './rollout-position.ts';
import { inherit, writeLines, type Write } from './writes.ts';

function write(fields: Partial<Write>): Write {
  const attribution = { region: regionId('north'), author: 'alice', message: null };
  return { key: 'a', partition: 0, revision: 1, timeMs: 0, version: '', deleted: false, ...attribution, ...fields };
}

const keysOf = (lines: ReturnType<typeof writeLines>['lines']): string[] => lines.flatMap(({ line }) => line.keys);

test('the position after any line selects exactly the later writes, also inside a revision and after a split', () => {
  const drawn = fc.record({
    partition: fc.nat(1),
    revision: fc.integer({ min: 1, max: 4 }),
    timeMs: fc.nat(200_000),
    author: fc.constantFrom('alice', 'bob', 'carol'),
  });
  fc.assert(
    fc.property(fc.array(drawn, { maxLength: 20 }), (all) => {
      const writes = all.map((fields, at) => write({ ...fields, key: `k${at}` }));
      const split = writes.map((one, at) => ({ ...one, partition: one.partition + 2 * (at % 3) }));
      const { before, lines } = writeLines(writes);
      expect(keysOf(lines).sort()).toEqual(writes.map(({ key }) => key).sort());
      for (const [at, position] of [before, ...lines.map((line) => line.position)].entries()) {
        const rest = writeLines(split, { from: inherit(position, [0, 1, 2, 3, 4, 5], 2) }).lines;
        expect(keysOf(rest).sort()).toEqual(keysOf(lines.slice(at)).sort());
      }
    }),
  );
});

test('a line joins adjacent writes with one attribution, unless minutes lie between them, and names the commit and the bypass', () => {
  const message = 'bypass "incident 4711": 1a2b3c4 raise the timeout';
  const { lines } = writeLines([
    write({ key: 'b', message }),
    write({ key: 'a', message, partition: 1, timeMs: 3, deleted: true }),
    write({ key: 'c', message, revision: 2, timeMs: 600_000 }),
    write({ key: 'd', message, revision: 3, timeMs: 600_000, region: regionId('south') }),
  ]);
  expect(lines.map(({ line }) => line.keys)).toEqual([['a', 'b'], ['c'], ['d']]);
  expect(lines[0]?.line).toMatchObject({
    timeMs: 3,
    deleted: ['a'],
    bypass: 'incident 4711',
    commit: '1a2b3c4',
    message: '1a2b3c4 raise the timeout',
  });
  expect(['1234567', '20261224 hotfix', '1a2b3c4x', 'see 1a2b3c4'].map(commitIn)).toEqual([
    '1234567',
    null,
    null,
    null,
  ]);
});

test('the position before any events of rollouts selects exactly those events', () => {
  const drawn = fc.record({ timeMs: fc.nat(9), ageMs: fc.nat(9), isPending: fc.boolean() });
  fc.assert(
    fc.property(fc.array(drawn), fc.nat(12), (all, settledMs) => {
      const events = all.map((one, at) => ({ ...one, id: `e${at}`, orderMs: Math.max(0, one.timeMs - one.ageMs) }));
      const pending = events.filter(({ isPending }) => isPending);
      const position = positionBefore(pending, { events, possibleAborts: [], settledMs });
      expect(eventsAfter(events, position)).toEqual({ pending, hasLate: false });
    }),
  );
});

test('a position names a limited number of events, and notices one that arrives before them', () => {
  const event = (timeMs: number): RolloutEvent => ({ id: `e${timeMs}`, timeMs, orderMs: timeMs });
  const events = Array.from({ length: 600 }, (_, at) => event(10 + at));
  const position = positionBefore([], { events, possibleAborts: [], settledMs: 0 });
  expect(position.listed).toHaveLength(500);
  expect(eventsAfter([event(5), ...events], position)).toEqual({ pending: [], hasLate: true });
});

test('a cursor is refused for another prefix, cluster, region or life, and if it is damaged', () => {
  const origin = { cluster: 'main', region: 'north', life: 7 };
  const cursor: Cursor = {
    origin,
    history: [[0, 5]],
    rollouts: { settledMs: 1, count: 0, listed: [], unlisted: [] },
    ledger: [[0, 3] as const],
  };
  const text = encodeCursor(cursor, 'prod/');
  expect(text).toMatch(/^\w[\w.-]+$/);
  for (const given of [text, `${text}\n`]) expect(decodeCursor(given, 'prod/')).toEqual(cursor);
  expect(() => decodeCursor(text, 'staging/')).toThrow('was not printed for the prefix "staging/"');
  for (const damaged of ['', text.slice(1), text.slice(0, -1), `${text}.x`])
    expect(() => decodeCursor(damaged, 'prod/')).toThrow('is damaged');
  const check = (other: object) => (): void => requireOrigin(cursor, { ...origin, initialPartitions: 1, ...other });
  expect(check({ cluster: 'test' })).toThrow('belongs to the cluster main');
  expect(check({ region: 'south' })).toThrow('connect to north');
  expect(check({ life: 8 })).toThrow('another region named north');
  expect(check({ life: null })).not.toThrow();
});
