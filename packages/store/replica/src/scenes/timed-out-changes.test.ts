import { regionId } from '@skerry/base';
import { expect, it } from 'vitest';
import { finalize } from '../testing/upgrades.ts';
import { World } from '../testing/world.ts';

const timedOut = { kind: 'error', code: 'TIMEOUT' };

it('a change of a lock region that times out is indefinite, and takes effect later (I8)', () => {
  const world = new World();
  world.run(1_500);
  const leader = world.awaitLeader();
  const region = regionId(world.core(leader).status.regions()[0]?.region ?? '');
  for (const node of ['n1', 'n2', 'n3']) world.hangDisk(node, true);
  const call = world.call(leader, { kind: 'setLockRegion', prefix: 'locks/', region }, { timeoutMs: 50 });
  expect(world.settle(call)).toMatchObject(timedOut);

  for (const node of ['n1', 'n2', 'n3']) world.hangDisk(node, false);
  world.run(2_000);
  expect(world.settle(world.call('n1', { kind: 'lockRegions' }))).toMatchObject({ rules: [{ prefix: 'locks/' }] });
});

it('a finalization that times out is indefinite, and takes effect later (I8)', () => {
  const world = new World({ initialRelease: 8 });
  world.run(1_500);
  for (const node of ['n1', 'n2', 'n3']) world.hangDisk(node, true);
  expect(world.settle(world.call(world.awaitLeader(), finalize, { timeoutMs: 300 }))).toMatchObject(timedOut);

  for (const node of ['n1', 'n2', 'n3']) world.hangDisk(node, false);
  world.run(2_000);
  expect(world.core('n1').status.upgradeStatus().state).toBe('finalized');
});
