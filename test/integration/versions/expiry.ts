// The fixtures `*-expiry`: a node with live and hidden values of every type, its backup and its export.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '@skerry/client';
import { withRegion, type RegionOptions } from '../../support/harness/region.ts';
import { fixturePath, pack, runCli } from './folders.ts';
import { binOfVersion, librariesOf, type Version } from './service.ts';

export const expiryRegion: RegionOptions = { nodes: 1, settings: { partitions: 1, journalFileBytes: 65_536 } };
export const deadlineMs: number = Date.UTC(2_200);
/** The keys under both `hidden/` and `live/`, in order. */
export const names = ['counter', 'document', 'flag', 'multi', 'register', 'set'] as const;

export async function recordExpiry(fixture: string, version: Version): Promise<void> {
  const directory = fixturePath(fixture);
  mkdirSync(directory);
  const [bin, { connect }] = [await binOfVersion(version), await librariesOf(version)];
  await withRegion({ ...expiryRegion, bin, connect }, async (region) => {
    await runCli(bin, region, ['upgrade', 'finalize']);
    const db = await region.client();
    for (const prefix of ['hidden/', 'live/']) await addValues(db, prefix);
    for (const name of names) await db.expireAt(`hidden/${name}`, Date.UTC(2_020));
    await runCli(bin, region, ['backup', 'save', join(directory, 'backup.jsonl')]);
    await runCli(bin, region, ['kv', 'export', join(directory, 'export.jsonl'), '--format', 'jsonl']);
    await region.stop();
    pack(region, fixture);
  });
}

async function addValues(db: Client, prefix: string): Promise<void> {
  const options = { expiresAtMs: deadlineMs };
  await db.counter(`${prefix}counter`).add(3, options);
  await db.document(`${prefix}document`).change((draft) => void (draft['n'] = 1), options);
  await db.flag(`${prefix}flag`).enable(options);
  await db.multi(`${prefix}multi`).set('v', options);
  await db.set(`${prefix}register`, 'v', options);
  await db.setOf(`${prefix}set`).add('v', options);
}
