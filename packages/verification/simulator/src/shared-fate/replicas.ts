import { hashText } from '@skerry/base';
import type { NodeCore } from '@skerry/replica';
import type { Machine } from '@skerry/testing/internal';
import { textOf } from '../clients/caller.ts';
import { membersOf } from '../fleet/region-state.ts';
import type { Plan } from '../plan.ts';
import type { World } from '../world.ts';

/** A running member, and its replica of some key's partition. */
export interface Holder {
  readonly machine: Machine;
  readonly replica: NodeCore['replicasForTests'][number];
}

/** The replicas of the key's partition, with the one that has applied the most first. */
export function holdersOf(world: World, key: string): Holder[] {
  return membersOf(world)
    .flatMap((machine) => {
      const replicas = machine.core?.replicasForTests ?? [];
      const replica = replicas.find(({ hasState, slice }) => hasState && hashText(key) % slice.modulus === slice.id);
      return replica === undefined ? [] : [{ machine, replica }];
    })
    .sort((a, b) => b.replica.state.applied - a.replica.state.applied);
}

/** The register's value in the replica's applied state. */
export function storedText({ replica }: Holder, key: string): string | null {
  const first = replica.state.read(key)?.value.parts[0];
  return first?.type === 'register' ? textOf(first.value) : null;
}

/** Finds a key that starts with `name`, and that belongs to this partition after all splits of the run. */
export function keyIn({ partitionCount, splits }: Plan, partition: number, name: string): string {
  const count = splits?.count ?? partitionCount;
  for (let number = 0; ; number++)
    if (hashText(`${name}-${number}`) % count === partition % count) return `${name}-${number}`;
}
