import { randomInt, randomPick, randomShuffle, utf8Encode } from '@skerry/base';
import type { WriteOperation } from '@skerry/replica';
import { plantBug, type Machine, type PlantedBug } from '@skerry/testing/internal';
import type { Run, Workload } from '../framework/option.ts';
import { until } from '../framework/time.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';
import { HaltChecks, isMajorityHalted, poison, type HaltKeys } from './halt-checks.ts';
import { Incident, setOf } from './incident.ts';
import type { HaltsPlan } from './plan.ts';
import { holdersOf, keyIn, storedText } from './replicas.ts';

const lease = 'halt-lease';
const leaseTtlMs = 7_000;
/** How long the write may take to reach the nodes that have the bug, and these to tell their peers. */
const spreadMsMax = 8_000;
const settleMs = 500;

/** The `--halts` option. Applying one write throws on some nodes, until they restart with a corrected build (I35). */
export class Halts implements Workload {
  readonly #incident: Incident;
  readonly #plan: HaltsPlan;
  readonly #keys: HaltKeys;
  readonly #checks: HaltChecks;
  readonly #writer: World;
  readonly #victim: World;
  /** True once some replica has tried to apply the write, which is therefore committed. */
  #hasStruck = false;

  constructor(run: Run, plan: HaltsPlan) {
    const incident = (this.#incident = new Incident(run, 'I35'));
    const partition = randomInt(run.random, 0, 23);
    const keyOf = (name: string, offset = 0): string => keyIn(run.system.plan, partition + offset, `halt/${name}`);
    this.#plan = plan;
    this.#keys = {
      bad: keyOf('bad'),
      companion: keyOf('companion', plan.write === 'spanningTxn' ? 1 : 0),
      beside: keyOf('beside'),
      elsewhere: keyOf('elsewhere', 1),
    };
    this.#writer = incident.world(plan.writer);
    this.#victim = plan.scope === 'all' ? this.#writer : incident.world(plan.victim);
    this.#checks = new HaltChecks(incident, { keys: this.#keys, writer: this.#writer, write: plan.write });
  }

  get violations(): RunViolation[] {
    return this.#incident.violations;
  }

  get callCount(): number {
    return this.#incident.callCount;
  }

  play(): Promise<void> {
    return this.#incident.play(() => this.#endure());
  }

