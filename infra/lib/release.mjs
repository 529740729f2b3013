// `npm run test:release`: scale, real faults, third-party programs, the previous release and more seeds.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { addCounts, noTests } from './counts.mjs';
import { installPrograms } from './install-programs.mjs';
import { cacheDirectory, CommandError, root } from './process.mjs';
import { releaseParts } from './release-parts.mjs';
import { ReleaseProgress } from './release-progress.mjs';
import { runSteps } from './steps.mjs';
import { extendPath, missingPrograms, printMissing, programsOfTier } from './system-programs.mjs';
import { parseSelection } from './test-selection.mjs';

/**
 * @import { Part } from './release-parts.mjs'
 * @import { Step } from './steps.mjs'
 */

/** @param {ReadonlyMap<string, Part>} parts */
function usageOf(parts) {
  return `usage: npm run test:release -- [--resume] [--only PART[,PART…]] [--install]

Runs the tests that a release must pass in addition to CI, and reports each part. They need root, the git history, go,
micromamba, python3 and an idle machine. Missing programs are installed into .cache, except for Debian packages.

  --resume      keep the results of the earlier run, and run only the test files that failed, skipped a test or did not run
  --install     also install the missing Debian packages with apt-get; without them, their tests are skipped
  --only PART   run only these parts:

${[...parts].map(([name, { summary }]) => `    ${name.padEnd(12)}${summary}`).join('\n')}`;
}

/** @param {readonly string[]} args */
export async function releaseTier(args) {
  const parts = releaseParts();
  const usage = usageOf(parts);
  const { names, flags } = parseSelection(args, { usage, switches: ['install', 'resume'] });
  if (flags.has('help')) {
    console.log(usage);
    return 0;
  }
  const unknown = names.find((name) => !parts.has(name));
  if (unknown !== undefined)
    throw new CommandError(`--only ${unknown} is not a part; the parts are ${[...parts.keys()].join(', ')}`);
  extendPath();
  const progress = new ReleaseProgress(join(cacheDirectory, 'release-progress.json'), currentCommit());
  const chosen = [...parts].filter(([name]) => names.length === 0 || names.includes(name));
  if (!flags.has('resume')) for (const [name] of chosen) progress.forget(name);
  const pending = () => chosen.filter(([name, { items }]) => progress.pending(name, items).length > 0);
  /** @type {Step[]} */
  const steps = pending().map(([name, part]) => [name, () => runPart(name, part, progress)]);
  if (steps.length > 0) steps.unshift(['installation', () => install({ withDebian: flags.has('install') })]);
  const resume = `npm run test:release -- --resume${names.length > 0 ? ` --only ${names.join(',')}` : ''}`;
  return runSteps(steps, () => [
    '',
    ...progress.table(new Map([...parts].map(([name, { items }]) => [name, items]))),
    ...(pending().length > 0 ? [`\nTo run only what has not passed: ${resume}`] : []),
  ]);
}

/**
 * @param {string} name
 * @param {Part} part
 * @param {ReleaseProgress} progress
 */
async function runPart(name, { items, prepare, run }, progress) {
  const pending = progress.pending(name, items);
  let sinceMs = performance.now();
  let total = (await prepare?.(pending)) ?? noTests;
  if (total.failed > 0) return total;
  await run(pending, (results) => {
    progress.record(name, results, (performance.now() - sinceMs) / 1_000);
    sinceMs = performance.now();
    total = [...results.values()].reduce(addCounts, total);
  });
  return total;
}

/** @param {{ withDebian: boolean }} options */
async function install({ withDebian }) {
  const programs = programsOfTier('release');
  await installPrograms(programs.filter(({ source }) => withDebian || source !== 'Debian'));
  const missing = missingPrograms(programs);
  printMissing(missing);
  if (missing.length > 0) console.log('To install them, run: npm run test:release -- --install');
  return noTests;
}

function currentCommit() {
  const args = ['describe', '--always', '--dirty', '--exclude=*'];
  const { status, stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8' });
  return status === 0 ? stdout.trim() : 'an unknown commit';
}
