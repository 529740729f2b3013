import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '@skerry/client';
import { binOf, type Release } from '../../support/harness/builds.ts';
import { addLeaseAndConflict } from '../../scenarios/lib/kept-extras.ts';
import { fill, largeValue } from '../../scenarios/lib/kept.ts';
import { withRegion, type RegionOptions } from '../../support/harness/region.ts';
import { recordAgentCache, recordAgentDirectories } from './agent-directories.ts';
import { recordDelivery } from './delivery.ts';
import { recordDocuments } from './documents.ts';
import { recordExpiry } from './expiry.ts';
import { fixturePath, pack, runCli, settings, writeJson } from './folders.ts';
import { recordGuards } from './guards.ts';
import { recordLinkedRegions } from './linked-regions.ts';
import { recordLostRegion } from './lost-region.ts';
import { recordMaps } from './maps.ts';
import { recordManifest } from './repository.ts';
import { librariesOf, schema } from './service.ts';

/** Every key and ledger entry of a region, in a form that can be stored as JSON. */
export interface Contents {
  readonly keys: readonly { key: string; version: string; value: unknown; view: unknown }[];
  readonly conflicts: readonly unknown[];
}

/** The secrets of the tokens in an access fixture. They are valid nowhere else. */
export type Tokens = Readonly<Record<'admin' | 'reader' | 'revoked', string>>;

/** Access rules have a region of their own, because they would make every other check need a token. */
export const accessRegion: RegionOptions = { nodes: 1, settings: { partitions: 1 } };

/** Reads from the local state of the client's node. */
export async function contentsOf(db: Client): Promise<Contents> {
  const keys = [];
  for await (const { key, version, value, view } of db.entries('', { consistent: false }))
    keys.push({ key, version, value, view: view ?? null });
  const { entries } = await db.conflicts('');
  const conflicts = entries.map(({ key, loser, loserVersion, winner, winnerVersion }) => ({
    key,
    loser,
    loserVersion,
    winner,
    winnerVersion,
  }));
  return JSON.parse(JSON.stringify({ keys, conflicts }, toJson)) as Contents;
}

function toJson(name: string, value: unknown): unknown {
  // The clients that recorded the fixtures lack this field. `actual` and `map` hold the same fact.
  if (name === 'valueType') return undefined;
  if (typeof value === 'bigint') return String(value);
  return value instanceof Uint8Array ? { hex: Buffer.from(value).toString('hex') } : value;
}

/** Builds a release, fills a region of it, and stores the data directories that it leaves behind in `testdata`. */
export async function recordRelease(release: Release): Promise<void> {
  const bin = await binOf(release);
  const fixture = `release-${release}`;
  const directory = fixturePath(fixture);
  mkdirSync(directory);
  // Small journal files make the node move records to its database, where large values are compressed.
  const options = { bin, settings: release === '0.1' ? settings : { ...settings, journalFileBytes: 65_536 } };
  await withRegion(options, async (region) => {
    const db = await region.client();
    await addValues(db, release);
    await addLeaseAndConflict(region);
    const kept = await fill(region, async () => {
      writeJson(fixture, 'contents.json', await contentsOf(db));
      if (release !== '0.1') await runCli(bin, region, ['backup', 'save', join(directory, 'backup.jsonl')]);
    });
    await region.stop();
    pack(region, fixture);
    writeJson(fixture, 'kept.json', kept);
  });
  if (release >= '0.2') await recordAccess(bin, `${fixture}-access`);
  if (release >= '0.3') await recordLinkedRegions(`${fixture}-regions`, release);
  if (release >= '0.4') await recordDelivery(`${fixture}-delivery`, bin);
  if (release >= '0.5') {
    await recordManifest(`${fixture}-manifest`, release);
    await recordAgentDirectories(`${fixture}-agent`, bin);
    await recordBindingCache(`${fixture}-binding`, release);
  }
  if (release >= '0.6') {
    await recordAgentCache(`${fixture}-agent-cache`, bin);
    await recordGuards(`${fixture}-guards`, release);
    await recordLostRegion(`${fixture}-discarded`, release);
  }
  if (release >= '0.7') {
    await recordExpiry(`${fixture}-expiry`, release);
    await recordMaps(`${fixture}-maps`, release);
    await recordDocuments(`${fixture}-documents`, release);
  }
}

/** `binding-cache.system.test.ts` describes the content. */
async function recordBindingCache(fixture: string, release: Release): Promise<void> {
  const { connect, bindConfig } = await librariesOf(release);
  mkdirSync(fixturePath(fixture));
  await withRegion({ name: 'north', nodes: 1, bin: await binOf(release) }, async (region) => {
    const db = await connect({ endpoints: region.nodes.map(({ clientUrl }) => clientUrl) });
    await db.set('shop/default/port', '80');
    await db.set('shop/default/mode', '"slow"');
    await db.set('shop/north/mode', '"fast"');
    const cache = join(fixturePath(fixture), 'cache');
    await (await bindConfig(db, { prefix: ['shop/default/', 'shop/{region}/'], schema, cache })).close();
    await db.close();
  });
}

async function addValues(db: Client, release: Release): Promise<void> {
  await db.set('more/bytes', Uint8Array.of(0xff, 0, 0xfe));
  await db.set('more/empty', '');
  await db.set('more/zürich\n東京', 'ünïcödé');
  await db.counter('more/negative').add(-9_007_199_254_740_991n);
  await db.setOf('more/byte-set', { as: 'bytes' }).add(Uint8Array.of(0xff, 1));
  await db.flag('more/off').disable();
  const note = db.document<{ lines: string[]; nested: { price: number; none: null } }>('more/document');
  await note.change((draft) => void Object.assign(draft, { lines: ['bread'], nested: { price: 1.5, none: null } }));
  await note.change((draft) => void draft.lines.push('milk'));
  if (release === '0.1') return;
  await db.set('more/compressed', largeValue);
  await db.boundedCounter('more/stock').add(5);
  await db.boundedCounter('more/stock').take(2);
  await db.splitPartitions(4);
  const writes = Array.from({ length: 8 }, (_, index) => ({ set: `more/txn-${index}`, value: `part ${index}` }));
  // oxlint-disable-next-line unicorn/no-thenable -- `then` is the success branch of a transaction.
  await db.txn({ then: writes });
}

async function recordAccess(bin: string, fixture: string): Promise<void> {
  const bootstrapToken = 'only-while-recording';
  const small = { ...accessRegion.settings, journalFileBytes: 65_536, bootstrapToken };
  await withRegion({ ...accessRegion, bin, settings: small }, async (region) => {
    const access = (...args: string[]): Promise<string> =>
      runCli(bin, region, ['access', ...args, '--access-token', bootstrapToken, '--output', 'json']);
    const create = async (name: string, role: string) =>
      JSON.parse(await access('token', 'create', name, '--role', role)) as { id: string; token: string };
    await access('role', 'set', 'admin', '--allow', 'read,write,watch,operate:');
    await access('role', 'set', 'reader', '--allow', 'read:kept/', '--requests-per-second', '1000');
    const admin = await create('admin', 'admin');
    const reader = await create('reader', 'reader');
    const revoked = await create('revoked', 'admin');
    await access('token', 'del', revoked.id);
    const listing: unknown = JSON.parse(await access('ls'));
    await region.nodes[0]?.stop();
    pack(region, fixture);
    writeJson(fixture, 'access.json', listing);
    writeJson(fixture, 'tokens.json', { admin: admin.token, reader: reader.token, revoked: revoked.token });
  });
}