  /** No entry is skipped: a committed write reaches every replica, unless a region has lost its disks. */
  verify(): void {
    const { worlds, plan, sometimes } = this.#incident.system;
    const mayLoseWrites = plan.faults.has('disksLost') || worlds.some((one) => one.isGone || one.firstLife !== null);
    if (!this.#hasStruck || mayLoseWrites) return;
    const { bad, companion } = this.#keys;
    for (const key of this.#isTransaction ? [bad, companion] : [bad])
      for (const holder of worlds.flatMap((world) => holdersOf(world, key)))
        if (storedText(holder, key) !== poison)
          this.#incident.fail(`${holder.machine.label} has skipped the write of ${key}, which once threw`);
    sometimes.saw('halting write applied everywhere');
  }

  get #isTransaction(): boolean {
    return this.#plan.write === 'txn' || this.#plan.write === 'spanningTxn';
  }

  async #endure(): Promise<void> {
    const [incident, { bad }] = [this.#incident, this.#keys];
    const { system } = incident;
    if (this.#plan.roughMs === 0) incident.suspendFaults();
    if (!(await incident.prepare(this.#writer, setOf(bad, 'harmless')))) return;
    const grantedMs = system.queue.nowMs;
    if (!(await incident.prepare(this.#victim, { kind: 'leaseGrant', lease, ttlMs: leaseTtlMs, key: bad }))) return;
    const machines = this.#chooseMachines();
    const bug = this.#plant(machines);
    void incident.writeWithin(this.#writer, this.#poisonedWrite(), this.#plan.roughMs + spreadMsMax);
    await this.#checks.watchFor(this.#plan.roughMs);

    incident.suspendFaults();
    const hasArrived = (): boolean => {
      const holders = holdersOf(this.#victim, bad);
      return (
        holders.some(({ replica }) => replica.outOfService !== null) ||
        holders.every((one) => storedText(one, bad) === poison)
      );
    };
    await until(system, hasArrived, spreadMsMax);
    await this.#checks.watchFor(settleMs);
    const haltedMs = await this.#checkHalt();

    if (this.#plan.correctsUnderFaults) incident.resumeFaults();
    await this.#correct(bug, machines);
    if (await incident.prepare(this.#victim, setOf(this.#keys.beside, 'resumed')))
      this.#checkLease(grantedMs + haltedMs);
    await incident.prepare(this.#victim, { kind: 'delete', key: this.#keys.beside, consistent: true });
  }

  /** Returns the time for which the victim's majority was certainly halted. It exceeds the lease's TTL, or is 0. */
  async #checkHalt(): Promise<number> {
    const [incident, victim] = [this.#incident, this.#victim];
    const { queue, worlds } = incident.system;
    const fromMs = queue.nowMs;
    const isStopped = (): boolean => incident.isSteady(victim) && isMajorityHalted(victim, this.#keys.bad);
    const wasStopped = isStopped();
    await Promise.all([
      ...worlds.map((world) => this.#checks.checkService(world)),
      wasStopped && this.#checks.checkFailover(victim, leaseTtlMs),
      wasStopped && this.#checks.watchFor(leaseTtlMs),
    ]);
    return wasStopped && isStopped() ? queue.nowMs - fromMs : 0;
  }

  /** `grantedMs` is the earliest time of the grant, moved forward by the duration of the halt. */
  #checkLease(grantedMs: number): void {
    const [incident, victim] = [this.#incident, this.#victim];
    const { queue, evicted, sometimes } = incident.system;
    const state = holdersOf(victim, this.#keys.bad)[0]?.replica.state;
    const hasKeptState = victim.firstLife === null && !victim.plan.faults.has('disksLost') && evicted.size === 0;
    if (state === undefined || !hasKeptState || queue.nowMs - grantedMs >= leaseTtlMs) return;
    if ((state.leases.findLive(lease)?.expiresMs ?? 0) <= state.header.clusterMs)
      incident.fail(`a lease of ${leaseTtlMs} ms has expired after ${queue.nowMs - grantedMs} ms outside the halt`);
    else if (this.#checks.hasHaltedMajority) sometimes.saw('lease outlived a halt');
  }

  #chooseMachines(): Machine[] {
    const { system, random } = this.#incident;
    const holders = randomShuffle(random, holdersOf(this.#victim, this.#keys.bad));
    const withRole = (isLeader: boolean): Machine[] =>
      holders.filter(({ replica }) => replica.isLeader === isLeader).map(({ machine }) => machine);
    switch (this.#plan.scope) {
      case 'follower':
        return [...withRole(false), ...withRole(true)].slice(0, 1);
      case 'leader':
        return [...withRole(true), ...withRole(false)].slice(0, 1);
      case 'majority':
        return holders.slice(0, Math.floor(holders.length / 2) + 1).map(({ machine }) => machine);
      case 'region':
        return [...this.#victim.machines.values()];
      case 'all':
      case 'remote':
        return system.machines;
    }
  }

  #plant(machines: readonly Machine[]): PlantedBug {
    const { worlds, shared, trace } = this.#incident.system;
    const on = machines.map(({ name }) => name);
    trace.line(`fault: ${this.#keys.bad} throws on ${on.join(' ')}`);
    return plantBug(
      { regions: worlds },
      {
        kind: 'throw',
        on,
        key: this.#keys.bad,
        value: poison,
        isRemoteOnly: this.#plan.scope === 'remote',
        message: `cannot apply ${poison}`,
        onStrike: (strike) => {
          trace.line(`${strike.machine.label} throws at ${strike.partition}/${strike.index}`);
          this.#hasStruck = true;
          shared.alarms.recordStrike(strike);
        },
      },
    );
  }

  #poisonedWrite(): WriteOperation & { key?: string } {
    const { bad, companion } = this.#keys;
    if (!this.#isTransaction) return setOf(bad, poison, this.#plan.write === 'set');
    const then = [companion, bad].map((key) => ({ kind: 'set', key, value: utf8Encode(poison) }) as const);
    return { kind: 'txn', compares: [], then, otherwise: [] };
  }

  /** A rolling update. A node that is down gets the corrected build when it starts. */
  async #correct(bug: PlantedBug, machines: readonly Machine[]): Promise<void> {
    const incident = this.#incident;
    const { system, random } = incident;
    system.trace.line('an operator installs a corrected build');
    for (const machine of randomShuffle(random, [...machines])) {
      bug.correct(machine.name);
      incident.restart(machine);
      await this.#checks.watchFor(randomPick(random, [0, 50, 200]));
    }
  }
}
