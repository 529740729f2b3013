import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { isCiSeed } from '../support/simulator-seeds.ts';
import { plantedBugs } from './bugs.ts';
import { detectorText, type PlantedBug } from './lib/bug.ts';
import { findDetector, type Search } from './lib/find.ts';
import { MutationTester } from './lib/mutation-tester.ts';
import { describeResult, exitCodeOf, summaryOf } from './lib/report.ts';
import type { Result } from './lib/result.ts';
import { Runner } from './lib/runner.ts';
import { switchesOf } from './lib/switches.ts';
import { typeErrors } from './lib/type-check.ts';
import { WorkingCopy } from './lib/working-copy.ts';

const root = join(dirname(fileURLToPath(import.meta.url)), '..', '..', '..', '..');

const usage = `usage: npm run planted -- [NAME…] [--workers N] [--find [--seeds N] [--in PATH]…] [--compile] [--list]

Applies each mutation, and runs the seed or test of CI that it names.

  NAME…        only these mutations (default: all)
  --workers N  test N mutations concurrently (default: one per core)
  --find       search for a seed or test that catches each mutation, in the mode or test file that it names
  --seeds N    after the seeds of CI, try the seeds 1 to N (default: 200)
  --in PATH    search the deterministic tests in this file or directory instead
  --compile    only check that each mutation applies and compiles
  --list       list the mutations

Exit code: 0 if every mutation was caught, 1 if one survived or could not be tested, 2 for invalid arguments.`;

interface Request {
  readonly action: 'help' | 'list' | 'compile' | 'find' | 'run';
  readonly mutations: readonly PlantedBug[];
  readonly workerCount: number;
  readonly search: Search;
}

const tester = new MutationTester();

process.exitCode = await main(process.argv.slice(2));

async function main(args: string[]): Promise<number> {
  let request: Request;
  try {
    request = parseRequest(args);
  } catch (error) {
    process.stderr.write(`${(error as Error).message}\n\n${usage}\n`);
    return 2;
  }
  if (request.action === 'run') return testAll(request, (mutation, runner) => tester.test(mutation, runner));
  if (request.action === 'find') return testAll(request, (mutation, runner) => find(mutation, request.search, runner));
  if (request.action === 'compile') return compile(request);
  if (request.action === 'help') print(usage);
  else for (const { name, what } of request.mutations) print(`${name.padEnd(40)} ${what}`);
  return 0;
}

function parseRequest(args: string[]): Request {
  const { values, positionals: names } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      help: { type: 'boolean' },
      list: { type: 'boolean' },
      compile: { type: 'boolean' },
      find: { type: 'boolean' },
      in: { type: 'string', multiple: true },
      seeds: { type: 'string' },
      workers: { type: 'string', default: `${availableParallelism()}` },
    },
  });
  const unknown = names.find((name) => plantedBugs.every((mutation) => mutation.name !== name));
  if (unknown !== undefined) throw new Error(`No mutation is named "${unknown}". Use --list to see the names.`);
  if (values.find !== true && (values.in ?? values.seeds) !== undefined)
    throw new Error('--in and --seeds need --find.');
  return {
    action: (['help', 'list', 'compile', 'find'] as const).find((flag) => values[flag] === true) ?? 'run',
    mutations: plantedBugs.filter(({ name }) => names.length === 0 || names.includes(name)),
    workerCount: positiveInteger('--workers', values.workers),
    search: { paths: values.in ?? [], seedCount: positiveInteger('--seeds', values.seeds ?? '200') },
  };
}

function positiveInteger(flag: string, text: string): number {
  if (!/^[1-9]\d{0,8}$/.test(text)) throw new Error(`${flag} must be a positive integer, not "${text}".`);
  return Number(text);
}

async function testAll(
  { mutations, workerCount }: Request,
  testOne: (mutation: PlantedBug, runner: Runner) => Promise<Result>,
): Promise<number> {
  const results = new Map<string, Result>();
  const queue = mutations.values();
  const work = async (runner: Runner): Promise<void> => {
    for (const mutation of queue) {
      const startMs = performance.now();
      const result = await testOne(mutation, runner);
      results.set(mutation.name, result);
      const seconds = ((performance.now() - startMs) / 1_000).toFixed(1);
      print(`[${results.size}/${mutations.length}] ${mutation.name} (${seconds} s): ${describeResult(result)}`);
    }
    runner.stop();
  };
  await inCopy(async (shared) => {
    const bySeeds = mutations.filter(({ caughtBy }) => caughtBy.kind === 'seed');
    const { names, sources } = switchesOf(bySeeds, (file) => readFileSync(join(root, file), 'utf8'));
    for (const [file, source] of sources) shared.write(file, source);
    const startWorker = (): Promise<void> => inCopy((copy) => work(new Runner(copy, { folder: shared.folder, names })));
    await Promise.all(Array.from({ length: Math.min(workerCount, mutations.length) }, startWorker));
  });
  print(`\n${summaryOf(results)}`);
  return exitCodeOf(results);
}

/** Prints a detector only after it has caught the mutation on its own, as it must in a normal run. */
async function find(mutation: PlantedBug, search: Search, runner: Runner): Promise<Result> {
  try {
    const caughtBy = await findDetector(mutation, search, runner);
    if (caughtBy === null) return { kind: 'survived' };
    const result = await tester.test({ ...mutation, caughtBy }, runner);
    const note = caughtBy.kind === 'seed' && !isCiSeed(caughtBy) ? ' (add it to test/support/simulator-seeds.ts)' : '';
    if (result.kind === 'caught') print(`${mutation.name}: caughtBy: ${detectorText(caughtBy)}${note}`);
    return result;
  } catch (error) {
    return { kind: 'error', message: (error as Error).message };
  }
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
