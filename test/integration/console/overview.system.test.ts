import { connect, type Client } from '@skerry/client';
import { followOverview, readOverview, type PrefixOverview, type RolloutClient } from '@skerry/delivery';
import { rolloutKeys } from '@skerry/protocol';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { ErrorNode } from '../errors/node.ts';
import { createToken, putReports } from './records.ts';

const bootstrapToken = 'a-token-that-is-long-enough-for-everybody';
const patiently = { timeout: 15_000, interval: 10 };
const unhealthy = { state: 'unhealthy', reason: 'bad timeout' } as const;

let node: ErrorNode;
let root: Client;

beforeAll(async () => {
  node = await ErrorNode.start({ config: { bootstrapToken } });
  root = await connect({ endpoints: [node.server.clientUrl], accessToken: bootstrapToken });
});

afterAll(async () => {
  await root?.close();
  await node?.stop();
});

async function clientWith(name: string, rules: Readonly<Record<string, readonly string[]>>): Promise<Client> {
  const { clientUrl } = node.server;
  const accessToken = await createToken({ clientUrl, accessToken: bootstrapToken }, name, rules);
  const db = await connect({ endpoints: [clientUrl], accessToken });
  onTestFinished(() => db.close());
  return db;
}

/** Returns a function that gives the latest overview of a prefix, or throws the error that ended the stream. */
function follow(db: RolloutClient): (prefix: string) => PrefixOverview | undefined {
  const stop = new AbortController();
  let latest: readonly PrefixOverview[] = [];
  let failure: Error | null = null;
  const following = (async (): Promise<void> => {
    const options = { tickMs: 10, blocking: false, timeoutMs: 3_000, signal: stop.signal };
    for await (latest of followOverview(db, options));
  })().catch((error: Error) => void (failure = error));
  onTestFinished(() => {
    stop.abort();
    return following;
  });
  return (prefix) => {
    if (failure !== null) throw failure;
    return latest.find((overview) => overview.prefix === prefix);
  };
}

/** Stores an open rollout with the ID `a1`, whose controller has come and gone. */
async function abandonRollout(prefix: string): Promise<void> {
  const keys = rolloutKeys(prefix);
  const changes = [{ key: `${prefix}app`, value: 'x'.repeat(200_000), replaces: null }];
  await root.set(keys.start('a1'), JSON.stringify({ id: 'a1', changes, bakeMs: 1, hasHeartbeat: true }));
  await root.set(keys.current, JSON.stringify({ id: 'a1' }));
  await root.set(keys.attendance('a1'), JSON.stringify({ region: 'region-1' }));
}

test('superseded reports do not count, and the instances of an unreachable region are unknown', async () => {
  await putReports(root, 'count/', [
    {},
    unhealthy,
    { state: 'baking', recovering: true },
    { region: 'lost' },
    { region: 'lost', ...unhealthy },
    { region: 'lost', ...unhealthy },
    { region: 'lost', via: 'region-1', earlier: ['p5'] },
  ]);
  await root.set(rolloutKeys('count/').report('broken'), '{');
  expect(await readOverview(root)).toEqual([{ prefix: 'count/', instances: 6, unhealthy: 2, unknown: 2, open: null }]);
});

test('an open rollout is followed while it is unattended, attended, held, failed and aborted', async () => {
  const keys = rolloutKeys('open/');
  const overviewOf = follow(root);
  const open = (): unknown => overviewOf('open/')?.open;
  const running = { id: 'a1', held: false, unattended: false, failure: null };
  await abandonRollout('open/');
  await expect.poll(open, patiently).toEqual({ ...running, unattended: true });
  await root.set(keys.heartbeat('a1', 'c1'), '');
  await expect.poll(open, patiently).toEqual(running);
  await root.set(keys.held('a1'), '');
  await root.delete(keys.heartbeat('a1', 'c1'));
  const failure = { name: 'web-0', process: 'p0', region: 'region-1', reason: 'bad timeout', afterMs: 5 };
  await root.set(keys.failure('a1', 'web-0'), JSON.stringify(failure));
  await expect.poll(open, patiently).toEqual({ ...running, held: true, failure });
  await root.set(keys.abort('a1'), JSON.stringify({ reason: 'failed', author: null, timeMs: 1 }));
  await expect.poll(open, patiently).toBeNull();
});

