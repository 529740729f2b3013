import type { SeededRandom } from '@skerry/base';
import type { Client } from '@skerry/client';
import { Fleet } from '../fleet/fleet.ts';
import { commit, type Changes, type Values } from '../fleet/values.ts';
import { until } from '../framework/time.ts';
import type { System } from '../system.ts';
import type { World } from '../world.ts';
import { candidateMark } from './checker.ts';
import { describeWrite, Ledger, type Write } from './ledger.ts';
import type { InstancesPlan } from './plan.ts';

export const prefix = 'conf/';

/** The state that the writers, instances and faults of one run share. */
export class Stage {
  readonly system: System;
  readonly plan: InstancesPlan;
  readonly fleet: Fleet;
  readonly ledger: Ledger = new Ledger();
  /** The values of the rollouts whose promotion was sent. */
  readonly promoted: Set<string> = new Set();
  /** The regions that have not been permanently lost. */
  living: readonly World[];
  readonly #random: SeededRandom;
  #clients = new Map<World, Promise<Client>>();

  constructor(system: System, plan: InstancesPlan, random: SeededRandom) {
    this.system = system;
    this.plan = plan;
    this.fleet = new Fleet(system);
    this.living = system.worlds;
    this.#random = random;
  }

  /** Reports a violation of I24. */
  violate(kind: string, message: string): void {
    this.fleet.violate('I24', `${kind}: ${message}`);
  }

  /** True if one of the values comes from a rollout whose promotion was not sent. */
  isCandidate(values: Values): boolean {
    return [...values.values()].some((value) => value.startsWith(candidateMark) && !this.promoted.has(value));
  }

  sleep(ms: number): Promise<void> {
    return this.fleet.sleep(ms);
  }

  /** Waits until `isDone` or for `msMax`. Returns whether it is done. */
  until(isDone: () => boolean, msMax: number = Infinity): Promise<boolean> {
    return until(this.system, isDone, msMax);
  }

  /** The client that writers and operators use in a region. It never fails over. */
  clientIn(world: World): Promise<Client> {
    const client =
      this.#clients.get(world) ??
      this.fleet.connect(world, this.#random.fork(), { failover: false }).then(({ db }) => db);
    this.#clients.set(world, client);
    return client;
  }

  /** Closes the clients from {@link clientIn}, whose sessions would otherwise wait for lost writes. */
  async closeClients(): Promise<void> {
    const clients = [...this.#clients.values()];
    this.#clients = new Map();
    for (const client of clients) await (await client).close({ force: true });
  }

  /** Enters a write in the ledger and the trace. Call it just before the write is sent. */
  record({ region }: World, changes: Changes): Write {
    const write = this.ledger.add(region, changes);
    this.system.trace.line(`writer sends ${describeWrite(write)}`);
    return write;
  }

  /**
   * Stores the changes atomically. Returns false if the outcome is unknown, in which case later writes of these keys
   * would have no known order.
   */
  async store(world: World, changes: Changes): Promise<boolean> {
    const db = await this.clientIn(world);
    const write = this.record(world, changes);
    const outcome = await commit(db, prefix, changes);
    this.system.trace.line(`writer learns that write ${write.number} is ${outcome}`);
    write.isAcknowledged = outcome === 'applied';
    if (outcome === 'notApplied') this.ledger.withdraw(write);
    return outcome !== 'undecided';
  }
}
