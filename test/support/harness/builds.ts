import { execFile, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, symlinkSync, unlinkSync } from 'node:fs';
import { register } from 'node:module';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import type { connect } from '@skerry/client';
import { skerryBin } from './cli.ts';
import { createTestDirectory, removeTestDirectory } from '../directories.mjs';
import { packagePath } from '../package-path.mjs';

/** The commit from which each release is built. */
const commits = {
  '0.1': '23cddb24bbc71edfeb503204a2451a2ed75e7e01',
  '0.2': '2370f032337e342f4a7ab84a535093d050d45c79',
  '0.3': '2dd01220bfe9140d9848df700ab84b69e6115a18',
  '0.4': 'a1783d9a42f11aefa8802824596f87cdae528a66',
  '0.5': '35f64d05f88a34671c13fd62c6fff4d7ecd5911d',
  '0.6': 'ba651f456a76d31678db0f2b732b628e99c22152',
  '0.7': '7fe1fce50bf62bc2e89a8e89a6a576031a1711a9',
  '0.8': '99827127173b8fe54e33116de772204a48b5b5f4',
} as const;

export type Release = keyof typeof commits;

export const releases: readonly Release[] = Object.keys(commits) as Release[];

/** The only release whose nodes and regions must work together with this version. */
export const previousRelease = '0.8' satisfies Release;

/** The version of this checkout. */
export const thisVersion = '0.9';

export const thisCheckout: string = join(dirname(skerryBin), '..', '..');
const run = promisify(execFile);

const cache = join(thisCheckout, 'node_modules', '.cache', 'releases');
/** The directory in which `infra/lib/install.mjs` keeps pnpm and its store. */
const downloads = join(thisCheckout, '.cache');

const directoryOf = (release: Release): string => join(cache, `${release}-${commits[release].slice(0, 12)}`);

/** The reason why one of these releases cannot be built here, or null if all are cached or in the git history. */
export function whyNoBuilds(...needed: readonly Release[]): string | null {
  for (const release of needed) {
    if (existsSync(directoryOf(release))) continue;
    if (spawnSync('git', ['cat-file', '-e', `${commits[release]}^{commit}`], { cwd: thisCheckout }).status !== 0)
      return `version ${release} cannot be built, because commit ${commits[release]} is not in the git history`;
  }
  return null;
}

/** Resolves to the `skerry` command of a release. The first call builds it, and later runs find it in the cache. */
export async function binOf(release: Release): Promise<string> {
  // A bundle starts several times as fast as the modules, but 0.1 has none.
  return join(await checkoutOf(release), release === '0.1' ? 'packages/cli/bin/skerry.mjs' : 'dist/skerry/skerry.cjs');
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
    await compile(release, temporary);
    // `mv` works across file systems, and the rename is atomic, so an interrupted build is never used.
    await run('mv', [temporary, join(staging, 'checkout')]);
    if (!existsSync(directoryOf(release))) renameSync(join(staging, 'checkout'), directoryOf(release));
  } finally {
    removeTestDirectory(temporary);
    removeTestDirectory(staging);
  }
}

/** Runs the steps of the release's `npm run build`, except for the type check, which it has passed and which takes the longest. */
async function compile(release: Release, cwd: string): Promise<void> {
  // Releases since 0.3 keep their downloads in `.cache`, and the earlier ones follow the environment.
  symlinkSync(downloads, join(cwd, '.cache'));
  const env = {
    ...process.env,
    npm_config_cache: join(downloads, 'npm'),
    npm_config_store_dir: join(downloads, 'pnpm', 'store'),
    XDG_CACHE_HOME: downloads,
    XDG_DATA_HOME: downloads,
    XDG_STATE_HOME: downloads,
    // The compiler is a Go program that frees little.
    GOGC: '400',
  };
  const node = (...args: string[]): Promise<unknown> => run(process.execPath, args, { cwd, env });
  await node('-e', "import('./infra/lib/install.mjs').then(({ install }) => install())");
  unlinkSync(join(cwd, '.cache'));
  await node('node_modules/typescript/bin/tsc', '-b', '--noCheck');
  if (release === '0.1') return;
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
