import type { Answer, ControlOperation, IntervalRead, Operation } from '@skerry/api';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { readCacheBytesMax } from '../reads/read-cache.ts';
import { answerOf, textOf, type Ask } from '../testing/history.ts';
import { changes, eventsOf, select, withRevisions, writeAll } from '../testing/intervals.ts';
import { countVisits } from '../testing/visits.ts';
import { set, type Call, type World, type WorldOptions } from '../testing/world.ts';

afterEach(() => void vi.restoreAllMocks());

const app = { key: 'app/', end: 'app0' };
const keyAt = (index: number): string => `app/${String(index).padStart(5, '0')}`;
const list = (consistent = true): Operation => ({
  kind: 'list',
  prefix: 'app/',
  after: '',
  limit: 1_000,
  keysOnly: false,
  consistent,
});
const watch = (cursor: string | null, more = {}): ControlOperation => ({
  kind: 'watch',
  key: 'app/',
  prefix: true,
  cursor,
  ...more,
});

function withKeys(count: number, options: WorldOptions = {}): { world: World; ask: Ask } {
  const region = withRevisions({ nodeCount: 1, ...options });
  const writes = Array.from({ length: count }, (_, index) => [keyAt(index), 'old'] as const);
  for (let at = 0; at < count; at += 100) region.ask(writeAll(writes.slice(at, at + 100)));
  return region;
}

function itemsOf(answer: Answer | undefined): readonly { key: string; value: Uint8Array | null }[] {
  if (answer?.kind === 'list' || answer?.kind === 'range') return answer.entries;
  if (answer?.kind === 'watch' || answer?.kind === 'changes') return answer.events;
  throw new Error(JSON.stringify(answer));
}

const lines = (answer: Answer | undefined): string[] =>
  itemsOf(answer)
    .map((item) => `${item.key}=${textOf(item)}`)
    .sort();

describe.each<[string, Operation | ControlOperation, WorldOptions]>([
  ['a list', list(), {}],
  ['a list of several partitions', list(), { partitionCount: 3 }],
  ['a range', select(app), {}],
  ["a range with Consul's index", select(app, { lastChange: true }), {}],
  ["a watch's state", watch(''), {}],
  ["a watch's state of several partitions", watch(''), { partitionCount: 3 }],
])('%s', (_, operation, options) => {
  it('is computed by one scan for many concurrent or successive callers, while other keys change', () => {
    const { world, ask } = withKeys(300, options);
    world.piecesPerTurn = 2;
    const visits = countVisits();
    const calls: Call[] = [];
    for (let round = 0; round < 5; round++) {
      calls.push(...Array.from({ length: 10 }, () => world.call('n1', operation)));
      ask(set('other', `${round}`));
    }
    for (const call of calls) world.settle(call);
    expect(new Set(calls.map(({ answers }) => itemsOf(answers[0]))).size).toBe(1);
    expect(itemsOf(calls[0]?.answers[0])).toHaveLength(300);
    expect(visits()).toBeLessThan(310);
  });

  it('shows every write that was acknowledged before the read began, even while an identical read is in progress', () => {
    const { world, ask } = withKeys(300, options);
    ask(operation);
    world.piecesPerTurn = 1;
    world.syncEveryMs = 1;
    const calls = Array.from({ length: 8 }, (__, round) => {
      ask(writeAll([[keyAt(0), `${round}`]]));
      return world.call('n1', operation);
    });
    for (const [round, call] of calls.entries()) {
      world.settle(call);
      expect(Number(lines(call.answers[0])[0]?.split('=')[1])).toBeGreaterThanOrEqual(round);
    }
    ask(writeAll([[keyAt(0), null]]));
    expect(lines(ask(operation))[0]).toBe(`${keyAt(1)}=old`);
  });
});

it("a cached read result is not served after a snapshot has replaced the node's state", () => {
  const { world, ask } = withKeys(1, { nodeCount: 3, limits: { logKeepEntries: 5 } });
  const follower = world.names.find((name) => name !== 'n1' && name !== world.leader()) as string;
  const local = (): string[] => lines(world.settle(world.call(follower, list(false))));
  world.run(100);
  expect(local()).toEqual([`${keyAt(0)}=old`]);
  world.isolate(follower);
  for (let round = 0; round < 100; round++) ask(set(keyAt(0), 'new'));
  world.run(5_000);
  world.heal();
  world.run(3_000);
  expect(world.core(world.awaitLeader()).status.metrics()['snapshot_sent_bytes_total']).toBeGreaterThan(0);
  expect(local()).toEqual([`${keyAt(0)}=new`]);
});

