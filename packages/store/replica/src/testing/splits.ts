import { hashText, utf8Encode } from '@skerry/base';
import type { Answer, Operation } from '@skerry/api';
import { set, World, type WorldOptions } from './world.ts';

/* Helpers for tests of partition splits. */

export const manyKeys: readonly string[] = Array.from({ length: 40 }, (_, i) => `k${i}`);

/** A key that stays in partition 0 at its first split, and a key that moves to the new partition. */
export const [stays, goes] = [0, 1].map((half) => manyKeys.find((key) => hashText(key) % 2 === half)) as [
  string,
  string,
];

/** A region with one partition, in which each of `manyKeys` has its own name as its value. */
export function filled(options: WorldOptions = {}): World {
  const world = new World(options);
  world.awaitLeader();
  for (const key of manyKeys) world.settle(world.call('n1', set(key, key), { client: 'filler' }));
  return world;
}

export function split(world: World, count: number, at = 'n1'): Answer {
  return world.settle(world.call(at, { kind: 'splitPartitions', count }, { client: 'operator' }), 30_000);
}

/** True if every running node has `count` partitions and has finished all splits. */
export function isSplit(world: World, count: number): boolean {
  return world.names.every((name) => {
    if (!world.isUp(name)) return true;
    const replicas = world.core(name).replicasForTests;
    return replicas.length === count && replicas.every((one) => one.slice.modulus === count && !one.split.hasWork);
  });
}

export function setOn(lease: string, key: string): Operation {
  return { kind: 'set', key, value: utf8Encode(lease), consistent: true, lease };
}

export const listAll: Operation = {
  kind: 'list',
  prefix: '',
  after: '',
  limit: 1_000,
  consistent: true,
  keysOnly: true,
};

export function keysIn(answer: Answer): readonly string[] {
  if (answer.kind !== 'list') throw new Error(`not a list: ${JSON.stringify(answer)}`);
  return answer.entries.map(({ key }) => key);
}
