// The fixture `release-VERSION-delivery`: a node with an issuer, a schema and an open rollout, its backup, and the directory of an agent.
import { isUtf8 } from 'node:buffer';
import {
  chmodSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { runAs, setUpDelivery } from '../../scenarios/lib/delivery.ts';
import type { Author } from '../../scenarios/lib/feature-load.ts';
import { askOnce } from '../../scenarios/lib/kept-extras.ts';
import { OpenRollout } from '../../scenarios/lib/open-rollout.ts';
import { programsOf, type Release } from '../../support/harness/builds.ts';
import { withRegion, type RegionOptions } from '../../support/harness/region.ts';
import { fixturePath, pack, readJson, writeJson } from './folders.ts';
import { bootstrapToken } from './linked-regions.ts';

export const deliveryRegion: RegionOptions = {
  nodes: 1,
  settings: { partitions: 1, journalFileBytes: 65_536, bootstrapToken },
};

/** A lease that the JWT owns, and its key. */
export const lease = { lease: 'of-the-jwt', key: 'jobs/leader' };

export interface Recorded {
  readonly user: Author;
  /** What {@link listingsOf} returned. */
  readonly listings: object;
}

/** An entry of the agent's directory: a symbolic link, a file, or else a directory. Git would not keep the modes. */
interface Entry {
  readonly path: string;
  readonly mode: number;
  readonly link?: string;
  readonly text?: string;
  /** The content of a binary file. */
  readonly base64?: string;
}

/** The output of the commands that list access rules, schemas and history. */
export async function listingsOf(run: (line: string) => Promise<string>): Promise<object> {
  const list = async (line: string): Promise<unknown> => JSON.parse(await run(`${line} -o json`));
  return {
    access: await list('access ls'),
    schemas: await list('schema ls'),
    history: await list('kv history shop/ --prefix'),
  };
}

/** The agent is killed while it runs the candidate of the open rollout. */
export async function recordDelivery(fixture: string, release: Release): Promise<void> {
  const { bin, connect } = await programsOf(release);
  mkdirSync(fixturePath(fixture));
  await withRegion({ ...deliveryRegion, bin, connect }, async (region) => {
    const operator = { bin, accessToken: bootstrapToken };
    const user = await setUpDelivery(region, operator);
    await askOnce(region, { kind: 'leaseGrant', ...lease, ttlMs: 24 * 3_600_000 }, user.accessToken);
    const db = await region.client(region.nodes, { accessToken: user.accessToken });
    await db.set(lease.key, 'on a lease', { lease: lease.lease });
    const rollout = new OpenRollout({ regions: [region] }, { bin, accessToken: user.accessToken });
    try {
      await rollout.open();
    } finally {
      await rollout.close();
    }
    const listings = await listingsOf((line) => runAs(region, operator, line));
    await runAs(region, operator, `backup save ${join(fixturePath(fixture), 'backup.jsonl')} --with-access`);
    await region.stop();
    pack(region, fixture);
    writeJson(fixture, 'recorded.json', { user, listings } satisfies Recorded);
    packAgent(fixture, region.folder, [`files-${region.name}`, `.files-${region.name}.skerry`]);
  });
}

/** Stores these paths below `root` in the fixture. The first is the agent's `--dir`. */
export function packAgent(fixture: string, root: string, paths: readonly string[]): void {
  writeJson(
    fixture,
    'agent.json',
    paths.flatMap((path) => entriesOf(root, path)),
  );
}

function entriesOf(root: string, path: string): Entry[] {
  const stats = lstatSync(join(root, path));
  const entry = { path, mode: stats.mode & 0o777 };
  if (stats.isSymbolicLink()) return [{ ...entry, link: readlinkSync(join(root, path)) }];
  if (stats.isFIFO()) return [];
  if (stats.isFile()) {
    const bytes = readFileSync(join(root, path));
    return [isUtf8(bytes) ? { ...entry, text: bytes.toString() } : { ...entry, base64: bytes.toString('base64') }];
  }
  const names = readdirSync(join(root, path)).filter((name) => !name.startsWith('LOCK'));
  return [entry, ...names.flatMap((name) => entriesOf(root, join(path, name)))];
}

/** Recreates the agent's files below `root`, and returns the name of its `--dir`. */
export function unpackAgent(fixture: string, root: string): string {
  const entries = readJson<Entry[]>(fixture, 'agent.json');
  for (const { path, mode, link, text, base64 } of entries) {
    const target = join(root, path);
    if (link !== undefined) symlinkSync(link, target);
    else if (text !== undefined) writeFileSync(target, text);
    else if (base64 !== undefined) writeFileSync(target, base64, 'base64');
    else mkdirSync(target);
    if (link === undefined) chmodSync(target, mode);
  }
  return entries[0]?.path ?? '';
}
