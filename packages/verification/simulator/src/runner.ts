import type { Counts } from './clients/caller.ts';
import { Journal } from './clients/journal.ts';
import { ClusterFaults } from './faults/cluster-faults.ts';
import type { Option, Run, Workload } from './framework/option.ts';
import { select } from './framework/planner.ts';
import { streamOf } from './framework/streams.ts';
import { drive, sleep } from './framework/time.ts';
import { JournalChecks } from './judges/journal-checks.ts';
import { becomeWhole } from './liveness.ts';
import { options } from './options.ts';
import type { Plan } from './plan.ts';
import { FalseAlarm } from './shared-fate/alarms.ts';
import { System } from './system.ts';
import { Finalizer } from './upgrade.ts';
import type { RunViolation } from './violation.ts';

export interface RunOptions {
  /** Receives every line of the trace. */
  readonly sink?: (line: string) => void;
  /** Ends the run soon after its first violation, which speeds up a search. */
  readonly stopsEarly?: boolean;
  /** Receives the final state of the run, so that a caller can examine a failure. */
  readonly inspect?: (system: System, journal: Journal) => void;
}

export interface RunResult {
  readonly seed: number;
  readonly traceHash: string;
  readonly violations: readonly RunViolation[];
  /** The checks that reached their limits without a verdict. They do not count as passed. */
  readonly unknown: readonly string[];
  readonly operations: number;
  readonly simulatedMs: number;
  readonly sometimes: Readonly<Record<string, number>>;
  readonly plan: Plan;
}

const lookEveryMs = 500;

class StoppedEarly extends Error {}

/**
 * Runs a plan. Its workloads run under its faults. All faults are then healed, every call must complete and the cluster
 * must converge. Finally, the checkers examine what happened.
 */
export async function runPlan(plan: Plan, runOptions: RunOptions = {}): Promise<RunResult> {
  const chosen = select(options, plan.options);
  return new Runner(plan, runOptions).run(chosen);
}

class Runner {
  readonly #options: RunOptions;
  readonly #system: System;
  readonly #faults: ClusterFaults;
  readonly #journal: Journal = new Journal(() => this.#system.queue.nowMs);
  readonly #counts: Counts = { open: 0, nextValue: 1, stopped: false };
  readonly #workloads: Workload[] = [];
  readonly #ownViolations: RunViolation[] = [];

  constructor(plan: Plan, runOptions: RunOptions) {
    this.#options = runOptions;
    this.#system = new System(plan, {
      sink: runOptions.sink ?? null,
      position: () => this.#journal.position,
    });
    this.#faults = new ClusterFaults(this.#system);
  }

  async run(chosen: readonly Option[]): Promise<RunResult> {
    try {
      await this.#create(chosen);
      if (this.#options.stopsEarly === true) this.#stopAtViolation();
      if (chosen.some(({ kind }) => kind === 'scenario')) await this.#runScenario();
      else await drive(this.#system, this.#runPhases());
      this.#system.shared.alarms.finish(this.#system.worlds);
    } catch (error) {
      const message = error instanceof Error ? (error.stack ?? error.message) : String(error);
      if (!(error instanceof StoppedEarly || error instanceof FalseAlarm))
        this.#ownViolations.push({ invariant: 'crash', message });
    }
    this.#options.inspect?.(this.#system, this.#journal);
    return this.#result();
  }

  async #create(chosen: readonly Option[]): Promise<void> {
    const shared = { system: this.#system, faults: this.#faults, journal: this.#journal, counts: this.#counts };
    const runOf = (name: string): Run => ({ ...shared, random: streamOf(this.#system.plan.seed, `run ${name}`) });
    for (const option of chosen) this.#workloads.push((await option.create?.(runOf(option.name))) ?? {});
    if (!chosen.some(({ usesJournal }) => usesJournal)) return;
    const sharesStore = chosen.some(
      ({ kind, usesJournal = false, writesKeys = kind === 'workload' }) => writesKeys && !usesJournal,
    );
    // It is last, so that it checks before any workload causes further faults.
    this.#workloads.push(new JournalChecks(runOf('journal'), { sharesStore }));
  }

  async #runScenario(): Promise<void> {
    for (const phase of ['play', 'stop', 'finish', 'verify', 'check'] as const)
      for (const workload of this.#workloads) await workload[phase]?.();
  }

  async #runPhases(): Promise<void> {
    const [system, workloads] = [this.#system, this.#workloads];
    const inAll = (phase: 'play' | 'finish' | 'verify'): Promise<unknown> =>
      Promise.all(workloads.map(async (workload) => workload[phase]?.()));
    this.#faults.start();
    const finalizer = new Finalizer(system);
    await Promise.all([inAll('play'), sleep(system, system.plan.safetyMs)]);
    system.trace.line('the faults end');
    for (const workload of workloads) workload.stop?.();
    this.#faults.suspend();
    await inAll('finish');
    this.#ownViolations.push(...(await finalizer.finish()));
    const problem = await becomeWhole(system, this.#counts);
    if (problem === null) await inAll('verify');
    else this.#ownViolations.push({ invariant: 'liveness', message: problem });
    for (const workload of workloads.toReversed()) await workload.check?.();
  }

  #stopAtViolation(): void {
    if (this.#violations.length > 0) throw new StoppedEarly();
    this.#system.queue.after(lookEveryMs, () => this.#stopAtViolation());
  }

  get #violations(): RunViolation[] {
    const { worlds, shared } = this.#system;
    const checkers = [shared.alarms, ...worlds.map(({ observer }) => observer), ...this.#workloads];
    return [...this.#ownViolations, ...checkers.flatMap(({ violations = [] }) => violations)];
  }

  #result(): RunResult {
    const { plan, trace, queue, sometimes } = this.#system;
    const violations = this.#violations;
    for (const { invariant, message } of violations) trace.line(`violation ${invariant} ${message}`);
    return {
      seed: plan.seed,
      plan,
      traceHash: trace.hash,
      simulatedMs: queue.simulatedMs,
      sometimes: sometimes.counts,
      violations,
      unknown: this.#workloads.flatMap(({ unknown = [] }) => unknown),
      operations: this.#workloads.reduce((sum, { callCount = 0 }) => sum + callCount, this.#journal.callCount),
    };
  }
}
