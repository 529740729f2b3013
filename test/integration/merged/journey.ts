/* I33 with real nodes: regions fill one set and one document while they are disconnected. */
import { randomBytes } from 'node:crypto';
import { expect } from 'vitest';
import { cleanedUp } from '../../support/harness/cleanup.ts';
import type { CommandResult } from '../../support/harness/cli.ts';
import { Cluster, type ClusterOptions } from '../../support/harness/cluster.ts';
import { skerry } from '../../support/harness/in-process.ts';
import { inThisProcess } from '../../support/harness/in-this-process.ts';
import type { Region } from '../../support/harness/region.ts';

/** Automerge takes long to load more. */
const documentBytesMax = 900_000;
/** All nodes share one thread. */
const levelMsMax = 120_000;
const bootstrapToken = 'a-token-for-merged-values';

export interface Journey extends Pick<ClusterOptions, 'sizes' | 'link' | 'settings'> {
  /** The regions of the cluster that receives the restore. */
  readonly restoredSizes: readonly number[];
  /** What each region adds to the set, and to the document. */
  readonly bytes: number;
}

function run({ nodes }: Region, line: string, { input = '', token = bootstrapToken } = {}): Promise<CommandResult> {
  return skerry(nodes[0]?.clientUrl ?? '', line.split(' '), { input, env: { SKERRY_ACCESS_TOKEN: token } });
}

function request({ nodes }: Region, line: string, body?: object): Promise<Response> {
  const [method = '', path = ''] = line.split(' ');
  const headers = { authorization: `Bearer ${bootstrapToken}`, 'content-type': 'application/json' };
  const url = `${nodes.at(-1)?.clientUrl.replace('ws:', 'http:')}${path}`;
  return fetch(url, { method, headers, ...(body && { body: JSON.stringify(body) }) });
}

async function elementsIn(region: Region): Promise<readonly string[]> {
  const { view } = (await (await request(region, 'GET /v1/set/m/set')).json()) as { view?: { elements: string[] } };
  return view?.elements ?? [];
}

async function start({
  sizes = [],
  link = 'direct',
  settings,
}: Pick<Journey, 'sizes' | 'link' | 'settings'>): Promise<Cluster> {
  const cluster = await Cluster.start({
    sizes,
    link,
    launcher: inThisProcess,
    settings: { ...settings, bootstrapToken },
  });
  for (const region of cleanedUp(cluster).regions) await region.finalized();
  return cluster;
}

async function merged(journey: Journey): Promise<Cluster> {
  const cluster = await start(journey);
  for (const region of cluster.regions) await cluster.isolate(region);
  for (const region of cluster.regions) {
    const db = await region.client(undefined, { accessToken: bootstrapToken, failover: false });
    for (let at = 0; at < 10; at++) await db.setOf('m/set').add(`${region.name}/${at}`.padEnd(journey.bytes / 10, '.'));
    await db
      .document('m/doc')
      .change(
        (draft) => void (draft[region.name] = new Uint8Array(randomBytes(Math.min(journey.bytes, documentBytesMax)))),
      );
    await db.set(`m/${region.name}`, 'v');
    await db.close();
  }
  await cluster.heal();
  await cluster.joined();
  await cluster.level(levelMsMax);
  return cluster;
}

export async function expectJourney(journey: Journey): Promise<void> {
  const source = await merged(journey);
  const first = source.region(0);
  const elements = await elementsIn(first);
  expect(elements).toHaveLength(10 * source.regions.length);
  const refused = await request(first, 'POST /v1/set/m/set', { add: 'more' });
  expect(await refused.json()).toMatchObject({ detail: expect.stringContaining('remove elements from "m/set"') });
  const listed = (await (await request(first, 'GET /v1/kv?prefix=m/set')).json()) as object;
  expect(listed).toMatchObject({ entries: [{ view: { elements } }] });
  await expectWatched(first, elements.at(-1) ?? '');
  const { out: backup } = await run(first, 'backup save -');
  const { out: exported } = await run(first, 'kv export -');
  expect((await run(first, 'backup verify -', { input: backup })).out).toMatch(/^whole/);
  expect((await request(first, 'POST /v1/set/m/set', { remove: elements[0] })).status).toBe(200);
  for (const key of ['m/set', 'm/doc']) expect((await request(first, `DELETE /v1/kv/${key}`)).status).toBe(200);

  await expectRefusedWithoutOperate(first, backup);
  expect(await run(first, 'kv import -', { input: exported })).toMatchObject({ code: 0, err: '' });
  await source.level(levelMsMax);
  for (const region of source.regions) expect(await elementsIn(region)).toEqual(elements);
  await source.stop();

  const target = (await start({ ...journey, sizes: journey.restoredSizes, link: 'direct' })).region(0);
  expect(await run(target, 'backup restore - --as new', { input: backup })).toMatchObject({ code: 0, err: '' });
  expect((await run(target, 'kv export -')).out === exported).toBe(true);
}

async function expectWatched(region: Region, element: string): Promise<void> {
  let text = '';
  for await (const chunk of (await request(region, 'GET /v1/watch?prefix=m/set&cursor=')).body ?? []) {
    text += Buffer.from(chunk as Uint8Array).toString();
    if (text.slice(-1_000).includes('"cursor"')) break;
  }
  expect(text.includes(element)).toBe(true);
}

async function expectRefusedWithoutOperate(region: Region, backup: string): Promise<void> {
  await run(region, 'access role set writer --allow read,write:');
  const created = await run(region, 'access token create writer --role writer -o json');
  const { token } = JSON.parse(created.out) as { readonly token: string };
  await run(region, `kv del m/${region.name}`);
  const { code, out, err } = await run(
    region,
    'backup restore - --mode merge --expiring-keys restore --reuse-revisions',
    {
      input: backup,
      token,
    },
  );
  expect([code, out]).toEqual([4, expect.stringMatching(/^restored 1 key; .*; 2 failed\n/)]);
  for (const key of ['m/set', 'm/doc']) expect(err).toMatch(new RegExp(`cannot restore ${key}: .*"operate"`));
  expect(await elementsIn(region)).toEqual([]);
}
