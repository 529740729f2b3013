import { utf8Decode, utf8Encode } from '@skerry/base';
import type { Answer, Operation, ValueChange, ValueType, VotersAnswer } from '@skerry/api';
import { describe, expect, it } from 'vitest';
import { changesOf, textOf as textOfChange } from '../../testing/history.ts';
import { RegionsWorld, type RegionsOptions } from '../../testing/regions-world.ts';
import { removeFields, setFields } from '../../testing/scenarios/maps.ts';
import { get, set, valueOf } from '../../testing/world.ts';

const majority = { regions: 'majority' } as const;
const element = (text: string): { type: 'set'; element: Uint8Array } => ({ type: 'set', element: utf8Encode(text) });
const update = (key: string, change: ValueChange, consistent = true): Operation => ({
  kind: 'update',
  key,
  change,
  consistent,
});
const del = (key: string): Operation => ({ kind: 'delete', key, consistent: true });
const add = (amount: number): ValueChange => ({ type: 'counter', action: 'add', amount });
const chunk = (text: string): ValueChange => ({
  type: 'document',
  action: 'change',
  bytes: utf8Encode(text),
  operations: 1,
});

interface Case {
  readonly type: ValueType;
  /** The first is written in r1 before the removal, and the second in r3 while the removal waits. */
  readonly writes: readonly [ValueChange | string, ValueChange | string];
  /** If absent, the removal is a delete. */
  readonly removal?: ValueChange;
  /** The remaining value without the second write, and with it. */
  readonly left: readonly [string | null, string];
}

const enable: ValueChange = { type: 'flag', action: 'enable' };
const addE: ValueChange = { ...element('e'), action: 'add' };
const sibling = (text: string): ValueChange => ({ type: 'multiRegister', value: utf8Encode(text), context: null });
const share = (amount: number): ValueChange => ({ type: 'boundedCounter', action: 'add', amount });
const cases: Readonly<Record<string, Case>> = {
  delete: { type: 'register', writes: ['old', 'new'], left: [null, 'new'] },
  remove: { type: 'set', writes: [addE, addE], removal: { ...element('e'), action: 'remove' }, left: ['', 'e'] },
  disable: {
    type: 'flag',
    writes: [enable, enable],
    removal: { type: 'flag', action: 'disable' },
    left: ['false', 'true'],
  },
  reset: { type: 'counter', writes: [add(5), add(2)], removal: { type: 'counter', action: 'reset' }, left: ['0', '2'] },
  set: { type: 'set', writes: [addE, { ...element('f'), action: 'add' }], left: [null, 'f'] },
  flag: { type: 'flag', writes: [enable, enable], left: [null, 'true'] },
  counter: { type: 'counter', writes: [add(5), add(2)], left: [null, '2'] },
  multi: { type: 'multiRegister', writes: [sibling('old'), sibling('new')], left: [null, 'new'] },
  document: { type: 'document', writes: [chunk('old'), chunk('new')], left: [null, 'new'] },
  field: {
    type: 'map',
    writes: [setFields({ a: 1, b: 1 }), setFields({ a: 2 })],
    removal: removeFields('a'),
    left: ['{"b":1}', '{"a":2,"b":1}'],
  },
  map: { type: 'map', writes: [setFields({ a: 1, b: 1 }), setFields({ a: 2 })], left: [null, '{"a":2}'] },
  bounded: { type: 'boundedCounter', writes: [share(5), share(2)], left: [null, '2'] },
};
const all = Object.entries(cases);

function write(key: string, what: ValueChange | string, consistent = true): Operation {
  return typeof what === 'string' ? set(key, what, consistent) : update(key, what, consistent);
}

function textOf(answer: Answer): string | null {
  if (answer.kind !== 'key' || !answer.valid) throw new Error(`the read failed: ${JSON.stringify(answer)}`);
  const { view } = answer;
  if (view === undefined) return valueOf(answer);
  if ('total' in view) return view.total;
  if ('fields' in view) return utf8Decode(view.fields);
  if ('enabled' in view) return String(view.enabled);
  const parts =
    'elements' in view ? view.elements : 'values' in view ? view.values : 'chunks' in view ? view.chunks : [];
  return parts.map((bytes) => utf8Decode(bytes)).join();
}

function readAll(world: RegionsWorld, region: string): Record<string, string | null> {
  const calls = all.map(([key, { type }]) => {
    const read: Operation = type === 'register' ? get(key) : { kind: 'read', key, type, consistent: true };
    return [key, world.call(region, read, majority)] as const;
  });
  return Object.fromEntries(calls.map(([key, call]) => [key, textOf(world.settle(call))]));
}

function leftOf(index: 0 | 1): Record<string, string | null> {
  return Object.fromEntries(all.map(([key, { left }]) => [key, left[index]]));
}

/** Three regions, of which r3 is partitioned from the others. */
function withoutR3(options: RegionsOptions = {}): RegionsWorld {
  const world = new RegionsWorld({ nodes: [1, 1, 1], timing: { globalLockTtlMsMax: 300 }, ...options });
  world.awaitLeaders();
  for (const region of world.regions)
    world.until(() => (world.ask(region, { kind: 'voters' }) as VotersAnswer).version === 1);
  world.run(1_000);
  world.cut('r3', 'r1');
  world.cut('r3', 'r2');
  return world;
}