it("a local list shows the node's pending writes, and does not leak them to other reads through the cache", () => {
  const { world, ask } = withKeys(1, { nodeCount: 3 });
  expect(lines(ask(list(false)))).toEqual([`${keyAt(0)}=old`]);
  world.isolate('n1');
  ask(set(keyAt(0), 'pending', false));
  expect(lines(ask(list(false)))).toEqual([`${keyAt(0)}=pending`]);
  expect(lines(ask(watch('')))).toEqual([`${keyAt(0)}=old`]);
});

it('reads that are restricted to different prefixes do not share cached results', () => {
  const { ask } = withKeys(20);
  const [first, second] = [['app/0000'], ['app/0001']];
  for (const narrow of [
    (within?: string[]) => watch('', { within }),
    (within?: string[]) => ({ ...select(app), within }),
  ]) {
    const keysOf = (within?: string[]): string[] => itemsOf(ask(narrow(within) as Operation)).map(({ key }) => key);
    const all = keysOf();
    expect([all.length, keysOf(first), keysOf(second)]).toEqual([20, all.slice(0, 10), all.slice(10)]);
  }
});

it('cached read results stay within their size limit, and are dropped when unused', () => {
  const { world, ask } = withKeys(0);
  const held = (): number | undefined => world.core('n1').status.metrics()['read_cache_bytes'];
  ask(set('app/large', 'v'.repeat(500_000)));
  for (let limit = 1; limit <= 80; limit++) ask(select({ ...app, limit }));
  expect(held()).toBeGreaterThan(readCacheBytesMax - 1_000_000);
  expect(held()).toBeLessThanOrEqual(readCacheBytesMax);
  world.skip(61_000);
  world.run(100);
  expect(held()).toBe(0);
});

describe('counting the keys in a range', () => {
  const keyCount = 3_000;
  const page = (ask: Ask, read: IntervalRead) => {
    const { entries, summary } = answerOf(ask(select(read)), 'range');
    return { keys: entries.map(({ key }) => key), ...(summary as NonNullable<typeof summary>) };
  };

  it('needs no full scan even the first time on a node with an etcd or Consul front end, also after a restart and further writes', () => {
    const { world, ask } = withKeys(keyCount);
    world.crash('n1');
    world.start('n1', { hasFrontEnd: true });
    world.run(1_000);
    for (const [first, value] of [
      [0, null],
      [1_000, null],
      [5_000, 'new'],
      [5_500, 'new'],
    ] as const)
      ask(writeAll(Array.from({ length: 500 }, (_, index) => [keyAt(first + index), value])));
    world.run(500);
    const visits = countVisits();
    expect(page(ask, { key: keyAt(700), end: keyAt(5_900), limit: 1 })).toMatchObject({ count: 300 + 1_500 + 900 });
    expect(visits()).toBeLessThan(1_200);
  });

  it('needs no full scan the second time, although keys were created and deleted in between', () => {
    const { ask } = withKeys(keyCount);
    expect(page(ask, { ...app, limit: 1 })).toMatchObject({ keys: [keyAt(0)], count: keyCount, more: true });
    const visits = countVisits();
    ask(writeAll([0, 1, 2].map((index) => [keyAt(index), null])));
    ask(writeAll([keyAt(1), keyAt(7), 'app/new', 'other'].map((key) => [key, 'new'])));
    expect(page(ask, { ...app, limit: 1 })).toMatchObject({ keys: [keyAt(1)], count: keyCount - 1 });
    expect(page(ask, { ...app, countOnly: true })).toMatchObject({ keys: [], count: keyCount - 1 });
    expect(visits()).toBeLessThan(20);
  });

  it.each([
    ['at the latest revision', { isPinned: false, isDescending: false }],
    ['at the revision of the first page', { isPinned: true, isDescending: false }],
    ['in descending order', { isPinned: false, isDescending: true }],
  ])('is exact on every page, and paging %s visits each key a few times', (_, { isPinned, isDescending }) => {
    const { ask } = withKeys(keyCount);
    const visits = countVisits();
    const [seen, added]: [string[], string[]] = [[], []];
    let read: IntervalRead = { ...app, limit: 100, ...(isDescending && { descending: true }) };
    for (let more = true; more;) {
      const got = page(ask, read);
      expect(got.count).toBe(keyCount + (isPinned ? 0 : added.length) - seen.length);
      seen.push(...got.keys);
      more = got.more;
      const last = seen.at(-1) as string;
      read = isDescending ? { ...read, end: last } : { ...read, key: `${last}\0` };
      if (isPinned) read = { revision: got.revision, ...read };
      if (more && added.length < 20)
        ask(set(added[added.push(`${keyAt(isDescending ? added.length : 2_900 + added.length)}x`) - 1] as string, 'v'));
    }
    expect(new Set(seen).size).toBe(keyCount + (isPinned ? 0 : added.length));
    expect(visits()).toBeLessThan(5 * keyCount);
  });
});

