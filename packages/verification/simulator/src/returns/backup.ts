import { randomChance, randomInt, type ReplicaId, type SeededRandom } from '@skerry/base';
import { storedConflicts, storedPartitions, type StorageReader, type StorageRecord } from '@skerry/replica';
import type { Machine } from '@skerry/testing/internal';
import type { Journal } from '../clients/journal.ts';
import { checksRestarts, recordsOf } from '../faults/lost-disks.ts';
import { MemberFaults } from '../faults/member-faults.ts';
import { headerFacts, type HeaderFacts } from '../state-header.ts';
import type { System } from '../system.ts';
import type { World } from '../world.ts';

export interface BackupOptions {
  readonly world: World;
  readonly journal: Journal;
  readonly random: SeededRandom;
  /** Only the disk of this node is kept, so it returns as a stale sole survivor. Null: all disks are kept. */
  readonly survivor: Machine | null;
}

/** Returns true if every disk of the region has recorded the IDs of its logs. A region is backed up only after that. */
export function hasBegun({ machines, plan }: World): boolean {
  return [...machines.values()].every(({ storage }) => {
    const headers = headersOn(storage);
    return headers.length >= plan.partitionCount && headers.every(({ origin }) => origin !== 0);
  });
}

function headersOn(storage: StorageReader): (HeaderFacts & { readonly partition: number })[] {
  return storedPartitions(storage).map(({ keys, partition }) => ({
    ...headerFacts(storage.get(keys.header) as Uint8Array),
    partition,
  }));
}

/** A copy of one region's disks at one instant. */
export class Backup {
  readonly #system: System;
  readonly #options: BackupOptions;
  readonly #disks: ReadonlyMap<Machine, readonly StorageRecord[]>;
  /** The number of entries of each log that the backup contains, by partition and log. A split continues a log in both halves. */
  readonly #kept: Map<string, number> = new Map();
  readonly #checksRestarts: boolean;

  constructor(system: System, options: BackupOptions) {
    this.#system = system;
    this.#options = options;
    const { machines, trace, region } = options.world;
    trace.line(`backup of ${region}`);
    this.#checksRestarts = checksRestarts(options.world);
    const saved = options.survivor === null ? [...machines.values()] : [options.survivor];
    this.#disks = new Map(Array.from(machines.values(), (one) => [one, saved.includes(one) ? recordsOf(one) : []]));
    for (const { storage } of saved) {
      for (const { partition, positions } of headersOn(storage))
        for (const { origin, applied } of positions)
          this.#kept.set(`${partition}/${origin}`, Math.max(applied, this.#keptOf(partition, origin)));
    }
  }

  /** Restarts all nodes from the backup's disks, with or without `--restored`. Clients resume immediately. */
  restore(): void {
    const { world, journal, random, survivor } = this.#options;
    const { queue, sometimes, evicted } = this.#system;
    world.trace.line(`${world.region} is put back`);
    evicted.add(world.region);
    const ledger = [...world.machines.values()].flatMap((machine) => {
      const view = machine.core?.replicasForTests[0]?.nodeContext.store ?? machine.storage;
      return storedPartitions(machine.storage).flatMap((one) => [...storedConflicts(view, one, '')]);
    });
    world.putBack(this.#disks, { position: journal.position, ledger });
    const isTold =
      world.plan.returns?.restore?.mayBeUntold !== true || !this.#checksRestarts || randomChance(random, 0.3);
    world.ownWrites?.putBack(({ partition, origin, key }) =>
      Math.max(this.#keptOf(partition, origin), this.#heldByOthers(partition, origin, key)),
    );
    for (const entry of journal.entries) entry.forsaken ||= entry.region === world.index && entry.receipt === null;
    this.#forsakeUpdates();
    if (survivor !== null) {
      if (
        world.ownWrites?.all.some(
          ({ isSure, partition, origin, number }) => isSure && number > this.#keptOf(partition, origin),
        )
      )
        sometimes.saw('sole survivor behind another region');
      return new MemberFaults(world, random).recoverFrom(survivor);
    }
    sometimes.saw(isTold ? 'region restored with --restored' : 'region restored without --restored');
    for (const machine of world.machines.values()) machine.isRestored = isTold;
    for (const machine of world.machines.values())
      queue.after(randomInt(random, 1, 500), () => {
        if (!machine.isUp) world.start(machine);
      });
    if (!isTold) world.untoldRestores++;
  }

  /**
   * Marks the region's updates as possibly lost. The merge model still requires the updates that the backup or another
   * region has, but it does not check counters. For each such increment, one acknowledged update of the same amount
   * therefore stays required.
   */
  #forsakeUpdates(): void {
    const { world, journal } = this.#options;
    const kept = (world.ownWrites?.all ?? []).flatMap(({ key, op: { body }, isSure }) =>
      isSure && body.type === 'counter' && body.action === 'add' ? [`${key} ${body.amount}`] : [],
    );
    for (const update of journal.updates) {
      const { region, key, action, outcome, consistent, receipt } = update;
      if (region !== world.index || update.forsaken) continue;
      const isSettled = outcome === 'applied' && (consistent || receipt !== null);
      const at = isSettled && action.type === 'counter' ? kept.indexOf(`${key} ${action.amount}`) : -1;
      if (at < 0) update.forsaken = true;
      else kept.splice(at, 1);
    }
  }

  #keptOf(partition: number, origin: number): number {
    return this.#kept.get(`${partition}/${origin}`) ?? 0;
  }

  /**
   * Returns how many entries of a log other regions have applied. Those entries survive the restore. Each half of a split
   * partition applies a log by itself, so a write of `key` survives only in the half that owns it.
   */
  #heldByOthers(partition: number, origin: ReplicaId, key?: string): number {
    const machines = this.#system.machines.filter((machine) => !this.#disks.has(machine));
    const states = machines.flatMap(({ core }) => core?.replicasForTests[partition]?.state ?? []);
    const owners = states.filter((state) => key === undefined || state.owns(key));
    return Math.max(0, ...owners.map(({ regions }) => regions.applied(origin)));
  }
}
