// `npm run test:release`: the tests that are too slow for CI, or need programs that CI does not install.
import { readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { compileTestProgram } from './build.mjs';
import { installCompatPrograms, programsNeededBy } from './compat.mjs';
import { addCounts, noTests, oneFailure } from './counts.mjs';
import { installNewestNode, installPrograms } from './install-programs.mjs';
import { CommandError, root, run } from './process.mjs';
import { extendPath, missingPrograms, programsOfTier } from './system-programs.mjs';
import { findTestFiles, parseSelection } from './test-selection.mjs';
import { printMissing, runCounted, runSteps, vitest } from './tiers.mjs';

/**
 * @import { Counts } from './counts.mjs'
 * @import { Step } from './tiers.mjs'
 * @typedef {object} Part
 * @property {string} summary
 * @property {(files: readonly string[]) => Promise<Counts>} run
 * @property {string} [directory] The part runs the release tests below this directory that no earlier part has.
 */

/** @type {Readonly<Record<string, Part>>} */
const parts = {
  node: { summary: 'the smoke test on the newest Node.js', run: onNewestNode },
  clients: {
    summary: 'etcd and Consul tools, differential tests against the real servers, and file watchers behind an agent',
    directory: 'test/compat/',
    run: withCompatPrograms,
  },
  versions: {
    summary: 'upgrades, downgrades and clients, with builds of the earlier releases',
    directory: 'test/integration/versions/',
    run: withReleaseBuilds,
  },
  faults: {
    summary: 'short runs of the fault scenarios that CI does not run',
    directory: 'test/integration/faults/',
    run: runFaults,
  },
  fleet: {
    summary:
      'tests of scale with time limits: 10,000 instances, a rollout to 2,000, 24 regions, and a plan of 200 prefixes',
    directory: 'test/integration/fleet/',
    run: runOneAtATime,
  },
  http: { summary: 'schemathesis, and the Go and Java examples', directory: 'test/integration/http/', run: runFiles },
  monitoring: {
    summary: 'the metrics gate and the alerts, with a real Prometheus',
    directory: 'test/integration/monitoring/',
    run: runFiles,
  },
  system: {
    summary: 'slow system tests: the tutorial, backups under load, autoscaling, NATS topologies, installation from git',
    directory: '',
    run: runFiles,
  },
  slow: { summary: 'the files of which CI runs only a part', run: withSlowTests },
  kubernetes: { summary: 'every row of the Kubernetes scenario on 1.34, with its time limits', run: onKubernetes },
};

const usage = `usage: npm run test:release -- [--only PART[,PART…]] [--install]

Runs the tests that a release must pass in addition to CI. They need root, the git history, go, micromamba and python3,
and take 65 minutes on two idle cores, or twice that on slow ones. Missing programs are installed into .cache, except for
Debian packages.

  --install     also install the missing Debian packages with apt-get; without them, their tests are skipped
  --only PART   run only these parts:

${Object.entries(parts)
  .map(([name, { summary }]) => `    ${name.padEnd(12)}${summary}`)
  .join('\n')}`;

/** @param {readonly string[]} args */
export async function releaseTier(args) {
  const { names, flags } = parseSelection(args, { usage, switches: ['install'] });
  if (flags.has('help')) {
    console.log(usage);
    return 0;
  }
  const unknown = names.find((name) => !Object.hasOwn(parts, name));
  if (unknown !== undefined)
    throw new CommandError(`--only ${unknown} is not a part; the parts are ${Object.keys(parts).join(', ')}`);
  extendPath();
  const files = testFiles(/\.release\.test\.ts$/);
  const chosen = Object.entries(parts).filter(([name]) => names.length === 0 || names.includes(name));
  /** @type {Step[]} */
  const steps = chosen.map(([name, part]) => [name, () => part.run(files.filter((file) => partOf(file) === part))]);
  if (chosen.some(([name, { directory }]) => directory !== undefined || name === 'slow'))
    steps.unshift(['installation', () => install({ withDebian: flags.has('install') })]);
  return runSteps(steps);
}

/** @param {RegExp} pattern */
function testFiles(pattern) {
  return ['packages', 'test', 'infra'].flatMap((directory) => findTestFiles(directory, pattern));
}

/** Runs the files whole, because a slow test may continue from the state that an earlier test left. */
async function withSlowTests() {
  const files = testFiles(/\.test\.ts$/).filter((file) =>
    /\btags: .*'slow'|\/short-run\.ts'/.test(readFileSync(join(root, file), 'utf8')),
  );
  const isSystem = (/** @type {string} */ file) => file.endsWith('.system.test.ts');
  return addCounts(
    await vitest('fast*', ['--project', 'long', ...files.filter((file) => !isSystem(file))]),
    await vitest('system*', files.filter(isSystem)),
  );
}

/** @param {string} file */
function partOf(file) {
  return Object.values(parts).find(({ directory }) => directory !== undefined && file.startsWith(directory));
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

/** @param {readonly string[]} files */
function runFiles(files) {
  return vitest('release', files);
}

/**
 * The aging scenario runs alone. Its processes read a file whenever they read a clock, so beside a scenario that fills
 * both cores, its nodes cannot complete a handshake in time.
 * @param {readonly string[]} files
 */
async function runFaults(files) {
  const aging = 'test/integration/faults/age.release.test.ts';
  return addCounts(await runFiles([aging]), await runFiles(files.filter((file) => file !== aging)));
}

/**
 * For files that each fill two cores, and whose calls must not time out.
 * @param {readonly string[]} files
 */
function runOneAtATime(files) {
  return runFiles(['--no-file-parallelism', ...files]);
}

/** @param {readonly string[]} files */
async function withCompatPrograms(files) {
  return addCounts(await installCompatPrograms(await programsNeededBy(files)), await runFiles(files));
}

/** @param {readonly string[]} files */
async function withReleaseBuilds(files) {
  const code = await run(process.execPath, [await compileTestProgram('faults', 'build-releases')]);
  return code === 0 ? runOneAtATime(files) : oneFailure;
}

async function onNewestNode() {
  const bin = await installNewestNode();
  const env = { PATH: [bin, process.env['PATH']].join(delimiter) };
  return runCounted([join(bin, 'node'), 'infra/run.mjs', 'test', 'test/integration/smoke'], env);
}

async function onKubernetes() {
  return runCounted([process.execPath, await compileTestProgram('faults'), 'kubernetes', '--only', '1.34']);
}
