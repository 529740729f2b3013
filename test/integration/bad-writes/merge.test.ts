/* Local backups and their merge, on real nodes in virtual time. `drill.ts` runs the commands against processes. */
import { assertPresent, clientId, DecodeError, nodeId } from '@skerry/base';
import { connectWith, type Client } from '@skerry/client';
import { plantBug, type VirtualCluster } from '@skerry/testing/internal';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { startCli } from '../../../packages/apps/cli/src/testing/test-cli.ts';
import { BackupMerge } from '../../../packages/apps/server/src/admin/backup-merge.ts';
import { MergeError } from '../../../packages/apps/server/src/index.ts';
import { contentsOf, type Contents } from '../merged/oversized-values.ts';
import { backupsOf, merged, restoreKeys } from './backups.ts';

const local = { consistent: false } as const;
const expiresAtMs = Date.UTC(2_999);
const timing = { tickMs: 250, heartbeatTicks: 1, electionTicksMin: 4, electionTicksMax: 8 };

/** The contents of an empty cluster after the restore of the backup. */
async function restoredContents(backup: string): Promise<Contents> {
  const cli = await startCli();
  await restoreKeys(cli, backup);
  return contentsOf(cli.db);
}

function connectTo(cluster: VirtualCluster, node: string): Promise<Client> {
  const host = cluster.host(node.replace(/-\d+$/, ''));
  return cluster.finish(connectWith(host, { endpoints: [`ws://${node}/client`], discover: false }));
}

/** Changes a value of every type, and sets and changes deadlines. */
async function writeAllTypes(db: Client, name: string, options: { readonly consistent: boolean }): Promise<void> {
  await db.set(`m/register/${name}`, name, { ...options, expiresAtMs });
  await db.set(`m/renewed/${name}`, name, options);
  await db.expireAt(`m/renewed/${name}`, expiresAtMs, options);
  await db.counter('m/counter').add(1, options);
  await db.setOf('m/set').add(name, options);
  await db.map('m/map').update({ [name]: 1 }, options);
  await db.multi('m/multi').set(name, options);
  await db.flag(`m/flag/${name}`).enable(options);
  await db.document('m/document').change((draft) => void (draft[name] = 1), options);
  if (options.consistent) await db.boundedCounter('m/bounded').add(10);
}

test('the merged backups of halted regions restore what a corrected build would have replicated, except the bad write', async () => {
  const { cluster } = await startCli({ nodes: [1, 1, 1], partitions: 2 });
  const regions = ['region-1', 'region-2', 'region-3'];
  const [one, two, three] = (await Promise.all(regions.map((region) => cluster.connect(region)))) as [
    Client,
    Client,
    Client,
  ];
  const bug = plantBug(cluster, { kind: 'throw', key: 'm/bad', value: 'poison', isRemoteOnly: true });
  await writeAllTypes(one, 'before', { consistent: true });
  for (const key of ['m/bad', 'm/deleted', 'm/deleted-pending', 'm/overwritten', 'm/contested'])
    await one.set(key, 'old');
  await cluster.converged();
  // Each region now has writes that no other region has.
  cluster.cut('region-3');
  await writeAllTypes(three, 'cut', { consistent: true });
  await three.delete('m/deleted');
  await three.set('m/contested', 'earlier');
  await one.set('m/bad', 'poison');
  await cluster.advance(1_000);
  await writeAllTypes(one, 'after', { consistent: true });
  await one.set('m/contested', 'later');
  for (const value of ['newer', 'newest']) await one.set('m/overwritten', value);
  await cluster.advance(1_000);
  await writeAllTypes(two, 'pending', local);
  await two.delete('m/deleted-pending', local);
  await two.setOf('m/set').remove('before', local);
  await one.set('m/leased', 'x', { lease: (await one.lease(3_600_000, { key: 'm/leased' })).id });
  const backups = await backupsOf(cluster, 2);
  expect(backups['region-2-1']).toMatch(/"kind":"halted".*"skerry":"pending"/s);

  const [backup, warnings] = await merged(backups, ['m/bad']);
  expect(warnings).toMatch(/^Warning: these keys had concurrent writes\..*: m\/contested\n$/);
  const restored = await restoredContents(backup);
  expect(restored['m/counter']).toMatchObject({ total: 4n });
  bug.correct();
  await cluster.restart('region-2');
  await cluster.restart('region-3');
  cluster.heal();
  await cluster.converged();
  const { 'm/leased': _, ...replicated } = await contentsOf(one);
  expect(restored).toEqual({ ...replicated, 'm/bad': { value: ['old'] } });
  expect(
    await restoredContents((await merged(Object.fromEntries(Object.entries(backups).toReversed()), ['m/bad']))[0]),
  ).toEqual(restored);
  expect((await merged(backups))[1]).toContain('halted at these keys, which --without does not name: m/bad\n');
  await expect(merged(backups, ['m/typo'])).rejects.toThrow(
    'no backup has the key "m/typo". The replicas have halted at: m/bad',
  );
});

test('the key of a bad write keeps the writes of the regions that have not applied it', async () => {
  const { cluster, db } = await startCli({ nodes: [1, 1] });
  await db.counter('m/bad').add(1);
  await cluster.converged();
  // The replay of a halting replica starts at its saved state, and must not meet the bug.
  await cluster.advance(2_000);
  plantBug(cluster, { kind: 'throw', key: 'm/bad', on: ['region-1'] });
  cluster.cut('region-2');
  await db.counter('m/bad').add(10, local);
  await (await cluster.connect('region-2')).counter('m/bad').add(100);
  const [backup] = await merged(await backupsOf(cluster, 1), ['m/bad']);
  expect(await restoredContents(backup)).toMatchObject({ 'm/bad': { total: 101n } });
});

