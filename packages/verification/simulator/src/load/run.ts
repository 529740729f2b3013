import { assertPresent, randomInt, type SeededRandom } from '@skerry/base';
import type { Run, Workload } from '../framework/option.ts';
import { sleep, until } from '../framework/time.ts';
import { copiesIn } from '../placement.ts';
import type { Disturbance, LoadPlan } from './plan.ts';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';
import { Callers, ignoreRejected } from '../voters/callers.ts';
import type { World } from '../world.ts';
import { Disturbances } from './disturbances.ts';
import { Fleet } from './fleet.ts';
import { LeaseChecker } from './lease-checker.ts';

/** How long after a disturbance the whole fleet must be registered again. */
const recoveryMsMax = 10_000;
/** The undisturbed time before each disturbance. */
const restMs = 1_000;
/** A lease with this much time left must survive a change of leader, and the expiry of other leases. */
const safeLeaseMs = 3_000;
const harmlessKinds: ReadonlySet<Disturbance['kind']> = new Set(['pauseLeader', 'killLeader', 'massExpiry']);

/**
 * The `--load` option. Nodes pay for their work with virtual time, while a fleet of real clients keeps leases, keys,
 * watches and locks through a series of disturbances. The fleet must recover from each by itself (I29).
 */
export class LoadRun implements Workload {
  readonly #system: System;
  readonly #world: World;
  readonly #plan: LoadPlan;
  readonly #callers: Callers;
  readonly #random: SeededRandom;
  readonly #checker: LeaseChecker;
  readonly #fleets: Fleet[] = [];
  readonly #violations: RunViolation[] = [];

  constructor({ system, random }: Run) {
    this.#system = system;
    this.#world = system.worlds[0] as World;
    this.#plan = assertPresent(system.plan.load, 'the plan of --load');
    this.#random = random;
    this.#callers = new Callers(system);
    this.#checker = new LeaseChecker(this.#world, this.#fail);
  }

  get violations(): RunViolation[] {
    return [...this.#violations, ...this.#callers.violations];
  }

  get callCount(): number {
    return this.#fleets.flatMap(({ members }) => members).reduce((sum, { callCount }) => sum + callCount, 0);
  }

  /** Among other options, leases and locks must be safe throughout, and the fleet must recover once all faults have ended. */
  async play(): Promise<void> {
    const { isAlone, slowdown } = this.#plan;
    if (isAlone) return this.#endureAll();
    const disturbances = this.#startFleet({ isOnlyFault: false });
    this.#fleet.renewLate();
    if (slowdown === null) return;
    await sleep(this.#system, randomInt(this.#random, restMs, 3 * restMs));
    await disturbances.run(slowdown);
    disturbances.limitCpu(1);
  }

  /** The fleet stops, because other workloads wait for a quiet cluster. */
  async finish(): Promise<void> {
    if (this.#plan.isAlone) return;
    await this.#expectRecovery('the last fault');
    await this.#fleet.stop();
  }

  async check(): Promise<void> {
    if (!this.#plan.isAlone && this.violations.length === 0) await this.#endureAll();
  }

  get #fleet(): Fleet {
    return assertPresent(this.#fleets.at(-1), 'a fleet');
  }

  #startFleet({ isOnlyFault }: { readonly isOnlyFault: boolean }): Disturbances {
    const shared = { callers: this.#callers, fail: this.#fail };
    const fleet = new Fleet(this.#system, {
      ...shared,
      name: isOnlyFault ? 'a' : 'b',
      checker: this.#checker,
      memberCount: this.#plan.memberCount,
      ttlsMs: [2_000, 5_000, 5_000, 10_000, 15_000, 15_000],
      lock: { name: 'fleet', ttlMs: 3_000 },
      random: this.#random.fork(),
    });
    this.#fleets.push(fleet);
    fleet.start();
    return new Disturbances(this.#system, { ...shared, fleet, isOnlyFault, random: this.#random.fork() });
  }

  async #endureAll(): Promise<void> {
    this.#checker.isClusterWhole = true;
    const disturbances = this.#startFleet({ isOnlyFault: true });
    await this.#expectRecovery('the start');
    this.#fleet.renewLate();
    for (const disturbance of this.#plan.disturbances)
      if (this.#violations.length === 0) await this.#endure(this.#endurable(disturbance), disturbances);
    await this.#fleet.stop();
  }

  /** A partition with fewer than three replicas has no majority without its leader, which is like a pause of all nodes. */
  #endurable(disturbance: Disturbance): Disturbance {
    const { kind, forMs } = disturbance;
    const copies = copiesIn(this.#world) ?? this.#world.members.size;
    const losesMajority = copies < 3 && (kind === 'pauseLeader' || kind === 'killLeader');
    return losesMajority ? { kind: 'pauseAll', forMs, cpuShare: 1 } : disturbance;
  }

  async #endure(disturbance: Disturbance, disturbances: Disturbances): Promise<void> {
    const { queue, sometimes } = this.#system;
    const { connections } = this.#fleet;
    const what = JSON.stringify(disturbance);
    await sleep(this.#system, restMs);
    connections.takeMostDials();
    const startMs = queue.nowMs;
    const leases = this.#fleet.heldLeases;
    const safeLeases = leases.filter(({ remainingMs }) => remainingMs >= safeLeaseMs);
    await disturbances.run(disturbance);
    await this.#expectRecovery(what);
    disturbances.limitCpu(1);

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
    const [nodeCount, { others }] = [this.#world.members.size, this.#world.plan];
    const runningSeconds = Math.ceil((tookMs - (kind === 'pauseAll' ? forMs : 0)) / 1_000);
    const probeCount = others.length === 0 ? 0 : nodeCount + runningSeconds;
    return 2 * nodeCount + (kind === 'slowDisks' ? runningSeconds : 0) + probeCount;
  }

  /** Every member must hold its leases and keys, and its watch must deliver a new write. */
  async #expectRecovery(after: string): Promise<void> {
    const fleet = this.#fleet;
    this.#callers.spawn(fleet.announce().catch(ignoreRejected));
    if (await until(this.#system, () => fleet.missing.length === 0, recoveryMsMax)) return;
    const names = fleet.missing.map(({ name }) => name).join(', ');
    this.#fail('I29', `${recoveryMsMax} ms after ${after}, these clients lack a lease or the last write: ${names}`);
  }

  readonly #fail = (invariant: string, message: string): void => {
    this.#violations.push({ invariant, message: `at ${Math.round(this.#system.queue.nowMs)} ms, ${message}` });
  };
}
