import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Region } from '../../../support/harness/region.ts';
import { besideSources } from '../../lib/beside-sources.ts';

export const prefix = 'fleet/';
export const bootstrapToken = 'the-bootstrap-token-of-this-scenario';
export const hungMs = 120_000;
const fileCount = 10;
const fileBytes = 256;

export interface Applied {
  /** Null without `--stages`. */
  readonly rollout: { readonly state: string; readonly selected: number } | null;
  /** Between the command and the nodes. */
  readonly bytes: number;
  readonly cpuMs: number;
}

/** A region, and the built checkout from which its nodes, its instances and the pipeline's command come. */
export interface Site {
  readonly region: Region;
  readonly checkout: string;
}

/** The bundled command, as people install it. */
export function binIn(checkout: string): string {
  return join(checkout, 'dist', 'skerry', 'skerry.cjs');
}

/** Runs `skerry apply` in a process of its own. Only the file `release` differs between releases. */
export async function applyRelease(
  { region, checkout }: Site,
  release: string,
  flags: readonly string[] = [],
): Promise<Applied> {
  const directory = join(region.folder, 'config');
  const usageFile = join(region.folder, 'usage.json');
  mkdirSync(directory, { recursive: true });
  for (let index = 1; index < fileCount; index++) writeFileSync(join(directory, `${index}`), 'x'.repeat(fileBytes));
  writeFileSync(join(directory, 'release'), release);
  const env = {
    ...process.env,
    SKERRY_ENDPOINTS: region.nodes.map(({ clientUrl }) => clientUrl).join(),
    SKERRY_ACCESS_TOKEN: bootstrapToken,
    USAGE_FILE: usageFile,
  };
  const node = ['--import', besideSources('../scale/rollout-fleet/traffic.mjs')];
  const args = [...node, binIn(checkout), 'apply', directory, '--prefix', prefix, '-o', 'json', ...flags];
  const { stdout } = await promisify(execFile)(process.execPath, args, { env, timeout: hungMs }).catch(
    (error: Error & { readonly stdout: string }) => {
      throw new Error(`${error.message}${error.stdout.slice(-1_000)}`);
    },
  );
  const { rollout = null } = JSON.parse(stdout) as Partial<Applied>;
  return { rollout, ...(JSON.parse(readFileSync(usageFile, 'utf8')) as Omit<Applied, 'rollout'>) };
}
