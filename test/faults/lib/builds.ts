import { execFile, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import type { connect } from '@skerry/client';
import { skerryBin } from './region-node.ts';

/** The commit from which each release is built. */
const commits = {
  '0.1': '23cddb24bbc71edfeb503204a2451a2ed75e7e01',
  '0.2': '2370f032337e342f4a7ab84a535093d050d45c79',
} as const;

export type Release = keyof typeof commits;

/** The only release whose nodes and regions must work together with this version. */
export const previousRelease: Release = '0.2';

const root = join(dirname(skerryBin), '..', '..');
const run = promisify(execFile);

const directoryOf = (release: Release): string =>
  join(root, 'node_modules', '.cache', 'releases', commits[release].slice(0, 12));

/** This file is written last, so an interrupted build is never used. */
const markerOf = (release: Release): string => join(directoryOf(release), '.built');

/** The reason why one of these releases cannot be built here, or null if all are cached or in the git history. */
export function whyNoBuilds(...releases: readonly Release[]): string | null {
  for (const release of releases) {
    if (existsSync(markerOf(release))) continue;
    if (spawnSync('git', ['cat-file', '-e', `${commits[release]}^{commit}`], { cwd: root }).status !== 0)
      return `version ${release} cannot be built, because commit ${commits[release]} is not in the git history`;
  }
  return null;
}

/** Resolves to the `skerry` command of a release. The first call builds it, and later runs find it in the cache. */
export async function binOf(release: Release): Promise<string> {
  return join(await checkoutOf(release), 'packages', 'cli', 'bin', 'skerry.mjs');
}

/** Resolves to the directory of a release's built checkout. */
export async function checkoutOf(release: Release): Promise<string> {
  if (!existsSync(markerOf(release))) await build(release);
  return directoryOf(release);
}

/** Builds in a temporary directory, because TypeScript does not resolve a package's own imports below `node_modules`. */
async function build(release: Release): Promise<void> {
  const directory = directoryOf(release);
  const temporary = mkdtempSync(join(tmpdir(), 'skerry-builds-'));
  try {
    await run('sh', ['-c', 'git archive "$1" | tar x -C "$2"', 'sh', commits[release], temporary], { cwd: root });
    await run('node', ['infra/run.mjs', 'build'], { cwd: temporary });
    rmSync(directory, { recursive: true, force: true });
    mkdirSync(dirname(directory), { recursive: true });
    // Unlike `renameSync`, `mv` works across file systems.
    await run('mv', [temporary, directory]);
    writeFileSync(markerOf(release), '');
  } finally {
    rmSync(temporary, { recursive: true, force: true });
  }
}

/** Resolves to the `connect` function of a release's client library. */
export async function clientOf(release: Release): Promise<typeof connect> {
  await binOf(release);
  const library = pathToFileURL(join(directoryOf(release), 'packages', 'client', 'dist', 'index.js'));
  return ((await import(library.href)) as { connect: typeof connect }).connect;
}