/** Writes each case in r1, and begins its removal in r3. */
function beginRemovals(world: RegionsWorld): ReturnType<RegionsWorld['call']>[] {
  for (const [key, { writes }] of all)
    expect(world.ask('r1', write(key, writes[0]), majority)).toMatchObject({ valid: true });
  const calls = all.map(([key, { removal }]) => world.call('r3', removal ? update(key, removal) : del(key), majority));
  world.run(300);
  return calls;
}

describe('I19: a removal with `regions: majority` in a lagging region', () => {
  it.each([
    ['direct links', {}],
    [
      'a link with a log, and placed partitions',
      { linkHasLog: true, nodes: [1, 1, 2], partitionCount: 3, replication: 1 },
    ],
  ] as const)('removes the writes that a majority acknowledged before, with %s', (_, options) => {
    const world = withoutR3(options);
    const calls = beginRemovals(world);
    world.heal();
    for (const call of calls) expect(world.settle(call)).toMatchObject({ valid: true, outcome: 'applied' });
    world.stopRegion('r3');
    expect(readAll(world, 'r1')).toEqual(leftOf(0));
  });

  it.each([true, false])('keeps a later local write (consistent: %s)', (consistent) => {
    const world = withoutR3();
    const calls = beginRemovals(world);
    for (const [key, { type, writes }] of all)
      world.ask('r3', write(key, writes[1], consistent || type === 'boundedCounter'));
    world.heal();
    for (const call of calls) expect(world.settle(call)).toMatchObject({ valid: true });
    for (const region of world.regions) expect(readAll(world, region)).toEqual(leftOf(1));
  });

  it('takes effect locally at once, and removes nothing after its deadline', () => {
    const world = withoutR3();
    world.ask('r3', set('here', 'v'));
    world.ask('r1', set('there', 'v'), majority);
    for (const key of ['here', 'there'])
      expect(world.ask('r3', del(key), { ...majority, timeoutMs: 300 })).toMatchObject({
        outcome: 'applied',
        valid: false,
        timeout: true,
        replicatedTo: ['r3'],
      });
    expect(valueOf(world.ask('r3', get('here')))).toBeNull();
    expect(world.ask('r1', del('other'), { regions: 'all', timeoutMs: 300 })).toMatchObject({
      replicatedTo: ['r1', 'r2'],
    });
    world.heal();
    world.run(2_000);
    expect(valueOf(world.ask('r3', get('there'), majority))).toBe('v');
  });

  it("removes the region's own writes from before it was rebuilt", () => {
    const world = withoutR3();
    world.heal();
    world.ask('r3', update('k', add(1)));
    world.ask('r3', update('k', add(2), false));
    world.ask('r3', { kind: 'replicated' }, { regions: 'all' });
    world.stopRegion('r3');
    world.world('r3').wipe('n1');
    for (const other of ['r1', 'r2']) world.cut('r3', other);
    world.startRegion('r3');
    world.awaitLeaders();
    // A call with more time would wait for the voters before its first step.
    const call = world.call('r3', del('k'), { ...majority, timeoutMs: 6_000 });
    world.run(300);
    world.ask('r3', update('k', add(4), false));
    world.heal();
    expect(world.settle(call)).toMatchObject({ valid: true });
    expect(textOf(world.ask('r1', { kind: 'read', key: 'k', type: 'counter', consistent: true }, majority))).toBe('4');
  });

  it("is not confirmed for an already deleted key until a majority has the third region's delete of that key", () => {
    const world = withoutR3();
    world.heal();
    world.ask('r1', set('k', 'v'), { regions: 'all' });
    world.cut('r1', 'r2');
    world.passes = (_, to, { kind }) => to !== 'r1' || kind !== 'entries';
    world.ask('r2', del('k'));
    world.until(() => valueOf(world.ask('r3', get('k'))) === null);
    world.cut('r3', 'r2');
    expect(world.ask('r3', del('k'), { ...majority, timeoutMs: 500 })).toMatchObject({ valid: false });
  });

  it('purges even the versions that the lagging region had not received', () => {
    const world = withoutR3({ history: true });
    world.heal();
    world.ask('r1', set('k', 'secret'), { regions: 'all' });
    for (const other of ['r1', 'r2']) world.cut('r3', other);
    world.ask('r1', set('k', 'public'), majority);
    const call = world.call('r3', { kind: 'purge', key: 'k' }, { regions: 'all' });
    world.run(300);
    world.heal();
    expect(world.settle(call)).toMatchObject({ valid: true });
    expect(changesOf((query) => world.ask('r1', query), 'k').flatMap((change) => textOfChange(change) ?? [])).toEqual([
      'public',
    ]);
  });

  it('completes when it is retried with its idempotency key, and a further retry deletes nothing', () => {
    const world = withoutR3();
    const idempotency = { name: 'n', fingerprint: 'f', keepMs: 60_000, mode: 'write' } as const;
    const attempt = (): Answer => world.ask('r3', del('k'), { ...majority, timeoutMs: 2_000, idempotency });
    world.ask('r1', set('k', 'old'), majority);
    expect(attempt()).toMatchObject({ timeout: true });
    world.heal();
    expect(attempt()).toMatchObject({ valid: true });
    expect(valueOf(world.ask('r1', get('k'), majority))).toBeNull();
    world.ask('r1', set('k', 'new'), majority);
    expect(attempt()).toMatchObject({ valid: true });
    expect(valueOf(world.ask('r1', get('k'), majority))).toBe('new');
  });
});
