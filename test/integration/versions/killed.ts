// The fixtures `release-VERSION-killed` and `release-VERSION-killed-unfinalized`: three nodes that got SIGKILL with unapplied log entries.
import type { Client } from '@skerry/client';
import { expect } from 'vitest';
import { programsOf, type Release } from '../../support/harness/builds.ts';
import { withRegion, type RegionOptions } from '../../support/harness/region.ts';
import { contentsOf } from './contents.ts';
import { deadlineMs } from './expiry.ts';
import { pack, writeJson } from './folders.ts';
import { storedPartition } from './stored-partition.ts';

const partitions = 2;
export const killedRegion: RegionOptions = { settings: { partitions, journalFileBytes: 65_536 } };

/**
 * Below the release's own `clusterVersion`, the log needs the rules of that version. On a busy machine, a node may save its state
 * before the kill. The recording then fails, so delete the fixture and repeat it.
 */
export async function recordKilled(fixture: string, release: Release, clusterVersion: string): Promise<void> {
  const settings = { ...killedRegion.settings, clusterVersion };
  await withRegion({ ...(await programsOf(release)), settings }, async (region) => {
    const db = await region.client();
    // The first use of a document loads its engine, and the nodes would save their state during that pause.
    await Promise.all([writeEveryType(db, 'applied/'), db.set('deleted', 'v'), db.set('swapped', 'old')]);
    await region.settled();
    // An idle node saves its state at once, and a busy one every two seconds. These swaps are logged, but change no key.
    const swap = (at: number): Promise<unknown> => db.swap(`absent-${at}`, 'new', 'old');
    const keepBusy = async (at: number): Promise<void> => {
      for (;;) await swap(at);
    };
    const load = Promise.allSettled(Array.from({ length: 8 }, (_, at) => keepBusy(at)));
    for (let count = 0; count < 20; count++) await swap(0);
    await Promise.all([
      writeEveryType(db, 'unapplied/'),
      db.delete('deleted'),
      db.swap('swapped', 'new', 'old'),
      db.counter('applied/counter').add(4),
      ...(clusterVersion === release ? writeNewerTypes(db, 'unapplied/') : []),
    ]);
    await Promise.all(region.nodes.map((node) => node.kill()));
    await db.close();
    await load;
    pack(region, fixture);
    for (const { dataFolder } of region.nodes) await expectUnappliedLog(dataFolder);
    // The expected contents are those that the release itself recovers.
    for (const node of region.nodes) node.start();
    await region.ready();
    await region.settled();
    writeJson(fixture, 'contents.json', await contentsOf(await region.client()));
  });
}

/** Each partition of a stopped node has log entries beyond its stored state, and that state lacks the write `unapplied/register`. */
export async function expectUnappliedLog(dataFolder: string): Promise<void> {
  const keys: string[] = [];
  for (let partition = 0; partition < partitions; partition++) {
    const { header, lastIndex, userKeys } = await storedPartition(dataFolder, partition);
    expect(lastIndex, dataFolder).toBeGreaterThan(header.applied);
    keys.push(...userKeys);
  }
  expect(keys).toContain('deleted');
  expect(keys).not.toContain('unapplied/register');
}

function writeEveryType(db: Client, prefix: string): Promise<unknown> {
  const parts = Array.from({ length: 4 }, (_, at) => ({ set: `${prefix}txn-${at}`, value: `part ${at}` }));
  return Promise.all([
    db.set(`${prefix}register`, 'v', { message: 'why' }),
    db.counter(`${prefix}counter`).add(3),
    db.boundedCounter(`${prefix}stock`).add(5),
    db.setOf(`${prefix}set`).add('v'),
    db.flag(`${prefix}flag`).enable(),
    db.multi(`${prefix}multi`).set('v'),
    db.document(`${prefix}document`).save({ n: 1 }),
    // oxlint-disable-next-line unicorn/no-thenable -- `then` is the success branch of a transaction.
    db.txn({ then: parts }),
  ]);
}

function writeNewerTypes(db: Client, prefix: string): Promise<unknown>[] {
  return [
    db.map(`${prefix}map`).update({ tea: 2 }),
    db.set(`${prefix}expiring`, 'v', { expiresAtMs: deadlineMs }),
    db.swap(`${prefix}global`, 'v', null, { regions: 'global' }),
  ];
}
