import type { Answer, Operation, RestoreOperation, ValueChange } from '@skerry/api';
import { utf8Encode } from '@skerry/base';
import { expect, it } from 'vitest';
import { storedEntries, storedPartitions } from '../backups/stored-values.ts';
import { World, type WorldOptions } from '../testing/world.ts';

const adds = (...texts: string[]): ValueChange[] =>
  texts.map((text) => ({ type: 'set', action: 'add', element: utf8Encode(text) }));
const restore = (changes: readonly ValueChange[], more: Partial<RestoreOperation> = {}): RestoreOperation => ({
  kind: 'restore',
  key: 'k',
  changes,
  mode: 'create',
  ...more,
});
const stage = (part: number, text: string): RestoreOperation =>
  restore(adds(text), { mode: 'stage', upload: { id: 1, part } });
const list: Operation = { kind: 'list', prefix: '', after: '', limit: 9, consistent: true, keysOnly: false };

function region(options: WorldOptions = {}) {
  const world = new World({ nodeCount: 1, limits: { valueBytesMax: 100 }, ...options });
  world.awaitLeader();
  const ask = (operation: Operation, call: Parameters<World['call']>[2] = {}): Answer =>
    world.settle(world.call('n1', operation, call));
  const stagedCount = (): number => {
    world.run(2_000);
    return world.backup('n1').filter(({ key }) => key.includes('/U/')).length;
  };
  return { world, ask, stagedCount };
}

it('staged parts stay invisible and survive a restart, until the last request applies them all', () => {
  const { world, ask, stagedCount } = region();
  ask(stage(0, 'a'.repeat(200)));
  ask(stage(1, 'b'));
  expect([ask(list), stagedCount()]).toMatchObject([{ entries: [] }, 2]);
  world.crash('n1');
  world.start('n1');
  expect(ask(restore(adds('c'), { upload: { id: 1, part: 2 } }))).toMatchObject({ outcome: 'applied' });
  expect([ask(list), stagedCount()]).toMatchObject([{ entries: [{ view: { elements: { length: 3 } } }] }, 0]);
});

it.each([
  ['lacks a part', { upload: { id: 1, part: 3 } }],
  ['has a gap', { upload: { id: 1, part: 2 } }],
  ['belongs to another key', { key: 'other', upload: { id: 2, part: 1 } }],
])('an upload that %s writes nothing', (_, last) => {
  const { ask } = region();
  for (const part of [stage(0, 'a'), stage(2, 'b'), { ...stage(0, 'c'), upload: { id: 2, part: 0 } }]) ask(part);
  expect([ask(restore(adds('d'), last)), ask(list)]).toMatchObject([{ code: 'NOT_FOUND' }, { entries: [] }]);
});

it('an abandoned upload is deleted with its session, and not before (I26)', () => {
  const { world, ask, stagedCount } = region({ timing: { sessionIdleMs: 60_000 } });
  ask(stage(0, 'a'));
  world.run(30_000);
  expect(stagedCount()).toBe(1);
  world.run(120_000);
  expect(stagedCount()).toBe(0);
});

const siblings = Array<ValueChange>(17).fill({ type: 'multiRegister', value: utf8Encode('v'), context: null });

it.each([
  ['bytes', adds('a'.repeat(50), 'b'.repeat(50))],
  ['siblings', siblings],
])('a limited restore that exceeds the %s names the right, and leaves the old value (I14)', (_, changes) => {
  const { ask } = region();
  ask(restore(adds('old')));
  const before = ask(list);
  expect(ask(restore(changes, { mode: 'replace', limited: true }))).toMatchObject({
    code: 'LIMIT_EXCEEDED',
    detail: expect.stringContaining('restore "k" with a role that allows "operate"') as string,
  });
  expect(ask(list)).toEqual(before);
});

it('a retry takes effect once (I7)', () => {
  const { ask } = region();
  const add: ValueChange = { type: 'counter', action: 'add', amount: 2 };
  ask(restore([add]), { sequence: 1 });
  for (const retry of [false, true]) ask(restore([add, add], { mode: 'update' }), { sequence: 2, retry });
  expect(ask(list)).toMatchObject({ entries: [{ view: { total: '6' } }] });
});

it('a restore without changes gives no deadline to a bounded counter', () => {
  const { ask } = region();
  ask(restore([{ type: 'boundedCounter', action: 'add', amount: 2 }]));
  expect(ask(restore([], { mode: 'update', expiry: { kind: 'in', ms: 1_000 } }))).toMatchObject({
    detail: 'a bounded counter cannot have a deadline',
  });
});

it.for([
  [{ kind: 'at', ms: 1_900_000_000 }, 'multiply a time in seconds'],
  [{ kind: 'at', ms: 202_712_240_900 }, 'looks like a date'],
  [{ kind: 'in', ms: 1_798_901_674_000 }, 'looks like a timestamp'],
] as const)('a node refuses the deadline %o in a restore, as in every other write', ([expiry, problem]) => {
  const { ask } = region();
  const set = { kind: 'set', key: 'k', value: utf8Encode('v'), expiry } as const;
  const writes: Operation[] = [
    restore(adds('a'), { expiry }),
    { ...set, consistent: false },
    { kind: 'expire', key: 'k', expiry, consistent: true },
    { kind: 'txn', compares: [], then: [], otherwise: [set] },
  ];
  for (const write of writes) expect(ask(write)).toMatchObject({ detail: expect.stringContaining(problem) });
});

it('a value whose deadline has passed is hidden whole', () => {
  const { world, ask } = region();
  ask(restore(adds('a', 'b'), { expiry: { kind: 'at', ms: Date.UTC(2_000) } }));
  expect(ask(list)).toMatchObject({ entries: [] });
  world.run(2_000);
  const view = world.core('n1').status.stored.view();
  const entries = storedPartitions(view).flatMap((partition) => [...storedEntries(view, partition, '')]);
  expect(entries).toMatchObject([{ view: { elements: { length: 2 } } }]);
});

it.each<[string, RestoreOperation]>([
  ['changes of two types', restore([...adds('a'), { type: 'flag', action: 'enable' }])],
  ['a part without an upload', restore(adds('a'), { mode: 'stage' })],
  ['invalid fields', restore([{ type: 'map', action: 'update', fields: utf8Encode('[') }])],
  ['a gather', restore([{ type: 'boundedCounter', action: 'gather', amount: 1 }])],
  ['more than its share', restore([{ type: 'boundedCounter', action: 'take', amount: 1 }])],
  ['too many siblings', restore(Array<ValueChange>(1_025).fill(siblings[0] as ValueChange))],
])('a restore with %s is refused', (_, operation) => {
  const { ask } = region();
  expect([ask(operation), ask(list)]).toMatchObject([{ kind: 'error' }, { entries: [] }]);
});
