import { expect, it } from 'vitest';
import { get, set, valueOf, World } from '../testing/world.ts';

/**
 * All disks of a region are lost. Its nodes wait to join, find no node with data, and are then instructed to bootstrap
 * a new region.
 */
it('nodes that were first started to join a region can bootstrap a new region after a restart', () => {
  const world = new World();
  const names = ['n1', 'n2', 'n3'];
  for (const name of names) {
    world.crash(name);
    world.wipe(name);
    world.start(name, { join: true });
  }
  world.run(1_000);
  for (const name of names) {
    world.linkEvent(name, (core, now) => core.saveApplied(now));
    world.run(100);
    world.crash(name);
  }
  for (const name of names) world.start(name);
  const leader = world.awaitLeader();
  world.settle(world.call(leader, set('k', 'v')));
  expect(valueOf(world.settle(world.call(leader, get('k'))))).toBe('v');
});
