import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { randomInt, randomShuffle, SeededRandom } from '@skerry/base';
import type { Job, Part } from './schedule.ts';

const simulatorModes = [
  '',
  '--keys',
  '--users',
  '--bank',
  '--evictions',
  '--returns',
  '--survivors',
  '--voters',
  '--history',
  '--history --splits',
  '--front-ends',
  '--rollouts',
  '--repositories',
  '--instances',
  '--restarts',
  '--guards',
  '--sessions',
  '--age',
  '--topologies',
  '--identity',
  '--slow-links',
  '--load',
  '--placement',
  '--splits',
  '--lasting',
  '--older-disks',
  '--mistakes',
  '--guards',
  '--bank --keys --placement --splits',
  '--returns --survivors --splits',
  '--topologies --voters',
  '--load --voters',
  '--rollouts --restarts --splits --placement --evictions',
];

/** Tests of which the other tiers run only the first few cases, with the variable that selects more. */
const widenedTests = [
  'COUNTERS=1-100 npx vitest run scenes/regions/counters.test.ts',
  'EVICTIONS=1-50 npx vitest run scenes/regions/evict-each-other.test.ts',
  'OVERWRITES=1-50 npx vitest run scenes/regions/overwrites.test.ts',
  'PARTS=1-50 npx vitest run scenes/regions/parts.test.ts',
  'LOST_FOLDERS=all npx vitest run lifecycle/lost-folders.release.test.ts',
];

/** A job needs about this long besides its own `--time`: to start, and to finish the seed that is running. */
const overheadMs = 10_000;

/** Enough to keep every core busy, and few enough for a short run to finish some jobs. */
const mutationsPerJob = 10;

/** In a shorter run of `churn`, the nodes are still warming up when the verdict begins. */
const churnMinutesMin = 5;

/** Every part of a soak run. `seed` determines all seeds and the order of the jobs. */
export function partsOf(root: string, seed: number): Part[] {
  const random = new SeededRandom(seed);
  // A short run cannot finish every list, so each run starts at other jobs.
  const shuffled = (commands: readonly string[]): Job[] =>
    randomShuffle(random, commands).map((command) => ({ command }));
  const freshSeed = (): number => randomInt(random, 0, 2 ** 31 - 1);
  const secondsOf = (budgetMs: number): string => `${Math.max(5, Math.floor((budgetMs - overheadMs) / 1_000))}s`;
  const listed = async (script: string): Promise<string[]> => {
    const args = [join(root, 'infra', 'run.mjs'), script, '--list'];
    const { stdout } = await promisify(execFile)(process.execPath, args);
    return stdout.match(/^\S+/gm) ?? [];
  };
  const files = testFiles(root);

  const simulator = async (budgetMs: number): Promise<Job[]> => {
    const time = secondsOf(budgetMs / simulatorModes.length);
    return shuffled(
      simulatorModes.map((mode) => `npm run sim -- --first ${freshSeed()} --time ${time} ${mode}`.trim()),
    );
  };
  const properties = async (): Promise<Job[]> => {
    const withProperties = files.filter((file) => readFileSync(join(root, file), 'utf8').includes('fast-check'));
    return shuffled(withProperties.map((file) => `PROPERTY_SEED=${freshSeed()} npx vitest run ${file}`));
  };
  const fuzz = async (budgetMs: number): Promise<Job[]> => [
    { command: `npm run fuzz -- --seed ${freshSeed()} --time ${secondsOf(budgetMs * 0.8 - overheadMs)}` },
  ];
  const tests = async (): Promise<Job[]> => {
    const soakFiles = files.filter((file) => /\.(soak|timed\.system)\.test\.ts$/.test(file));
    return shuffled([...soakFiles.map((file) => `npx vitest run --project soak ${file}`), ...widenedTests]);
  };
  const mutations = async (): Promise<Job[]> => {
    const names = randomShuffle(random, await listed('planted'));
    const jobs = [{ command: 'npm run planted -- --compile' }];
    for (let at = 0; at < names.length; at += mutationsPerJob)
      jobs.push({ command: `npm run planted -- ${names.slice(at, at + mutationsPerJob).join(' ')}` });
    return jobs;
  };
  const faults = async (): Promise<Job[]> =>
    shuffled(
      (await listed('faults'))
        .filter((name) => name !== 'churn')
        .map((name) => `npm run faults -- ${name} --seed ${freshSeed()}`),
    );
  const churn = async (budgetMs: number): Promise<Job[]> => {
    // One minute remains to start the nodes, and to finish the last wave.
    const minutes = Math.floor(budgetMs / 60_000) - 1;
    return [{ command: `npm run faults -- churn --trials ${Math.max(churnMinutesMin, minutes)}` }];
  };

  return [
    { name: 'simulator', weight: 4, jobs: simulator },
    { name: 'properties', weight: 1, jobs: properties },
    { name: 'fuzz', weight: 1, jobs: fuzz },
    { name: 'tests', weight: 3, jobs: tests },
    { name: 'mutations', weight: 3, jobs: mutations },
    { name: 'churn', weight: 6, jobs: churn },
    { name: 'faults', weight: 6, jobs: faults },
  ];
}

/** Paths of all test files, relative to `root`. */
function testFiles(root: string, directories: readonly string[] = ['packages', 'test']): string[] {
  return directories.flatMap((directory) =>
    readdirSync(join(root, directory), { withFileTypes: true }).flatMap((entry) => {
      const path = join(directory, entry.name);
      if (entry.isDirectory()) return ['node_modules', 'dist'].includes(entry.name) ? [] : testFiles(root, [path]);
      return entry.name.endsWith('.test.ts') ? [path] : [];
    }),
  );
}
