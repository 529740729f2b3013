import { execFile, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, symlinkSync, unlinkSync } from 'node:fs';
import { register } from 'node:module';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import type { connect } from '@skerry/client';
import type { lock } from '@skerry/recipes';
import { skerryBin } from './cli.ts';
import { createTestDirectory, removeTestDirectory } from '../directories.mjs';
import { packagePath } from '../package-path.mjs';

/** The only release whose programs must work together with this version. Older releases are tested only by their recorded data. */
export const previousRelease = '0.8';

export type Release = typeof previousRelease;

/** The commit from which the release is built. */
const commits: Readonly<Record<Release, string>> = { '0.8': '99827127173b8fe54e33116de772204a48b5b5f4' };

/** The version of this checkout. */
export const thisVersion = '0.9';

export const thisCheckout: string = join(dirname(skerryBin), '..', '..');
const run = promisify(execFile);

const cache = join(thisCheckout, 'node_modules', '.cache', 'releases');
/** The directory in which `infra/lib/install.mjs` keeps pnpm and its store. */
const downloads = join(thisCheckout, '.cache');

const directoryOf = (release: Release): string => join(cache, `${release}-${commits[release].slice(0, 12)}`);

/** The reason why a release cannot be built here, or null if it is cached or in the git history. */
export function whyNoBuilds(release: Release): string | null {
  if (existsSync(directoryOf(release))) return null;
  const { status } = spawnSync('git', ['cat-file', '-e', `${commits[release]}^{commit}`], { cwd: thisCheckout });
  return status === 0
    ? null
    : `version ${release} cannot be built, because commit ${commits[release]} is not in the git history`;
}

/** Resolves to the `skerry` command of a release. The first call builds it, and later runs find it in the cache. */
export async function binOf(release: Release): Promise<string> {
  return join(await checkoutOf(release), 'dist/skerry/skerry.cjs');
}

/** Resolves to the directory of a release's built checkout. */
export async function checkoutOf(release: Release): Promise<string> {
  if (!existsSync(directoryOf(release))) await build(release);
  return directoryOf(release);
}

/**
 * Builds in a temporary directory, because TypeScript does not resolve a package's own imports below `node_modules`. That
 * directory is on the file system of this checkout's pnpm store, so pnpm links the packages instead of copying them.
 */
async function build(release: Release): Promise<void> {
  for (const directory of [cache, downloads]) mkdirSync(directory, { recursive: true });
  const [temporary, staging] = [createTestDirectory('builds', downloads), createTestDirectory('builds', cache)];
  try {
    await run('sh', ['-c', 'git archive "$1" | tar x -C "$2"', 'sh', commits[release], temporary], {
      cwd: thisCheckout,
    });
    await compile(temporary);
    // `mv` works across file systems, and the rename is atomic, so an interrupted build is never used.
    await run('mv', [temporary, join(staging, 'checkout')]);
    if (!existsSync(directoryOf(release))) renameSync(join(staging, 'checkout'), directoryOf(release));
  } finally {
    removeTestDirectory(temporary);
    removeTestDirectory(staging);
  }
}

/** Runs the steps of the release's `npm run build`, except for the type check, which it has passed and which takes the longest. */
async function compile(cwd: string): Promise<void> {
  symlinkSync(downloads, join(cwd, '.cache'));
  // The compiler is a Go program that frees little.
  const env = { ...process.env, GOGC: '400' };
  const node = (...args: string[]): Promise<unknown> => run(process.execPath, args, { cwd, env });
  await node('-e', "import('./infra/lib/install.mjs').then(({ install }) => install())");
  unlinkSync(join(cwd, '.cache'));
  await node('node_modules/typescript/bin/tsc', '-b', '--noCheck');
  await node('-e', "import('./infra/lib/console.mjs').then(({ buildConsole }) => buildConsole()).then(process.exit)");
  await node('infra/pack/dist/main.js');
}

/** Under vitest, packages resolve to their TypeScript sources, but Node itself loads a release and needs its compiled files. */
const compiledReleases = `export const resolve = (specifier, context, next) =>
  next(specifier, context.parentURL?.includes('/.cache/releases/') ? { ...context, conditions: ['node', 'import'] } : context);`;

/** Imports a compiled module of a release's package. */
export async function importOf(release: Release, name: string, module: string): Promise<object> {
  await checkoutOf(release);
  register(`data:text/javascript,${encodeURIComponent(compiledReleases)}`);
  return (await import(pathToFileURL(packagePath(directoryOf(release), name, `dist/${module}.js`)).href)) as object;
}

/** Resolves to the `connect` function of a release's client library. */
export async function loadConnect(release: Release): Promise<typeof connect> {
  return ((await importOf(release, 'client', 'index')) as { connect: typeof connect }).connect;
}

/** Resolves to the `lock` function of a release, which needs a client of the same release. */
export async function loadLock(release: Release): Promise<typeof lock> {
  return ((await importOf(release, 'recipes', 'index')) as { lock: typeof lock }).lock;
}

/** Resolves to the options with which a `Region` or `Cluster` runs only the programs of a release. */
export async function programsOf(
  release: Release,
): Promise<{ readonly bin: string; readonly connect: typeof connect }> {
  return { bin: await binOf(release), connect: await loadConnect(release) };
}
