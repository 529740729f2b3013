import { hashText, randomInt, randomPick, utf8Encode, type SeededRandom } from '@skerry/base';
import type { Counts, Load } from '../clients/caller.ts';
import { Client, newClientId } from '../clients/client.ts';
import type { Journal } from '../clients/journal.ts';
import { findTwins } from '../clients/twins.ts';
import { WriteCall } from '../clients/write-call.ts';
import { Fleet } from '../fleet/fleet.ts';
import type { Cycle } from './plan.ts';
import type { UsersPlan } from '../users/plan.ts';
import type { System } from '../system.ts';
import { Users } from '../users/users.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';
import { LeaseProbes, probePrefix } from './leases.ts';
import { keysIn } from './replicas.ts';
import { configPrefix, Resident } from './residents.ts';
import { idempotencyKeepMs } from './retention.ts';
import { AgeViolation, type Timeline } from './timeline.ts';

/**
 * The clients of an aging run. Real clients live for the whole run. Simulated clients make the calls that the real ones
 * do not. They are recreated in each burst, and so leave idle sessions behind.
 */
export class Workload {
  readonly users: Users;
  readonly residents: readonly Resident[];
  readonly probes: LeaseProbes;
  readonly #system: System;
  readonly #journal: Journal;
  readonly #random: SeededRandom;
  readonly #fleet: Fleet;
  readonly #counts: Counts = { open: 0, nextValue: 1, stopped: true };
  readonly #violations: RunViolation[] = [];
  /** The names of the tasks that have not finished. */
  readonly #openTasks: Set<string> = new Set();
  #burstCount = 0;

