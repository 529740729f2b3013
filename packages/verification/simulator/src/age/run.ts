import { assertPresent } from '@skerry/base';
import type { Journal } from '../clients/journal.ts';
import type { Run } from '../framework/option.ts';
import { drive } from '../framework/time.ts';
import { judgeHistories } from '../history/judge-history.ts';
import type { Conflict } from '../judges/judge-merges.ts';
import { conflictIn, judge } from '../judges/judge.ts';
import { storedLedger } from '../placement.ts';
import type { AgePlan, Cycle } from './plan.ts';
import type { System } from '../system.ts';
import { Finalizer } from '../upgrade.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';
import { takeCensus } from './census.ts';
import { GrowthChecker } from './growth.ts';
import { probePrefix } from './leases.ts';
import { Operator } from './operator.ts';
import { replicasIn, type Replica } from './replicas.ts';
import { RetentionChecker } from './retention.ts';
import { AgeViolation, Timeline } from './timeline.ts';
import { Workload } from './workload.ts';

/** Longer than the intervals at which a leader looks for expired records and trims its logs. */
const quietMs = 1_200;
/** After a burst, the run waits for the leases that expire within this time, instead of skipping over their expiry. */
const shortLeaseMsMax = 10_000;

/** Runs the `--age` scenario (I26): bursts of load alternate with idle periods, which are skipped. */
export class AgeRun {
  unknown: readonly string[] = [];
  readonly #system: System;
  readonly #plan: AgePlan;
  readonly #journal: Journal;
  readonly #timeline: Timeline;
  readonly #operator: Operator;
  readonly #workload: Workload;
  readonly #retention: RetentionChecker;
  readonly #growth: GrowthChecker = new GrowthChecker();
  /** Every conflict that a ledger has listed, by region and ID. */
  readonly #conflicts: Map<string, Conflict> = new Map();
  readonly #violations: RunViolation[] = [];
  #hasJustRestarted = false;

  constructor({ system, journal, random }: Run) {
    this.#system = system;
    this.#plan = assertPresent(system.plan.age, 'the plan of --age');
    this.#journal = journal;
    this.#timeline = new Timeline(system);
    this.#operator = new Operator(system, this.#timeline, random.fork());
    this.#workload = new Workload(system, { journal, timeline: this.#timeline, random: random.fork() });
    this.#retention = new RetentionChecker(system, this.#timeline);
  }

