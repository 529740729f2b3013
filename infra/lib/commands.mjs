import { randomInt } from 'node:crypto';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { packArchive } from './archive.mjs';
import { compileTestProgram, installAndBuild } from './build.mjs';
import { compat } from './compat.mjs';
import { install } from './install.mjs';
import { packTarballs } from './pack.mjs';
import { CommandError, printError, root, run, runTool } from './process.mjs';
import { releaseTier } from './release.mjs';
import { extendPath } from './system-programs.mjs';
import { checkTier, systemTier, testTier, virtualTier } from './tiers.mjs';

/** @typedef {(args: readonly string[]) => Promise<number>} Command Resolves to the exit code. */

/** @type {Record<string, Command>} */
const commands = {
  start,
  test: testTier,
  check: checkTier,
  'ci:virtual': virtualTier,
  'ci:system': systemTier,
  'test:release': releaseTier,
  compat,
  soak: testProgram('soak'),
  faults: testProgram('scenarios'),
  planted: testProgram('planted'),
  bench: testProgram('bench'),
  sim,
  fuzz,
  generate,
  screenshots,
  build,
  prepare: build,
  pack,
};

/**
 * Resolves to the exit code.
 * @param {string} name
 * @param {readonly string[]} args
 */
export async function runCommand(name, args) {
  try {
    const command = Object.hasOwn(commands, name) ? commands[name] : undefined;
    if (command === undefined) throw new CommandError(`usage: node infra/run.mjs ${Object.keys(commands).join('|')}`);
    return await command(args);
  } catch (error) {
    printError(error);
    return 1;
  }
}

/** @type {Command} */
async function start(args) {
  await installAndBuild();
  // `skerry dev` runs in this process, so that signals reach its supervisor directly.
  const entry = join(root, 'dist', 'skerry', 'skerry.cjs');
  process.argv = [process.execPath, entry, 'dev', ...args];
  const { default: ended } = await import(pathToFileURL(entry).href);
  await ended;
  return Number(process.exitCode ?? 0);
}

async function build() {
  await installAndBuild();
  return 0;
}

/**
 * The command that compiles and runs the program in `test/NAME`.
 * @param {string} name
 * @returns {Command}
 */
function testProgram(name) {
  return async (args) => {
    await installAndBuild();
    extendPath();
    return run(process.execPath, [await compileTestProgram(name), ...args]);
  };
}

/** @type {Command} */
async function generate(args) {
  await install();
  return run(process.execPath, [join(root, 'infra', 'generate', 'run.mjs'), ...args]);
}

/** @type {Command} */
async function sim(args) {
  await installAndBuild();
  // A simulation makes much short-lived garbage. A larger young generation saves a sixth of its time.
  const flags = ['--min-semi-space-size=32', '--max-semi-space-size=64'];
  return run(process.execPath, [
    ...flags,
    join(root, 'packages', 'verification', 'simulator', 'bin', 'sim.mjs'),
    ...args,
  ]);
}

const packUsage = 'usage: npm run pack -- [--only packages|archive] [--allow-unsupported-node]';

/** @type {Command} */
async function pack(args) {
  const { only, 'allow-unsupported-node': allowsUnsupported } = parseFlags(args, packUsage, {
    only: { type: 'string' },
    'allow-unsupported-node': { type: 'boolean', default: false },
  });
  if (only !== undefined && only !== 'packages' && only !== 'archive') throw new CommandError(packUsage);
  const code = (await build()) || (only === 'archive' ? 0 : await packTarballs());
  return code || only === 'packages' ? code : packArchive({ isRequired: only === 'archive', allowsUnsupported });
}

const fuzzUsage = 'usage: npm run fuzz -- [--time 60s] [--seed N] [--only NAME]';

/** @type {Command} */
async function fuzz(args) {
  if (args.includes('--help')) {
    console.log(fuzzUsage);
    return 0;
  }
  const { time, seed, only } = parseFlags(args, fuzzUsage, {
    time: { type: 'string', default: '60s' },
    seed: { type: 'string', default: String(randomInt(2 ** 31)) },
    only: { type: 'string' },
  });
  const [, amount, unit] = /^(\d+)([smh])$/.exec(time) ?? [];
  if (amount === undefined) throw new CommandError(`--time ${time} is not a duration such as 30s, 10m or 2h`);
  if (!/^\d+$/.test(seed)) throw new CommandError(`--seed ${seed} is not an integer`);
  console.log(`npm run fuzz -- --time ${time} --seed ${seed}${only === undefined ? '' : ` --only '${only}'`}`);
  await install();
  const seconds = Number(amount) * (unit === 'h' ? 3_600 : unit === 'm' ? 60 : 1);
  const env = { FUZZ_SECONDS: `${seconds}`, FUZZ_SEED: seed, ...(only === undefined ? {} : { FUZZ_ONLY: only }) };
  return runTool('vitest/vitest.mjs', ['run', '--reporter=verbose', 'test/fuzz/fuzz.test.ts'], { env });
}

/**
 * @template {NonNullable<import('node:util').ParseArgsConfig['options']>} Options
 * @param {readonly string[]} args
 * @param {string} usage
 * @param {Options} options
 */
function parseFlags(args, usage, options) {
  try {
    return parseArgs({ args: [...args], options }).values;
  } catch {
    throw new CommandError(usage);
  }
}

/** Recreates the pictures in docs/console from the views that the console's tests visit. */
async function screenshots() {
  await installAndBuild();
  const env = { SKERRY_SCREENSHOTS: join(root, 'docs', 'console') };
  return runTool('vitest/vitest.mjs', ['run', 'test/integration/console'], { env });
}
