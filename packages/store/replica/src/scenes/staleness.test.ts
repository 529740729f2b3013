import type { Operation } from '@skerry/api';
import { expect, it } from 'vitest';
import { get, World } from '../testing/world.ts';

const list: Operation = { kind: 'list', prefix: '', after: '', limit: 10, consistent: false, keysOnly: false };

function stalenessAt(world: World, node: string, operation: Operation = get('k', false)): number | undefined {
  const answer = world.settle(world.call(node, operation));
  return answer.kind === 'key' || answer.kind === 'list' ? answer.stalenessMs : expect.unreachable();
}

it.each(['leader', 'follower'])('a local read at a %s reports for how long the node has been partitioned', (role) => {
  const world = new World({ partitionCount: 2 });
  const [leader] = [world.awaitLeader(0), world.awaitLeader(1)];
  const node = world.names.find((name) => (name === leader) === (role === 'leader'))!;
  world.run(500);
  for (const read of [get('k', false), list]) expect(stalenessAt(world, node, read)).toBeLessThan(100);
  expect(stalenessAt(world, node, get('k'))).toBeUndefined();
  world.isolate(node);
  world.run(3_000);
  for (const read of [get('k', false), list]) {
    expect(stalenessAt(world, node, read)).toBeGreaterThanOrEqual(2_990);
    expect(stalenessAt(world, node, read)).toBeLessThan(3_150);
  }
  world.heal();
  world.until(() => stalenessAt(world, node)! < 100);
});

it('staleness is unknown at a node that has heard no leader since it started, and zero at a sole voter', () => {
  const world = new World();
  world.awaitLeader();
  for (const name of world.names) world.crash(name);
  world.start('n1');
  world.run(500);
  expect([stalenessAt(world, 'n1'), stalenessAt(world, 'n1', list)]).toEqual([undefined, undefined]);
  const alone = new World({ nodeCount: 1 });
  alone.awaitLeader();
  expect(stalenessAt(alone, 'n1')).toBe(0);
});
