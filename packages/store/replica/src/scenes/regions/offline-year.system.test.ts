import type { Operation } from '@skerry/api';
import { regionId, utf8Encode } from '@skerry/base';
import { expect, it } from 'vitest';
import { viewOf } from '../../state/values/view.ts';
import { connectOnly, del, header, update } from '../../testing/evictions.ts';
import { finalizedRegions, settle, write, writersOf } from '../../testing/older-disks.ts';
import { add, alone, element, supply, take } from '../../testing/typed-steps.ts';
import { set } from '../../testing/world.ts';

it('a site that restarts offline takes writes of every type on each day of a year, and keeps its lease, its share, its life and its vote', () => {
  const world = finalizedRegions({ nodes: [1, 1] });
  const r1 = world.world('r1');
  const dayMs = 86_400_000;
  write(world, 'r1', alone(supply('stock', 2_000)), { kind: 'leaseGrant', lease: 'l', ttlMs: 60_000, key: 'lock' });
  write(world, 'r1', { ...set('lock', 'held'), lease: 'l' } as Operation);
  settle(world);
  const { origin, voters } = header(world, 'r1');
  const before = writersOf(world, 'r1');
  connectOnly(world);
  world.stopRegion('r2');
  for (let day = 1; day <= 365; day++) {
    world.stopRegion('r1');
    for (const region of world.regions) world.world(region).setClock('n1', day * dayMs);
    world.startRegion('r1');
    // After a day of downtime, the new leader listens for the clocks of other regions for three seconds.
    world.until(() => r1.leader(0) !== null);
    world.run(20);
    r1.skip(3_000);
    write(
      world,
      'r1',
      alone(add('count', 1)),
      set('daily', '1'),
      alone(element('set', 'add', 'daily')),
      update('map', { type: 'map', action: 'update', fields: utf8Encode('{"daily":1}') }),
      alone(take('stock', 2)),
      alone(supply('stock', 1)),
    );
    write(world, 'r1', update('flag', { type: 'flag', action: day % 2 === 1 ? 'enable' : 'disable' }));
    write(
      world,
      'r1',
      update('doc', { type: 'document', action: 'change', bytes: utf8Encode(`change ${day}`), operations: 1 }),
    );
    write(
      world,
      'r1',
      del('multi'),
      update('multi', { type: 'multiRegister', value: utf8Encode(String(day)), context: null }),
      { kind: 'leaseKeepAlive', lease: 'l', key: 'lock' },
    );
  }
  expect(writersOf(world, 'r1')).toBeLessThanOrEqual(before + 365 + 1);
  world.startRegion('r2');
  world.heal();
  world.until(() => header(world, 'r1').restarts?.unconfirmed.length === 0, 20_000, 'the confirmation');
  settle(world);
  const shown = (key: string): unknown =>
    viewOf(world.world('r2').core('n1').replicasForTests[0]!.state.read(key)!.value);
  expect(['count', 'stock', 'flag', 'multi', 'set', 'map', 'doc'].map(shown)).toMatchObject([
    { total: '365' },
    { total: '1635' },
    { enabled: true },
    { values: [utf8Encode('365')] },
    { elements: [utf8Encode('daily')] },
    { fields: utf8Encode('{"daily":1}') },
    { operations: 365 },
  ]);
  expect(header(world, 'r1')).toMatchObject({ origin, voters });
  world.until(() => header(world, 'r2').regions.get(regionId('r1'))?.report !== null);
  expect(header(world, 'r2').regions.get(regionId('r1'))?.report?.origin).toBe(origin);
  write(world, 'r1', { kind: 'leaseKeepAlive', lease: 'l', key: 'lock' });
  expect(r1.core('n1').replicasForTests[0]?.state.read('lock')?.lease).toBe('l');
  expect(world.ask('r1', set('vote', '1'), { regions: 'majority', timeoutMs: 500 })).toMatchObject({
    valid: true,
    replicatedTo: ['r1', 'r2'],
  });
}, 300_000);