test('a key whose tombstone was collected does not return from the backup of a node that missed the delete', async () => {
  const { cluster, db } = await startCli({ timing: { ...timing, tombstoneKeepMs: 1_000 } });
  await db.set('m/deleted', 'old');
  await db.counter('m/counter').add(5);
  const stale = assertPresent((await backupsOf(cluster, 1))['region-1-1'], 'a backup');
  await db.delete('m/deleted');
  await db.delete('m/counter');
  await db.set('m/kept', 'new');
  await cluster.advance(30_000);
  const current = assertPresent((await backupsOf(cluster, 1))['region-1-1'], 'a backup');
  expect(current).not.toContain('m/deleted');
  const [backup] = await merged({ stale, current });
  expect(Object.keys(await restoredContents(backup))).toEqual(['m/kept']);
});

test('the backup of a node without a quorum restores its pending writes, and a merge counts those of two nodes once', async () => {
  const { cluster, db } = await startCli({ nodes: [5] });
  await writeAllTypes(db, 'before', { consistent: true });
  await cluster.converged();
  for (const node of ['region-1-3', 'region-1-4', 'region-1-5']) cluster.stop(node);
  await cluster.advance(3_000);
  await writeAllTypes(await connectTo(cluster, 'region-1-1'), 'pending', local);
  // The client repeats a write at another node, which has not heard of it.
  const { network, machines } = assertPresent(cluster.regions[0], 'a region');
  network.cut(nodeId('region-1-1'), nodeId('region-1-2'));
  network.cut(nodeId('region-1-2'), nodeId('region-1-1'));
  const change = { type: 'counter', action: 'add', amount: 10 } as const;
  const operation = { kind: 'update', key: 'm/counter', change, ...local } as const;
  const id = {
    client: clientId(`${cluster.wallMs.toString(16).padStart(12, '0')}${'0'.repeat(20)}`),
    sequence: 1,
    answeredBelow: 1,
    retry: true,
  };
  for (const { node } of [...machines.values()].slice(0, 2))
    await cluster.finish(assertPresent(node, 'a node').requests.ask({ operation, id, timeoutMs: null }, null).answer);
  const backups = await backupsOf(cluster, 1);
  const [single, both] = [
    await restoredContents(backups['region-1-1'] ?? ''),
    await restoredContents((await merged(backups))[0]),
  ];
  network.healAll();
  await cluster.restart('region-1');
  await cluster.converged();
  const promoted = await contentsOf(await cluster.connect());
  expect(promoted['m/counter']).toMatchObject({ total: 12n });
  expect([single, both]).toEqual([promoted, promoted]);
});

test('the backup of a node that hosts some partitions names the others, which a merge adds', async () => {
  const cli = await startCli({ nodes: [4], partitions: 4, replication: 1, timing });
  for (let at = 0; at < 20; at++) await cli.db.set(`m/${at}`, 'v');
  await cli.cluster.advance(20_000);
  const backups = await backupsOf(cli.cluster, 4);
  const [name = '', input = ''] = Object.entries(backups).find(([, text]) => text.includes('"missing"')) ?? [];
  const lacks = expect.stringMatching(/^Warning: the backup lacks \d of 4 partitions \([\d, ]+\)/);
  expect(await cli.line('backup verify -', { input })).toMatchObject({ code: 4, err: lacks });
  await expect(merged({ [name]: input }, [], false)).rejects.toThrow(/there is no backup of .*--allow-incomplete/);
  const [partial, absent] = await merged({ [name]: input });
  expect(absent).toMatch(/^Warning: there is no backup of (region-1\/region-1-\d[,.] ){3}/);
  expect(await cli.line('backup verify -', { input: partial })).toMatchObject({ code: 4, err: lacks });
  const [whole, warnings] = await merged(backups, [], false);
  expect([await restoredContents(whole), warnings]).toEqual([await contentsOf(cli.db), '']);
});

test('a merge refuses backups that would lose data together', async () => {
  const { cluster } = await startCli();
  const { 'region-1-1': first = '' } = await backupsOf(cluster, 1);
  for (const [find, replace, message] of [
    ['"prefix":""', '"prefix":"a/"', 'differs from the first backup in --prefix or --with-access'],
    ['"prefix":""', '"prefix":"","access":true', 'differs from the first backup in --prefix or --with-access'],
    ['"cluster":"test"', '"cluster":"other"', 'is a backup of cluster other'],
    ['"nodes"', '"other"', 'Save it with --local'],
    ['"applied":', '"applied":1', 'checksum mismatch'],
  ] as const)
    await expect(merged({ first, second: first.replace(find, replace) })).rejects.toThrow(message);
});

test('arbitrary bytes in place of a state, a causal context or a pending write give a typed error, or a backup', () => {
  const bytes = fc.uint8Array({ maxLength: 40 }).map((all) => Buffer.from(all).toString('base64'));
  const header = { cluster: 'test', region: 'r', node: 'n', prefix: '', timeMs: 0 };
  const property = fc.property(bytes, bytes, fc.boolean(), (knowledge, write, hasReplica) => {
    const merge = new BackupMerge();
    const replica = { skerry: 'replica', partition: 0, modulus: 1, applied: 1, preparedKeys: [], knowledge };
    const lines = hasReplica
      ? [replica, { skerry: 'state', key: 'k', state: write }]
      : [{ skerry: 'pending', key: 'k', write }];
    for (const line of lines) merge.addLine(line, header);
    try {
      expect([...merge.finish(header, new Set()).pieces].join('')).toContain('"skerry":"end"');
    } catch (error) {
      expect(error).toSatisfy((thrown) => thrown instanceof MergeError || thrown instanceof DecodeError);
    }
  });
  fc.assert(property);
});
