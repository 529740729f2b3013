import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '@skerry/client';
import { programsOf, type Release } from '../../support/harness/builds.ts';
import { addLeaseAndConflict } from '../../scenarios/lib/kept-extras.ts';
import { fill, largeValue } from '../../scenarios/lib/kept.ts';
import { withRegion, type RegionOptions } from '../../support/harness/region.ts';
import { recordAgentCache, recordAgentDirectory, recordSecretDirectory } from './agent-directories.ts';
import { contentsOf } from './contents.ts';
import { recordDelivery } from './delivery.ts';
import { recordDocuments } from './documents.ts';
import { recordExpiry } from './expiry.ts';
import { fixturePath, pack, runCli, settings, writeJson } from './folders.ts';
import { recordGlobalCalls } from './global-calls.ts';
import { recordGuards } from './guards.ts';
import { recordKilled } from './killed.ts';
import { recordLinkedRegions } from './linked-regions.ts';
import { recordLocalBackups } from './local-backups.ts';
import { recordLostRegion } from './lost-region.ts';
import { recordMaps } from './maps.ts';
import { recordFrames } from './record-frames.ts';
import { recordManifest } from './repository.ts';
import { librariesOf, schema } from './service.ts';

/** The secrets of the tokens in an access fixture. They are valid nowhere else. */
export type Tokens = Readonly<Record<'admin' | 'reader' | 'revoked', string>>;

/** Access rules have a region of their own, because they would make every other check need a token. */
export const accessRegion: RegionOptions = { nodes: 1, settings: { partitions: 1 } };

/** The recorder of each fixture of a release, by the end of the fixture's name. */
const recorders: Readonly<Record<string, (fixture: string, release: Release) => Promise<void>>> = {
  '': recordRegion,
  '-access': recordAccess,
  '-regions': recordLinkedRegions,
  '-killed': (fixture, release) => recordKilled(fixture, release, release),
  '-killed-unfinalized': (fixture, release) => recordKilled(fixture, release, oldestClusterVersions[release]),
  '-local': recordLocalBackups,
  '-delivery': recordDelivery,
  '-manifest': recordManifest,
  '-agent-link': (fixture, release) => recordAgentDirectory(fixture, release, 'link'),
  '-agent-volume': (fixture, release) => recordAgentDirectory(fixture, release, 'volume'),
  '-agent-secrets': recordSecretDirectory,
  '-agent-cache': recordAgentCache,
  '-binding': recordBindingCache,
  '-guards': recordGuards,
  '-discarded': recordLostRegion,
  '-expiry': recordExpiry,
  '-maps': recordMaps,
  '-documents': recordDocuments,
  '-global': recordGlobalCalls,
};

/** The lowest cluster version at which a release runs. */
const oldestClusterVersions: Readonly<Record<Release, string>> = { '0.8': '0.3' };

/** Records the fixtures of a release that `testdata` lacks, with that release's own programs. */
export async function recordRelease(release: Release): Promise<void> {
  for (const [suffix, record] of Object.entries(recorders)) {
    const fixture = `release-${release}${suffix}`;
    if (!existsSync(fixturePath(fixture))) await record(fixture, release);
  }
  await recordFrames(release);
}

async function recordRegion(fixture: string, release: Release): Promise<void> {
  const programs = await programsOf(release);
  mkdirSync(fixturePath(fixture));
  // Small journal files make the node move records to its database, where large values are compressed.
  await withRegion({ ...programs, settings: { ...settings, journalFileBytes: 65_536 } }, async (region) => {
    const db = await region.client();
    await addValues(db);
    await addLeaseAndConflict(region);
    const kept = await fill(region, async () => {
      writeJson(fixture, 'contents.json', await contentsOf(db));
      await runCli(programs.bin, region, ['backup', 'save', join(fixturePath(fixture), 'backup.jsonl')]);
    });
    await region.stop();
    pack(region, fixture);
    writeJson(fixture, 'kept.json', kept);
  });
}

/** `binding-cache.system.test.ts` describes the content. */
async function recordBindingCache(fixture: string, release: Release): Promise<void> {
  const { connect, bindConfig } = await librariesOf(release);
  mkdirSync(fixturePath(fixture));
  await withRegion({ name: 'north', nodes: 1, ...(await programsOf(release)) }, async (region) => {
    const db = await connect({ endpoints: region.nodes.map(({ clientUrl }) => clientUrl) });
    await db.set('shop/default/port', '80');
    await db.set('shop/default/mode', '"slow"');
    await db.set('shop/north/mode', '"fast"');
    const cache = join(fixturePath(fixture), 'cache');
    await (await bindConfig(db, { prefix: ['shop/default/', 'shop/{region}/'], schema, cache })).close();
    await db.close();
  });
}

async function addValues(db: Client): Promise<void> {
  await db.set('more/bytes', Uint8Array.of(0xff, 0, 0xfe));
  await db.set('more/empty', '');
  await db.set('more/zürich\n東京', 'ünïcödé');
  await db.counter('more/negative').add(-9_007_199_254_740_991n);
  await db.setOf('more/byte-set', { as: 'bytes' }).add(Uint8Array.of(0xff, 1));
  await db.flag('more/off').disable();
  const note = db.document<{ lines: string[]; nested: { price: number; none: null } }>('more/document');
  await note.change((draft) => void Object.assign(draft, { lines: ['bread'], nested: { price: 1.5, none: null } }));
  await note.change((draft) => void draft.lines.push('milk'));
  await db.set('more/compressed', largeValue);
  await db.boundedCounter('more/stock').add(5);
  await db.boundedCounter('more/stock').take(2);
  await db.splitPartitions(4);
  const writes = Array.from({ length: 8 }, (_, index) => ({ set: `more/txn-${index}`, value: `part ${index}` }));
  // oxlint-disable-next-line unicorn/no-thenable -- `then` is the success branch of a transaction.
  await db.txn({ then: writes });
}

async function recordAccess(fixture: string, release: Release): Promise<void> {
  const { bin } = await programsOf(release);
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
