import { SeededRandom } from '@skerry/base';
import type { Counts, Load } from './clients/caller.ts';
import { Client } from './clients/client.ts';
import { Journal } from './clients/journal.ts';
import { findTwins } from './clients/twins.ts';
import { drawWorld } from './draw-users.ts';
import { Faults } from './faults/node-faults.ts';
import { FrontEndsRun } from './front-ends/run.ts';
import { judgeHistories } from './history/judge-history.ts';
import { operateHistory } from './history/operator.ts';
import { judge } from './judges/judge.ts';
import { runLastingFaults } from './faults/lasting-faults.ts';
import { LinkFaults } from './faults/link-faults.ts';
import { becomeWhole } from './liveness.ts';
import type { Plan } from './plan.ts';
import { runUntilOpen, startReturns } from './returns/returns.ts';
import { askForSplits } from './splits.ts';
import { regionRandom, System } from './system.ts';
import type { Users } from './users/users.ts';
import type { RunViolation } from './violation.ts';
import { startWallMs } from './wall-clock.ts';
import { Watchers } from './clients/watchers.ts';
import type { World } from './world.ts';
import { Finalizer } from './upgrade.ts';

export interface RunOptions {
  /** Receives every line of the trace. */
  readonly sink?: (line: string) => void;
  /** Modifies the plan that the seed drew, for example to apply a mode or to shrink it. */
  readonly adjust?: (plan: Plan) => Plan;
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

/**
 * Runs one seed. A safety phase injects faults. All faults are then healed, every call must complete and the cluster
 * must converge. Finally, the checkers examine the history.
 */
export async function runSeed(seed: number, options: RunOptions = {}): Promise<RunResult> {
  const random = new SeededRandom(seed);
  const drawn = drawWorld(seed, random.fork());
  const plan = options.adjust?.(drawn) ?? drawn;
  const journal: Journal = new Journal(() => system.queue.nowMs);
  const system = new System(plan, random.fork(), { sink: options.sink ?? null, position: () => journal.position });
  if (plan.age !== undefined) {
    const run = new (await import('./age/run.ts')).AgeRun(system, { plan: plan.age, journal, random });
    const verdict = await run.run().catch((error: unknown) => ({ violations: [crashOf(error)], unknown: [] }));
    options.inspect?.(system, journal);
    return resultOf(system, { ...verdict, operations: journal.callCount });
  }
  const workload = await ownWorkloadOf(system, random);
  if (workload !== null) return runOwnWorkload(system, workload);
  const violations: RunViolation[] = [];
  const counts: Counts = { open: 0, nextValue: 1, stopped: false };
  const users = await usersOf(system, { journal, counts });
  const loads = system.worlds.map((world): Load => ({
    world,
    journal,
    twins: findTwins(plan),
    counts,
    keys: Array.from({ length: plan.keyCount }, (_, i) => `k${i + 1}`),
    mix: world.plan,
    // Far ahead of the cluster time, so that these sessions never expire.
    sessionStartMs: () => startWallMs,
    onAnomaly: (invariant, message) => violations.push({ invariant, message }),
  }));
  try {
    const faults = system.worlds.map((world, region) => {
      for (const machine of world.machines.values()) world.start(machine);
      world.onWiped = (machine) => forsake(journal, `${machine.name}#${machine.incarnation - 1}.`);
      const own = region === 0 ? random : regionRandom(seed, 10 + region);
      const made = new Faults(world, own.fork());
      for (let i = 0; users === null && i < world.plan.clientCount; i++)
        new Client(region === 0 ? `c${i + 1}` : `r${region + 1}-c${i + 1}`, { loads, region }, own.fork());
      return made;
    });
    const { links } = system;
    const crash = (world: World): void => faults[world.index]?.crashAll();
    const linkFaults = links === null ? null : new LinkFaults(system, links, { random: regionRandom(seed, 20), crash });
    const watchers = new Watchers(system);
    users?.start();
    askForSplits(system);
    operateHistory(system);
    const finalizer = new Finalizer(system);
    startReturns(system, { journal, counts });
    if (plan.lastingFaults === undefined) await system.run(plan.safetyMs);
    else violations.push(...(await runLastingFaults(system, plan.lastingFaults)));
    linkFaults?.heal();
    for (const one of faults) one.heal();
    users?.heal();
    if (plan.returns !== undefined) await runUntilOpen(system);
    counts.stopped = true;
    violations.push(...(await finalizer.finish()));
    const problem = await becomeWhole(system, counts);
    if (problem !== null) violations.push({ invariant: 'liveness', message: problem });
    else violations.push(...(await watchers.check()), ...judgeHistories(system));
    await users?.finish();
    noteRepairs(system);
  } catch (error) {
    violations.push(crashOf(error));
  }
  violations.push(...(users?.violations ?? []));
  for (const { observer } of system.worlds) violations.push(...observer.violations);
  const verdict = violations.some(({ invariant }) => invariant === 'crash')
    ? { violations: [], unknown: [] }
    : judge(system, journal);
  violations.push(...verdict.violations);
  options.inspect?.(system, journal);
  return resultOf(system, { violations, unknown: verdict.unknown, operations: journal.callCount });
}

/** A mode that has its own clients and checkers. */
type OwnWorkload = Pick<FrontEndsRun, 'run' | 'violations' | 'callCount'>;

async function ownWorkloadOf(system: System, random: SeededRandom): Promise<OwnWorkload | null> {
  const { voters, rollouts, repositories, instances, frontEnds, topologies, identity, load, slowLinks } = system.plan;
  if (slowLinks !== undefined) return new (await import('./slow-links/run.ts')).SlowLinksRun(system, slowLinks, random);
  if (load !== undefined) return new (await import('./load/run.ts')).LoadRun(system, load, random);
  if (identity !== undefined) return new (await import('./identity/run.ts')).IdentityRun(system, identity, random);
  if (topologies !== undefined)
    return new (await import('./topologies/run.ts')).TopologiesRun(system, topologies, random);
  if (voters !== undefined) return new (await import('./voters/run.ts')).VotersRun(system, voters, random);
  if (rollouts !== undefined) return new (await import('./rollouts/run.ts')).RolloutsRun(system, rollouts, random);
  if (repositories !== undefined)
    return new (await import('./repositories/run.ts')).RepositoriesRun(system, repositories, random);
  if (instances !== undefined) return new (await import('./instances/run.ts')).InstancesRun(system, instances, random);
  if (system.plan.restarts !== undefined)
    return new (await import('./restarts/run.ts')).RestartsRun(system, system.plan.restarts, random);
  if (system.plan.sessions !== undefined)
    return new (await import('./sessions/run.ts')).SessionsRun(system, system.plan.sessions, random);
  return frontEnds === undefined ? null : new FrontEndsRun(system, frontEnds, random);
}

async function runOwnWorkload(system: System, run: OwnWorkload): Promise<RunResult> {
  const finalizer = new Finalizer(system);
  const found = await run
    .run()
    .then(() => finalizer.finish())
    .catch((error: unknown) => [crashOf(error)]);
  const violations = [...found, ...run.violations, ...system.worlds.flatMap(({ observer }) => observer.violations)];
  return resultOf(system, { violations, unknown: [], operations: run.callCount });
}

function crashOf(error: unknown): RunViolation {
  return { invariant: 'crash', message: error instanceof Error ? (error.stack ?? error.message) : String(error) };
}

function resultOf(system: System, verdict: Pick<RunResult, 'violations' | 'unknown' | 'operations'>): RunResult {
  const { plan, trace, queue, sometimes } = system;
  for (const { invariant, message } of verdict.violations) trace.line(`violation ${invariant} ${message}`);
  const run = {
    seed: plan.seed,
    plan,
    traceHash: trace.hash,
    simulatedMs: queue.simulatedMs,
    sometimes: sometimes.counts,
  };
  return { ...run, ...verdict };
}

/**
 * Imports the real clients lazily, because the client, recipes and server modules are slow to load and most runs do not
 * use them.
 */
async function usersOf(system: System, shared: { journal: Journal; counts: Counts }): Promise<Users | null> {
  const { users } = system.plan;
  if (users === null) return null;
  const module = await import('./users/users.ts');
  return new module.Users(system, { ...shared, plan: users });
}

/** Updates the coverage counters for anti-entropy and tombstone collection, from the state of the running nodes. */
function noteRepairs({ machines, sometimes }: System): void {
  for (const { replica } of machines) {
    if ((replica?.metrics()['region_exchanges_total'] ?? 0) > 0) sometimes.saw('state exchanged');
    if (replica?.partitionsForTests.some(({ state }) => state.header.collected.wallMs > 0) === true)
      sometimes.saw('tombstone collected');
  }
}

/** Marks the pending writes that only a lost data directory was known to hold as allowed to be lost. */
function forsake(journal: Journal, folder: string): void {
  for (const update of journal.updates) {
    if (
      !update.consistent &&
      update.acknowledgedAt !== null &&
      update.receipt === null &&
      update.label?.startsWith(folder) === true
    )
      update.forsaken = true;
  }
  for (const entry of journal.entries) {
    if (entry.accepted !== null && entry.receipt === null && entry.label?.startsWith(folder) === true)
      entry.forsaken = true;
  }
}
