import { expect, it } from 'vitest';
import { RegionsWorld } from '../testing/regions-world.ts';
import { get, set, valueOf, World } from '../testing/world.ts';

/** Found by the simulator, seed 19. */
it('I7: a quorum-less write is not acknowledged before it is durable, so a crash cannot give its dot to another write', () => {
  const world = new World();
  const leader = world.awaitLeader();
  const node = world.names.find((name) => name !== leader) as string;
  world.hangDisk(node, true);
  const lost = world.call(node, set('k', 'lost', false), { client: 'a' });
  world.run(300);
  expect(lost.answer).toBeUndefined();
  world.crash(node);
  world.hangDisk(node, false);
  world.start(node);
  const answer = world.settle(world.call(node, set('k', 'kept', false), { client: 'b' }));
  const receipt = answer.kind === 'key' ? (answer.receipt ?? '') : '';
  expect(world.settle(world.call(node, { kind: 'receipt', receipt, wait: true }))).toMatchObject({ state: 'promoted' });
  for (const name of world.names) expect(valueOf(world.settle(world.call(name, get('k'))))).toBe('kept');
});

it('I7: a node that was restored without --restored skips the dots that another region has seen since the backup', () => {
  const world = new RegionsWorld({ nodes: [1, 1] });
  const write = (key: string): void => {
    world.ask('r1', set(key, 'v', false));
    world.until(() => valueOf(world.ask('r2', get(key))) === 'v', 10_000, `${key} arrives in r2`);
  };
  world.awaitLeaders();
  write('before');
  const backup = world.world('r1').backup('n1');
  write('forgotten');
  world.stopRegion('r1');
  world.world('r1').restore('n1', backup);
  world.startRegion('r1');
  world.until(() => world.isConverged(), 30_000, 'convergence');
  write('after');
  expect(valueOf(world.ask('r1', get('after')))).toBe('v');
});
