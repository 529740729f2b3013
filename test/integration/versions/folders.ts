import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { startCli } from '../../support/harness/cli.ts';
import { outputOf } from '../../support/harness/program.ts';
import type { Region, RegionOptions } from '../../support/harness/region.ts';
import { createTestDirectory } from '../../support/directories.mjs';

const home = join(import.meta.dirname, 'testdata');
/** Lock files, which LMDB and the node recreate. */
const passing = ['data.mdb-lock', 'LOCK'];
/** Few log entries are kept, so that the data directories also exercise snapshots and log compaction. */
export const settings: NonNullable<RegionOptions['settings']> = { partitions: 2, limits: { logKeepEntries: 20 } };

const recordedReleases = ['0.1', '0.2', '0.3', '0.4', '0.5', '0.6', '0.7', '0.8'];

/** The recorded releases, beginning with `first`. */
export function releasesFrom(first: string): string[] {
  return recordedReleases.slice(recordedReleases.indexOf(first));
}

/** The directory of a fixture: `release-VERSION` was written by a release, and `format-NUMBER` by a commit between releases. */
export function fixturePath(fixture: string): string {
  return join(home, fixture);
}

/** Copies a fixture's data directories to a new temporary directory, where a `Region` or `Cluster` expects them. */
export function unpack(fixture: string): string {
  const folder = createTestDirectory('versions');
  for (const file of readdirSync(fixturePath(fixture), { recursive: true, encoding: 'utf8' })) {
    if (!file.endsWith('.gz')) continue;
    const target = join(folder, file.slice(0, -'.gz'.length));
    mkdirSync(dirname(target), { recursive: true });
    writeFileSync(target, gunzipSync(readFileSync(join(fixturePath(fixture), file))));
  }
  return folder;
}

/** Stores the data directories of a stopped region as a fixture. It never overwrites one. */
export function pack({ nodes }: Region, fixture: string): void {
  for (const { name, dataFolder } of nodes) {
    const to = join(fixturePath(fixture), name);
    mkdirSync(to, { recursive: true });
    for (const part of readdirSync(dataFolder).filter((file) => !passing.includes(file)))
      writeFileSync(join(to, `${part}.gz`), gzipSync(readFileSync(join(dataFolder, part)), { level: 9 }), {
        flag: 'wx',
      });
  }
}

export function readJson<T>(fixture: string, name: string): T {
  return JSON.parse(readFileSync(join(fixturePath(fixture), name), 'utf8')) as T;
}

export function writeJson(fixture: string, name: string, value: unknown): void {
  writeFileSync(join(fixturePath(fixture), name), `${JSON.stringify(value, null, 2)}\n`);
}

/** Runs a command of the CLI `bin` against the first node of a region, and resolves to its standard output. */
export async function runCli(bin: string, { nodes }: Region, args: readonly string[]): Promise<string> {
  const endpoint = ['--endpoint', nodes[0]?.clientUrl ?? ''];
  return outputOf(startCli([...args, ...endpoint], { bin, isAttached: true }));
}
