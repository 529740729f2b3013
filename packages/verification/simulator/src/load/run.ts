import type { SeededRandom } from '@skerry/base';
import type { Disturbance, LoadPlan } from '../plan-load.ts';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';
import { Callers, ignoreRejected } from '../voters/callers.ts';
import { GlobalLocks } from '../voters/global-locks.ts';
import type { World } from '../world.ts';
import { Disturbances } from './disturbances.ts';
import { Fleet } from './fleet.ts';
import { LateRenewals } from './late-renewals.ts';

/** How long after a disturbance the whole fleet must be registered again. */
const recoveryMsMax = 10_000;
/** The undisturbed time before each disturbance. */
const restMs = 1_000;
/** A lease with this much time left must survive a change of leader, and the expiry of other leases. */
const safeLeaseMs = 3_000;
const harmlessKinds: ReadonlySet<Disturbance['kind']> = new Set(['pauseLeader', 'killLeader', 'massExpiry']);

/**
 * Runs the `--load` mode. Nodes pay for their work with virtual time, while a fleet of real clients keeps leases, keys,
 * watches and locks through a series of disturbances. The fleet must recover from each by itself (I29).
 */
export class LoadRun {
  readonly #system: System;
  readonly #world: World;
  readonly #plan: LoadPlan;
  readonly #callers: Callers;
  readonly #fleet: Fleet;
  readonly #disturbances: Disturbances;
  readonly #lateRenewals: LateRenewals;
  readonly #locks: GlobalLocks | null;
  readonly #violations: RunViolation[] = [];

  constructor(system: System, plan: LoadPlan, random: SeededRandom) {
    this.#system = system;
    this.#world = system.worlds[0] as World;
    this.#plan = plan;
    const callers = (this.#callers = new Callers(system));
    const fail = this.#fail;
    const fleet = new Fleet(system, { callers, random: random.fork(), memberCount: plan.memberCount, fail });
    this.#fleet = fleet;
    this.#disturbances = new Disturbances(system, { fleet, callers, random: random.fork(), fail });
    this.#lateRenewals = new LateRenewals(this.#world, random.fork());
    this.#locks =
      system.links === null ? null : new GlobalLocks(system, { doors: callers.doors, random: random.fork() });
  }

  get violations(): RunViolation[] {
    return [...this.#violations, ...(this.#locks?.violations ?? []), ...this.#callers.violations];
  }

  get callCount(): number {
    return this.#fleet.members.reduce((sum, { callCount }) => sum + callCount, 0);
  }

  async run(): Promise<void> {
    for (const world of this.#system.worlds) for (const machine of world.machines.values()) world.start(machine);
    this.#fleet.start();
    this.#locks?.start();
    await this.#expectRecovery('the start');
    this.#lateRenewals.start();
    for (const disturbance of this.#plan.disturbances)
      if (this.#violations.length === 0) await this.#endure(disturbance);
    this.#lateRenewals.stop();
    await this.#fleet.stop();
    this.#locks?.heal();
    await this.#locks?.finish(this.#callers);
    await this.#locks?.close();
  }

  async #endure(disturbance: Disturbance): Promise<void> {
    const { queue, sometimes } = this.#system;
    const { connections } = this.#fleet;
    const what = JSON.stringify(disturbance);
    await this.#system.run(queue.nowMs + restMs);
    connections.takeMostDials();
    const startMs = queue.nowMs;
    const leases = this.#fleet.heldLeases;
    const safeLeases = leases.filter(({ remainingMs }) => remainingMs >= safeLeaseMs);
    await this.#disturbances.run(disturbance);
    await this.#expectRecovery(what);
    this.#disturbances.limitCpu(1);

    if (leases.some(({ held }) => !held)) sometimes.saw('fleet registered again');
    const lost = safeLeases.find(({ held }) => !held);
    if (lost !== undefined && harmlessKinds.has(disturbance.kind))
      this.#fail('I29', `the lease of ${lost.key}, with a TTL of ${lost.ttlMs} ms, was lost in ${what}`);
    const { name, count } = connections.takeMostDials();
    const countMax = this.#dialsMax(disturbance, queue.nowMs - startMs);
    this.#world.trace.line(
      `fleet recovered after ${Math.round(queue.nowMs - startMs)} ms, with at most ${count} dials`,
    );
    if (count > countMax)
      this.#fail('I29', `${name} dialed ${count} times, instead of at most ${countMax}, in ${what}`);
  }

  /**
   * A client may dial each node twice. It cannot tell a node that commits slowly from one without a quorum, so with slow
   * disks it may try another node each second. After a failover, it also probes its home region: once for each paused
   * node, and at most once a second while the nodes respond.
   */
  #dialsMax({ kind, forMs }: Disturbance, tookMs: number): number {
    const { nodeCount, others } = this.#world.plan;
    const runningSeconds = Math.ceil((tookMs - (kind === 'pauseAll' ? forMs : 0)) / 1_000);
    const probeCount = others.length === 0 ? 0 : nodeCount + runningSeconds;
    return 2 * nodeCount + (kind === 'slowDisks' ? runningSeconds : 0) + probeCount;
  }

  /** Every member must hold its leases and keys, and its watch must deliver a new write. */
  async #expectRecovery(after: string): Promise<void> {
    const fleet = this.#fleet;
    this.#callers.spawn(fleet.announce().catch(ignoreRejected));
    if (await this.#disturbances.runUntil(() => fleet.missing.length === 0, recoveryMsMax)) return;
    const names = fleet.missing.map(({ name }) => name).join(', ');
    this.#fail('I29', `${recoveryMsMax} ms after ${after}, these clients lack a lease or the last write: ${names}`);
  }

  readonly #fail = (invariant: string, message: string): void => {
    this.#violations.push({ invariant, message: `at ${Math.round(this.#system.queue.nowMs)} ms, ${message}` });
  };
}