test('a rollout that a controller of 0.4 runs is not unattended', async () => {
  await abandonRollout('legacy/');
  await root.set(rolloutKeys('legacy/').legacyProbe, 'nonce');
  const overview = (await readOverview(root)).find(({ prefix }) => prefix === 'legacy/');
  expect(overview?.open).toMatchObject({ id: 'a1', unattended: false });
});

test('a token sees changes under the prefixes that it may read, with or without the right to watch', async () => {
  const prefixes = ['rights/both/', 'rights/read/', 'rights/watch/', 'rights/none/'];
  for (const prefix of prefixes) await putReports(root, prefix, [{}]);
  const db = await clientWith('mixed', {
    'rights/both/': ['read', 'watch'],
    'rights/read/': ['read'],
    'rights/watch/': ['watch'],
  });
  const overviewOf = follow(db);
  const counts = (): unknown => prefixes.map((prefix) => overviewOf(prefix)?.unhealthy);
  await expect.poll(counts, patiently).toEqual([0, 0, undefined, undefined]);
  for (const prefix of prefixes) await putReports(root, prefix, [unhealthy]);
  await expect.poll(counts, patiently).toEqual([1, 1, undefined, undefined]);
  expect(await readOverview(await clientWith('operator', { '': ['operate'] }))).toEqual([]);
});

test('following 2,000 instances and an open rollout reads no report again, and never the candidate', async () => {
  await putReports(
    root,
    'large/',
    Array.from({ length: 2_000 }, () => ({})),
  );
  await abandonRollout('large/');
  const db = await clientWith('large', { 'large/': ['read', 'watch'] });
  const read = { valueBytes: 0, sweeps: 0 };
  const counting = {
    runtime: db.runtime,
    regions: db.regions.bind(db),
    watch: db.watch.bind(db),
    async get(...args: Parameters<Client['get']>) {
      const response = await db.get(...args);
      read.valueBytes += response.value?.length ?? 0;
      return response;
    },
    async list(...args: Parameters<Client['list']>) {
      const page = await db.list(...args);
      for (const { value } of page.entries) read.valueBytes += value?.length ?? 0;
      if (args[0].endsWith('/rollout/') && args[1]?.after === '') read.sweeps++;
      return page;
    },
    async *entries(...args: Parameters<Client['entries']>) {
      for await (const entry of db.entries(...args)) {
        read.valueBytes += entry.value?.length ?? 0;
        yield entry;
      }
    },
  };
  const overviewOf = follow(counting as unknown as RolloutClient);
  await expect.poll(() => overviewOf('large/')?.instances, patiently).toBe(2_000);
  await putReports(root, 'large/', [unhealthy]);
  await expect.poll(() => overviewOf('large/'), patiently).toMatchObject({ unhealthy: 1, open: { unattended: true } });
  await expect.poll(() => read.sweeps, patiently).toBeGreaterThan(1);
  expect(read.valueBytes).toBeLessThan(10_000);
});

test('a cluster below 0.4 has no prefixes', { tags: 'slow' }, async () => {
  const old = await ErrorNode.start({ config: { clusterVersion: '0.3' } });
  onTestFinished(() => old.stop());
  const db = await connect({ endpoints: [old.server.clientUrl] });
  onTestFinished(() => db.close());
  expect(await readOverview(db)).toEqual([]);
});

test('the stream fails when the region stops responding', { tags: 'slow' }, async () => {
  const dying = await ErrorNode.start();
  const db = await connect({ endpoints: [dying.server.clientUrl] });
  onTestFinished(() => db.close());
  await putReports(db, 'shop/', [{}]);
  const stream = followOverview(db, { tickMs: 10, blocking: false, timeoutMs: 1_000 });
  expect((await stream.next()).value).toMatchObject([{ instances: 1 }]);
  await dying.stop();
  await expect(stream.next()).rejects.toMatchObject({ code: 'TIMEOUT' });
});