  constructor(system: System, parts: { journal: Journal; timeline: Timeline; random: SeededRandom }) {
    const { journal, timeline, random } = parts;
    this.#system = system;
    this.#journal = journal;
    this.#random = random;
    this.users = new Users(system, { plan: system.plan.users as UsersPlan, journal, counts: this.#counts });
    this.#fleet = new Fleet(system);
    this.residents = system.worlds.map((world) => new Resident(this.#fleet, world, timeline));
    this.probes = new LeaseProbes(system, timeline);
  }

  get violations(): RunViolation[] {
    return [...this.#violations, ...this.users.violations, ...this.#fleet.violations];
  }

  /** The long-lived objects of the product on the clients' side. */
  get objects(): object[] {
    const { connected } = this.users;
    return [...connected.map(({ db }) => db), ...this.residents.flatMap(({ objects }) => objects)];
  }

  /** Describes the calls that have not returned, or returns null. */
  findOpenCalls(): string | null {
    if (this.#openTasks.size > 0) return `these calls have not returned: ${[...this.#openTasks].join(', ')}`;
    return this.#counts.open > 0 ? `${this.#counts.open} calls have not returned` : null;
  }

  connect(): void {
    this.users.start();
    for (const resident of this.residents) {
      const starting = resident.start(this.#random.fork());
      this.#spawn(`the start in ${resident.world.region}`, starting);
      starting.then(() => resident.watch()).catch((error: unknown) => this.#onError('a watch', error));
    }
  }

  startBurst(cycle: Cycle): void {
    const { plan, worlds } = this.#system;
    const burst = ++this.#burstCount;
    this.#counts.stopped = false;
    const loads = worlds.map((world) => this.#loadOf(world, cycle));
    for (const [region, load] of loads.entries()) {
      for (let number = 1; number <= load.world.plan.clientCount; number++)
        new Client(`b${burst}-r${region + 1}-c${number}`, { loads, region }, this.#random.fork());
      this.#writeIdempotently(load, cycle);
    }
    const { tasks } = plan.users as UsersPlan;
    if (cycle.partition === null)
      this.users.resume(tasks.filter((task) => cycle.hasLeases || (task !== 'lock' && task !== 'election')));
    for (const resident of this.residents) this.#startResident(resident, cycle);
    if (cycle.hasLeases) this.#startRareLeases(randomPick(this.#random, this.residents), cycle);
  }

  stopBurst(): void {
    this.#counts.stopped = true;
  }

  /** Deletes the keys that the users never write again, so that the live data stays the same from burst to burst. */
  deleteUniqueKeys(): void {
    const [{ db }] = this.residents as [Resident];
    for (const prefix of ['order-', 'burst-']) this.#spawn('the deletion of a prefix', db.deletePrefix(prefix));
  }

  #startResident(resident: Resident, cycle: Cycle): void {
    const { world, db } = resident;
    resident.setInstanceSuspended(!cycle.hasLeases || cycle.partition !== null);
    for (const key of this.#keys(cycle, configPrefix, 1))
      this.#spawn(`a write in ${world.region}`, db.set(key, `v${this.#counts.nextValue++}`));
    if (!cycle.hasLeases) return;
    const [lockKey = ''] = this.#keys(cycle, `skerry/lock/${world.region}-`, 1);
    this.#spawn(`a lock in ${world.region}`, resident.acquire(lockKey.slice('skerry/lock/'.length)));
    this.#probe(resident, cycle, { name: 'short', count: 1, ttlMs: randomInt(this.#random, 300, 1_000) });
  }

  #startRareLeases(resident: Resident, cycle: Cycle): void {
    const { largeLease, longTtlMs } = cycle;
    if (longTtlMs !== null) this.#probe(resident, cycle, { name: 'long', count: 1, ttlMs: longTtlMs });
    if (largeLease === null) return;
    const isRevoked = largeLease === 'revoked';
    const count = randomInt(this.#random, 200, 220);
    this.#probe(resident, cycle, { name: 'large', count, ttlMs: isRevoked ? 600_000 : 1_000, isRevoked });
  }

  #probe(
    { db, world }: Resident,
    cycle: Cycle,
    lease: { name: string; count: number; ttlMs: number; isRevoked?: boolean },
  ): void {
    const { name, count, ttlMs, isRevoked = false } = lease;
    const partition = cycle.partition ?? randomInt(this.#random, 0, this.#finalPartitionCount - 1);
    const keys = this.#keys({ partition }, `${probePrefix}${this.#burstCount}-${world.region}-${name}-`, count);
    this.#spawn(`a ${name} lease in ${world.region}`, this.probes.add(db, { home: world, keys, ttlMs, isRevoked }));
  }

  #loadOf(world: World, cycle: Cycle): Load {
    const { plan } = world;
    const isFull = cycle.partition === null;
    const operations = plan.operations.filter((kind) => kind !== 'lease' || (isFull && cycle.hasLeases));
    const machine = randomPick(this.#random, [...world.machines.values()]);
    const clusterMs = machine.core?.clusterNowMs(machine.now) ?? 0;
    return {
      world,
      journal: this.#journal,
      counts: this.#counts,
      // Avoid `k1` and `k2`, which the real clients use. The session checkers need the node of each call, and real
      // clients do not reveal it.
      keys: this.#keys(cycle, 'kk', plan.keyCount),
      twins: isFull ? findTwins(this.#system.plan) : null,
      mix: isFull ? { ...plan, operations } : { operations, types: [] },
      sessionStartMs: () => clusterMs,
      onAnomaly: (invariant, message) => this.#violations.push({ invariant, message }),
    };
  }

  /** Only the HTTP API sets idempotency keys, so this write goes to the node directly. */
  #writeIdempotently(load: Load, cycle: Cycle): void {
    const { world, onAnomaly } = load;
    const random = this.#random;
    const [key = ''] = this.#keys(cycle, 'idempotent-', 1);
    const name = `burst-${this.#burstCount}`;
    const idempotency = { name, fingerprint: name, keepMs: idempotencyKeepMs, mode: 'write' } as const;
    this.#counts.open++;
    new WriteCall(
      {
        world,
        random,
        operation: { kind: 'set', key, value: utf8Encode(`v${this.#counts.nextValue++}`), consistent: true },
        id: { client: newClientId(load, random), sequence: 1, idempotency },
        answeredBelow: () => 1,
        timeoutMs: null,
        pickNode: ({ members }) => randomPick(random, [...members]),
        onAnomaly: (message) => onAnomaly('I7', message),
        onEnd: () => this.#counts.open--,
      },
      hashText(key) % world.plan.partitionCount,
    );
  }

  get #finalPartitionCount(): number {
    const { splits, partitionCount } = this.#system.plan;
    return splits?.count ?? partitionCount;
  }

  #keys({ partition }: Pick<Cycle, 'partition'>, prefix: string, count: number): string[] {
    const slice = partition === null ? { id: 0, modulus: 1 } : { id: partition, modulus: this.#finalPartitionCount };
    return keysIn(slice, prefix, count);
  }

  /** Runs a task that must succeed. */
  #spawn(name: string, task: Promise<unknown>): void {
    this.#openTasks.add(name);
    void task.catch((error: unknown) => this.#onError(name, error)).then(() => this.#openTasks.delete(name));
    this.#system.owePromises();
  }

  #onError(name: string, error: unknown): void {
    const invariant = error instanceof AgeViolation ? error.invariant : 'I26';
    this.#violations.push({ invariant, message: `${name} failed: ${String(error)}` });
  }
}
