import { hashText } from '@skerry/base';
import type { NodeCore } from '@skerry/replica';
import type { Machine } from '@skerry/testing/internal';
import type { World } from '../world.ts';

export type Replica = NodeCore['replicasForTests'][number];

/** One node's replica of one partition. */
export interface Hosted {
  /** The node and the partition, for messages. */
  readonly name: string;
  readonly replica: Replica;
}

/** The members of these regions, without spare and removed nodes. */
export function membersOf(worlds: readonly World[]): Machine[] {
  return worlds.flatMap(({ machines, members }) => [...machines.values()].filter(({ name }) => members.has(name)));
}

/** The replicas on the running members of these regions. */
export function replicasIn(worlds: readonly World[]): Hosted[] {
  return membersOf(worlds).flatMap(({ name, core }) =>
    (core?.replicasForTests ?? [])
      .filter(({ hasState }) => hasState)
      .map((replica) => ({ name: `partition ${replica.id} of ${name}`, replica })),
  );
}

/** The first `count` keys of the form `PREFIX` + number that belong to partition `id` of `modulus`. */
export function keysIn({ id, modulus }: { id: number; modulus: number }, prefix: string, count: number): string[] {
  const keys: string[] = [];
  for (let number = 1; keys.length < count; number++)
    if (hashText(prefix + number) % modulus === id) keys.push(prefix + number);
  return keys;
}
