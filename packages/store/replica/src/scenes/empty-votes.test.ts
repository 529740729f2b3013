import { expect, it } from 'vitest';
import { World } from '../testing/world.ts';

/**
 * n1 has the data and is down. n2 lost its disk and waits for a snapshot. n3 also lost its disk, but does not know
 * that.
 */
it('a node that waits for its first state grants no vote, so that two nodes with empty disks elect no leader', () => {
  const world = new World();
  world.awaitLeader();
  world.run(500);
  for (const name of ['n1', 'n2', 'n3']) world.crash(name);
  for (const name of ['n2', 'n3']) world.wipe(name);
  world.start('n2', { join: true });
  world.start('n3');
  world.run(5_000);
  const leaders = ['n2', 'n3'].map((name) => world.core(name).status.node().partitions[0]?.leader);
  expect(leaders).toEqual([null, null]);
});
