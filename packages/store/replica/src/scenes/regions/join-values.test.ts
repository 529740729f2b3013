import { utf8Decode, utf8Encode } from '@skerry/base';
import { expect, it } from 'vitest';
import type { Operation, ValueType } from '@skerry/api';
import { del, evict, hasRecord, healed, syncPair, connectOnly, started, update } from '../../testing/evictions.ts';
import type { RegionsWorld } from '../../testing/regions-world.ts';
import { get, set, valueOf } from '../../testing/world.ts';

const noLogs = { limits: { regionLogBytesMax: 1 } };
const count = (amount: number): Operation => update('k', { type: 'counter', action: 'add', amount });
const stock = (action: 'add' | 'take', amount: number): Operation =>
  update('k', { type: 'boundedCounter', action, amount });

function totals(world: RegionsWorld, type: ValueType): (string | null)[] {
  return world.regions.map((region) => {
    const answer = world.ask(region, { kind: 'read', key: 'k', type, consistent: true });
    const view = answer.kind === 'key' ? answer.view : null;
    return view?.type === 'counter' || view?.type === 'boundedCounter' ? view.total : null;
  });
}

function losers(world: RegionsWorld): unknown[] {
  return world.regions.flatMap((region): unknown[] => {
    const page = world.ask(region, { kind: 'conflicts', prefix: '', limit: 1_000 });
    return page.kind === 'conflicts' ? page.entries.map(({ loser }) => loser) : [page];
  });
}

function forget(world: RegionsWorld, region: string, key: string): void {
  world.ask(region, del(key));
  world.until(() => !hasRecord(world, region, key), 30_000, 'the delete is forgotten');
  world.run(1_000);
}

function evictUnheard(world: RegionsWorld): void {
  world.run(1_000);
  world.until(() => world.isConverged());
  connectOnly(world);
  evict(world, 'r1', 'r2');
}

it.each([
  ['no other', false],
  ['a later', true],
])(
  'I12: an addition to a deleted bounded counter is kept or recorded as a conflict, if %s tombstone was collected',
  (_, isOther) => {
    const world = started(2, noLogs);
    world.ask('r1', stock('add', 1));
    evictUnheard(world);
    forget(world, 'r1', 'k');
    expect(world.ask('r2', stock('add', 100))).toMatchObject({ outcome: 'applied' });
    world.run(1_000);
    if (isOther) forget(world, 'r1', 'by-r1');
    healed(world);
    // Less than 100 may remain, because r2 has transferred a part to r1's share, which was deleted.
    expect([totals(world, 'boundedCounter'), losers(world)]).not.toEqual([[null, null], []]);
  },
);

it('I11: a counter that survived one delete does not restore the increments that a second delete removed', () => {
  const world = started(2, noLogs);
  world.ask('r2', count(2));
  world.until(() => world.isConverged());
  connectOnly(world);
  world.ask('r1', del('k'));
  world.ask('r2', count(3));
  healed(world);
  expect(totals(world, 'counter')).toEqual(['3', '3']);
  evictUnheard(world);
  world.ask('r2', count(10));
  world.run(100);
  forget(world, 'r1', 'k');
  healed(world);
  // The total is null if the whole sum went to the conflict ledger.
  expect(['10', null]).toContain(totals(world, 'counter')[0]);
});

it('I11: an overwritten value does not reappear after an interrupted state exchange and a delete of its successor', () => {
  const world = started(3, noLogs);
  connectOnly(world, 'r1r2');
  world.ask('r1', set('k', 'x'));
  world.until(() => hasRecord(world, 'r2', 'k'));
  connectOnly(world);
  evict(world, 'r3', 'r1');
  world.ask('r2', set('k', 'y'));
  // These values do not fit into one response.
  for (let i = 0; i < 8; i++) world.ask('r2', set(`large${i}`, 'v'.repeat(200_000)));
  world.run(2_000);
  world.passes = (_from, to, message) => to !== 'r3' || message.kind !== 'values' || message.values[0]?.key === 'k';
  connectOnly(world, 'r2r3');
  world.until(() => hasRecord(world, 'r3', 'k'), 20_000, 'the first values');
  connectOnly(world);
  world.passes = () => true;
  expect([valueOf(world.ask('r3', get('k'))), hasRecord(world, 'r3', 'large7')]).toEqual(['y', false]);
  evict(world, 'r3', 'r2');
  forget(world, 'r3', 'k');
  syncPair(world, 'r1', 'r3');
  healed(world);
  expect(world.regions.map((region) => valueOf(world.ask(region, get('k'))))).toEqual([null, null, null]);
});

it('I11: a change to a deleted document is not merged into a new document with the same key', () => {
  const world = started(2, noLogs);
  const change = (text: string): Operation =>
    update('k', { type: 'document', action: 'change', bytes: utf8Encode(text), operations: 1 });
  world.ask('r1', change('old'));
  evictUnheard(world);
  world.ask('r2', change('on old'));
  world.run(100);
  forget(world, 'r1', 'k');
  world.ask('r1', change('new'));
  world.ask('r1', change('on new'));
  healed(world);
  const answer = world.ask('r1', { kind: 'read', key: 'k', type: 'document', consistent: true });
  const chunks = answer.kind === 'key' && answer.view?.type === 'document' ? answer.view.chunks : [];
  expect(chunks.map((chunk) => utf8Decode(chunk))).toEqual(['new', 'on new']);
});