describe.each([
  ['native watches', () => watch(null)],
  ['watches of revisions', () => changes(app)],
])('%s of one prefix', (_, operation) => {
  it('share the same event objects, which are delivered over several event-loop iterations', () => {
    const { world, ask } = withKeys(1);
    const calls = Array.from({ length: 1_000 }, () => world.call('n1', operation()));
    world.run(10);
    ask(set(keyAt(0), 'new'));
    expect(calls.filter(({ answers }) => answers.length === 2).length).toBeLessThan(300);
    world.run(10);
    expect(new Set(calls.map(({ answers }) => itemsOf(answers[1]))).size).toBe(1);
    expect(lines(calls[0]?.answer)).toEqual([`${keyAt(0)}=new`]);
  });
});

it('watches that resume from old cursors share one scan of the writes to other keys that they must skip', () => {
  const { world, ask } = withKeys(1);
  const starts: { cursor: string; fromRevision: number }[] = [];
  for (let round = 0; round < 300; round++) {
    if (round % 30 === 0) {
      const { latestRevision } = answerOf(ask(changes({ key: 'none' })), 'changes');
      starts.push({ cursor: answerOf(ask(watch(null)), 'watch').cursor, fromRevision: latestRevision + 1 });
    }
    ask(round === 280 || round === 290 ? set(keyAt(0), `${round}`) : set('other', 'v'));
  }
  const visits = countVisits(/\/[fH]\//);
  const all = [...starts.slice(5), ...starts, ...starts.toReversed()];
  for (const { cursor, fromRevision } of all) {
    const [native, revisions] = [world.call('n1', watch(cursor)), world.call('n1', changes({ ...app, fromRevision }))];
    world.run(5);
    expect(native.answers.flatMap(lines)).toEqual([`${keyAt(0)}=280`, `${keyAt(0)}=290`]);
    expect(eventsOf(revisions).map(textOf)).toEqual(['280', '290']);
  }
  const visited = visits();
  expect(visited).toBeGreaterThan(2 * 300);
  expect(visited).toBeLessThan(2 * (300 + 30 * all.length));
});

it('watches of different keys that resume from the same cursor share about one scan of the change feed', () => {
  const { world, ask } = withKeys(1, { partitionCount: 1 });
  const { cursor } = answerOf(ask(watch(null)), 'watch');
  const [writeCount, watchCount] = [500, 100];
  for (let index = 0; index < writeCount; index++) ask(set(keyAt(index), `${index}`));
  ask(set(keyAt(63), 'last'));
  const visits = countVisits(/\/f\//);
  for (let index = 0; index < watchCount; index++) {
    // The first keys cover both edges of a block, and the others were never written.
    const key = keyAt(index < 70 ? index : writeCount + index);
    const resumed = world.call('n1', watch(cursor, { key, prefix: false }));
    world.run(1);
    const expected = index < 70 ? [`${key}=${index}`] : [];
    expect(resumed.answers.flatMap(lines)).toEqual(index === 63 ? [...expected, `${key}=last`] : expected);
  }
  const visited = visits();
  expect(visited).toBeGreaterThan(writeCount);
  expect(visited).toBeLessThan(writeCount + 2 * 64 * watchCount);
});