  async play(): Promise<void> {
    try {
      await this.#live();
    } catch (error) {
      if (!(error instanceof AgeViolation)) throw error;
      this.#violations.push({ invariant: error.invariant, message: error.message });
    }
    if (this.#hasFailed) return;
    const { violations, unknown } = judge(this.#system, this.#journal, { expired: [...this.#conflicts.values()] });
    this.#violations.push(...violations);
    this.unknown = unknown;
  }

  get violations(): RunViolation[] {
    return [...this.#workload.violations, ...this.#violations];
  }

  get #hasFailed(): boolean {
    return this.violations.length > 0 || this.#system.worlds.some(({ observer }) => observer.violations.length > 0);
  }

  async #live(): Promise<void> {
    const system = this.#system;
    const { seasons, seasonsMin, keepsLeaders } = this.#plan;
    await this.#operator.startAll();
    this.#workload.connect();
    await this.#timeline.until('liveness', () => this.#workload.findOpenCalls());
    await this.#awaitQuiet();
    const terms = this.#terms;
    for (const [index, season] of seasons.entries()) {
      for (const cycle of season) {
        await this.#burst(cycle);
        if (index === seasonsMin - 1 && cycle === season[0]) this.#violations.push(...judgeHistories(system));
        await this.#idle(cycle);
        const excess = this.#growth.record(takeCensus(system, this.#workload.objects));
        if (excess !== null) this.#timeline.fail('I26', excess);
        if (keepsLeaders && this.#terms !== terms)
          this.#timeline.fail('I26', `an election without a fault changed the terms from ${terms} to ${this.#terms}`);
        if (this.#hasFailed) return;
      }
      this.#growth.endSeason();
      if (index + 1 >= seasonsMin && this.#growth.rising.length === 0) break;
    }
    const { rising } = this.#growth;
    if (rising.length > 0) this.#timeline.fail('I26', `these sizes have risen in every season: ${rising.join('; ')}`);
    if (keepsLeaders) system.sometimes.saw('one leader throughout');
    await drive(system, this.#workload.users.finish());
  }

  async #burst(cycle: Cycle): Promise<void> {
    const { plan, trace } = this.#system;
    const [timeline, workload] = [this.#timeline, this.#workload];
    trace.line(`burst ${JSON.stringify(cycle)}`);
    const { seasons, seasonsMin, splitCycle } = this.#plan;
    // Split and finalize before the last of the `seasonsMin` seasons, which every run completes.
    const cycles = seasons.slice(0, seasonsMin - 1).flat();
    if (cycle === cycles[splitCycle]) this.#operator.split();
    const finalizes = cycle === cycles[Math.floor((plan.finalizeShare ?? 0) * cycles.length)];
    const finalizer = finalizes ? new Finalizer(this.#system) : null;
    const load = async (): Promise<void> => {
      workload.startBurst(cycle);
      await this.#operator.injectFaults(plan.safetyMs);
      workload.stopBurst();
      await timeline.until('I15', () => workload.findOpenCalls());
      if (cycle.partition === null) workload.deleteUniqueKeys();
      await timeline.until('I15', () => workload.findOpenCalls());
      await this.#operator.settle();
    };
    await (plan.faults.size > 0 ? timeline.disturbed(load) : load());
    if (finalizer !== null) this.#violations.push(...(await drive(this.#system, finalizer.finish())));
    await timeline.until('I26', () => {
      workload.probes.check();
      return workload.probes.endsWithin(shortLeaseMsMax) ? 'a lease does not expire' : null;
    });
    await this.#checkViews();
    this.#retention.scan();
    this.#collectConflicts();
  }

  async #idle({ idle, evicted }: Cycle): Promise<void> {
    const { probes, residents } = this.#workload;
    for (const resident of residents) resident.setInstanceSuspended(true);
    const away = evicted === null ? null : (this.#system.worlds[evicted] as World);
    if (away !== null) {
      probes.onEvicted(away);
      await this.#operator.evict(away);
    }
    for (const { ms, restart } of idle) {
      for (let leftMs = ms; leftMs > 0;) {
        const stepMs = Math.min(leftMs, probes.msToNextCheck);
        leftMs -= stepMs;
        await this.#skip(stepMs, { isWhole: away === null });
      }
      if (restart !== null)
        await this.#operator.restart(restart, () => (away === null ? this.#operator.settle() : this.#awaitLeaders()));
      if (restart === 'losingIdleTime') this.#retention.onIdleTimeLost();
      this.#hasJustRestarted ||= restart !== null;
    }
    this.#operator.healLinks();
    await this.#operator.settle();
    if (away !== null) await this.#awaitQuiet();
    await this.#timeline.until('I26', () => this.#retention.scan(), quietMs);
    await this.#checkViews();
    this.#collectConflicts();
  }

  /**
   * Skips `ms`, lets the cluster catch up, and checks it. Retention is not checked while a region is partitioned,
   * because that blocks tombstone collection and log trimming.
   */
  async #skip(ms: number, { isWhole }: { readonly isWhole: boolean }): Promise<void> {
    const { probes, residents, users } = this.#workload;
    const hasNothingToExpire = isWhole && this.#retention.isDrained && !this.#hasLeases;
    const [before, terms] = [this.#lastIndices, this.#terms];
    await this.#timeline.skip(ms, users.listeners);
    await this.#awaitQuiet();
    // After a restart, the balancer may move a leader back, and each new leader commits an empty entry.
    const isRebalanced = this.#hasJustRestarted && this.#terms !== terms;
    this.#hasJustRestarted = false;
    if (hasNothingToExpire && !isRebalanced) {
      this.#system.sometimes.saw('idle period without any record to expire');
      if (this.#lastIndices !== before)
        this.#timeline.fail(
          'I26',
          `a cluster with nothing to expire grew its logs from ${before} to ${this.#lastIndices}`,
        );
    }
    probes.check();
    for (const resident of residents) resident.checkLockLost();
    if (isWhole) await this.#timeline.until('I26', () => this.#retention.scan(), quietMs);
  }

  /** Waits until no partition has committed anything for a while. */
  async #awaitQuiet(): Promise<void> {
    const timeline = this.#timeline;
    let [indices, sinceMs] = [this.#lastIndices, timeline.nowMs];
    await timeline.until('I26', () => {
      if (this.#lastIndices !== indices) [indices, sinceMs] = [this.#lastIndices, timeline.nowMs];
      return timeline.nowMs - sinceMs >= quietMs
        ? null
        : `the idle cluster keeps committing, and has reached ${indices}`;
    });
  }

  /** Like `Operator.settle`, while a region is cut off. */
  async #awaitLeaders(): Promise<void> {
    await this.#timeline.until('liveness', () => {
      const leaderless = replicasIn(this.#system.worlds).find(({ replica }) => replica.leader === null);
      return leaderless === undefined ? null : `${leaderless.name} has no leader`;
    });
  }

  async #checkViews(): Promise<void> {
    for (const resident of this.#workload.residents) await this.#timeline.until('I16', () => resident.findStale());
  }

  #collectConflicts(): void {
    for (const world of this.#system.worlds) {
      for (const entry of storedLedger(world)) {
        this.#conflicts.set(`${world.region} ${entry.id}`, conflictIn(world, entry));
        // Clients write these keys consistently, so only a leader's own delete can be rejected.
        if (entry.reason === 'rejected' && entry.key.startsWith(probePrefix))
          this.#timeline.fail('I26', `${world.region} rejected its own delete of the leased key ${entry.key}`);
      }
    }
  }

  get #hasLeases(): boolean {
    return replicasIn(this.#system.worlds).some(({ replica }) => replica.state.leases.hasExpired(2 ** 47));
  }

  get #terms(): string {
    return this.#describe(({ currentTerm }) => currentTerm);
  }

  get #lastIndices(): string {
    return this.#describe(({ log }) => log.lastIndex());
  }

  /** Formats one measurement of each replica as a list. */
  #describe(measure: (replica: Replica) => number): string {
    return `[${replicasIn(this.#system.worlds)
      .map(({ replica }) => measure(replica))
      .join(' ')}]`;
  }
}
