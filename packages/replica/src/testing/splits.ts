import { hashText, utf8Encode } from '@skerry/base';
import type { Answer, Operation } from '@skerry/api';
import { set, World, type WorldOptions } from './world.ts';

/* What tests of splits have in common. */

export const manyKeys: readonly string[] = Array.from({ length: 40 }, (_, i) => `k${i}`);

/** A key that stays in partition 0 when that splits for the first time, and one that goes. */
export const [stays, goes] = [0, 1].map((half) => manyKeys.find((key) => hashText(key) % 2 === half)) as [
  string,
  string,
];

/** A region of one partition, whose keys hold their own names. */
export function filled(options: WorldOptions = {}): World {
  const world = new World(options);
  world.awaitLeader();
  for (const key of manyKeys) world.settle(world.call('n1', set(key, key), { client: 'filler' }));
  return world;
}

export function split(world: World, count: number, at = 'n1'): Answer {
  return world.settle(world.call(at, { kind: 'splitPartitions', count }, { client: 'operator' }), 30_000);
}

/** Each node that is up has come to the end of all splits. */
export function isSplit(world: World, count: number): boolean {
  return world.names.every((name) => {
    if (!world.isUp(name)) return true;
    const partitions = world.replica(name).partitionsForTests;
    return (
      partitions.length === count && partitions.every((one) => one.slice.modulus === count && !one.division.isAtWork)
    );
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
