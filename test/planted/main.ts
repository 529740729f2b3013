import { randomInt } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { pathOf, PlanStore, planTiers } from '../support/stored-plans.ts';
import { plantedBugs } from './bugs.ts';
import { detectorText, type PlantedBug } from './lib/bug.ts';
import { unneededPlans, updateEntry } from './lib/entries.ts';
import { findTest } from './lib/find-test.ts';
import { MutationTester } from './lib/mutation-tester.ts';
import { optionsOfName } from './lib/plan-names.ts';
import { PlanSearch, type Scope } from './lib/plan-search.ts';
import { describeResult, exitCodeOf, summaryOf } from './lib/report.ts';
import { parseRequest, usage, type Request } from './lib/request.ts';
import type { Result } from './lib/result.ts';
import { Runner } from './lib/runner.ts';
import { OptionsError, type Simulate } from './lib/simulation.ts';
import { Simulator } from './lib/simulator.ts';
import { switchesOf } from './lib/switches.ts';
import { typeErrors } from './lib/type-check.ts';
import { WorkingCopy } from './lib/working-copy.ts';

const root = join(dirname(fileURLToPath(import.meta.url)), '..', '..', '..', '..');

const store = new PlanStore(root);
const tester = new MutationTester();

process.exitCode = await main(process.argv.slice(2));

async function main(args: string[]): Promise<number> {
  let request: Request;
  try {
    request = parseRequest(args, plantedBugs);
    const { like } = request;
    if (like !== null && !store.list().some(({ name }) => name === like))
      throw new Error(`No plan is named "${like}".`);
  } catch (error) {
    process.stderr.write(`${(error as Error).message}\n\n${usage}\n`);
    return 2;
  }
  switch (request.action) {
    case 'run':
      return testAll(request, (runner) => (mutation) => tester.test(mutation, runner));
    case 'find':
      return testAll(request, (runner) => finderOf(request, runner));
    case 'reach':
      return searchEvents(request, (search) => search.reach(request.events, scopeOf(request, 'any')));
    case 'repair':
      return searchEvents(request, (search) => repair(request, search));
    case 'prune':
      return prune();
    case 'compile':
      return compile(request);
    case 'list':
      for (const { name, what } of request.mutations) print(`${name.padEnd(40)} ${what}`);
      return 0;
    case 'help':
      print(usage);
      return 0;
  }
}

async function testAll(
  { mutations, workerCount }: Request,
  testerOf: (runner: Runner) => (mutation: PlantedBug) => Promise<Result>,
): Promise<number> {
  const results = new Map<string, Result>();
  const queue = mutations.values();
  const work = async (runner: Runner): Promise<void> => {
    const testOne = testerOf(runner);
    for (const mutation of queue) {
      const startMs = performance.now();
      const result = await testOne(mutation).catch(({ message }: Error): Result => ({ kind: 'error', message }));
      results.set(mutation.name, result);
      const seconds = ((performance.now() - startMs) / 1_000).toFixed(1);
      print(`[${results.size}/${mutations.length}] ${mutation.name} (${seconds} s): ${describeResult(result)}`);
    }
    runner.stop();
  };
  await inCopy(async (shared) => {
    const byPlans = mutations.filter(({ caughtBy }) => caughtBy.kind === 'plan');
    const { names, sources } = switchesOf(byPlans, (file) => readFileSync(join(root, file), 'utf8'));
    for (const [file, source] of sources) shared.write(file, source);
    const startWorker = (): Promise<void> => inCopy((copy) => work(new Runner(copy, { folder: shared.folder, names })));
    await Promise.all(Array.from({ length: Math.min(workerCount, mutations.length) }, startWorker));
  });
  print(`\n${summaryOf(results)}`);
  return exitCodeOf(results);
}

function finderOf(request: Request, runner: Runner): (mutation: PlantedBug) => Promise<Result> {
  const search = searchOf(request, runner.simulate);
  return async (mutation) => {
    const { caughtBy } = mutation;
    if (request.testPaths.length > 0) return printTest(mutation, request.testPaths, runner);
    if (caughtBy.kind === 'test') return printTest(mutation, [caughtBy.file], runner);
    const found = await runner.withMutation(mutation, (mutated) =>
      search.catch(mutated, scopeOf(request, caughtBy.name)),
    );
    if (found === null) return { kind: 'survived' };
    if (found.name !== caughtBy.name) {
      updateEntry(root, mutation.name, found.name);
      print(`  ${mutation.name} now names ${found.name}`);
    }
    return { kind: 'caught', by: found.by, message: found.message };
  };
}

/** Prints a test only after it has caught the mutation on its own, as it must in a normal run. */
async function printTest(mutation: PlantedBug, paths: readonly string[], runner: Runner): Promise<Result> {
  const caughtBy = await findTest(mutation, paths, runner);
  if (caughtBy === null) return { kind: 'survived' };
  const result = await tester.test({ ...mutation, caughtBy }, runner);
  if (result.kind === 'caught') print(`${mutation.name}: caughtBy: ${detectorText(caughtBy)}`);
  return result;
}

/** `run` resolves to the events that it did not reach. */
async function searchEvents(
  request: Request,
  run: (search: PlanSearch) => Promise<readonly string[]>,
): Promise<number> {
  const simulator = new Simulator(root);
  try {
    const missing = await run(searchOf(request, (source) => simulator.run(source)));
    for (const event of missing) print(`Not reached: ${event}`);
    return missing.length === 0 ? 0 : 1;
  } catch (error) {
    if (!(error instanceof OptionsError)) throw error;
    process.stderr.write(`${error.message}\n`);
    return 2;
  } finally {
    simulator.stop();
  }
}

async function repair({ tier }: Request, search: PlanSearch): Promise<string[]> {
  const plans = store.list(tier === null ? planTiers : [tier]).filter(({ reaches }) => reaches.length > 0);
  const missing: string[] = [];
  for (const [at, stored] of plans.entries()) {
    print(`[${at + 1}/${plans.length}] ${pathOf(stored)}`);
    missing.push(...(await search.repair(stored)));
  }
  return missing;
}

function prune(): number {
  for (const stored of unneededPlans(store.list(), plantedBugs)) {
    store.remove(stored);
    print(`Removed ${pathOf(stored)}`);
  }
  return 0;
}

function searchOf({ timeMs }: Request, simulate: Simulate): PlanSearch {
  const freshSeed = (): number => randomInt(100_000_000);
  return new PlanSearch({ store, simulate, timeMs, nowMs: () => performance.now(), freshSeed, print });
}

/** The request overrides the defaults, which come from the plan named `planName`. That plan need not exist. */
function scopeOf({ options, like, tier }: Request, planName: string): Scope {
  const previous = store.list().find(({ name }) => name === (like ?? planName)) ?? null;
  return { options: options ?? previous?.plan.options ?? optionsOfName(planName), tier: tier ?? 'ci', previous };
}

async function compile({ mutations }: Request): Promise<number> {
  const errors = await inCopy((copy) => typeErrors(mutations, copy));
  for (const [name, error] of errors) print(`${name}: ERROR: ${error}\n`);
  print(`${mutations.length - errors.size} compile, ${errors.size} do not`);
  return errors.size === 0 ? 0 : 1;
}

async function inCopy<T>(use: (copy: WorkingCopy) => Promise<T>): Promise<T> {
  const copy = new WorkingCopy(root);
  try {
    return await use(copy);
  } finally {
    copy.remove();
  }
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
