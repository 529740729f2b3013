import type { StorageRecord } from '@skerry/replica';
import type { Machine } from '@skerry/testing/internal';
import type { World } from '../world.ts';

/** The records on each disk of a region. */
export type Disks = ReadonlyMap<Machine, readonly StorageRecord[]>;

export function recordsOf({ storage }: Machine): StorageRecord[] {
  return Array.from(storage.scan({ from: '', to: '\uffff' }), ({ key, value }) => ({ key, value: value.slice() }));
}

export function backupOf({ machines }: World): Disks {
  return new Map(Array.from(machines.values(), (machine) => [machine, recordsOf(machine)]));
}

/** Stops all nodes of the region. They will start from `backup` with `--restored`, or as a new, empty region if that is null. */
export function loseDisks(world: World, backup: Disks | null): void {
  const machines = [...world.machines.values()];
  world.putBack(backup ?? new Map(machines.map((machine) => [machine, []])), { position: 0, ledger: [] });
  for (const machine of machines) {
    if (backup === null) {
      world.wipe(machine);
      machine.bootstrap = [...world.members];
    }
    machine.isRestored = backup !== null;
  }
}

/** True if a backup that is taken now is safe without `--restored`. That needs the cluster version 0.9, and a region that knows another. */
export function checksRestarts({ machines, members }: World): boolean {
  const replicas = [...members].flatMap((name) => machines.get(name)?.core?.replicasForTests ?? []);
  return (
    replicas.length > 0 &&
    replicas.every(({ state: { header } }) => header.clusterVersion.release >= 9 && header.regions.size > 0)
  );
}
