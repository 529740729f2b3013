import { getEventListeners } from 'node:events';
import { Readable } from 'node:stream';
import type { Client } from '@skerry/client';
import { bindConfig } from '@skerry/config';
import { followChanges, followOverview, followRolloutStatus } from '@skerry/delivery';
import { election } from '@skerry/recipes';
import { startVirtualCluster, type VirtualCluster } from '@skerry/testing/internal';
import { expect, onTestFinished, test } from 'vitest';

type Open = (db: Client, options: { signal: AbortSignal }, cluster: VirtualCluster) => unknown;

async function start(nodeCount = 1) {
  const cluster = await startVirtualCluster({ regions: { eu: nodeCount } });
  onTestFinished(() => cluster.close());
  return { cluster, db: await cluster.connect() };
}

function loseQuorum(cluster: VirtualCluster, db: Client): void {
  for (const node of cluster.nodes('eu')) if (node !== db.connection!.node) cluster.stop(node);
}

/** Every iterator that the libraries return. */
const iterators: Record<string, Open> = {
  watch: (db, options) => db.watch('k', options),
  watchWhole: (db, options) => db.watchWhole(['k'], options),
  ...Object.fromEntries(
    (['counter', 'boundedCounter', 'setOf', 'map', 'flag', 'multi', 'document'] as const).map(
      (type): [string, Open] => [`${type}.watch`, (db, options) => (db[type] as Client['flag'])('k').watch(options)],
    ),
  ),
  entries: (db, options, cluster) => (loseQuorum(cluster, db), db.entries('k', options)),
  'receipt.changes': async (db, options, cluster) => {
    loseQuorum(cluster, db);
    const { receipt } = await cluster.finish(db.set('k', 'v', { consistent: false }));
    return db.receipt(receipt!).changes(options);
  },
  'a regional observe': (db, options) => election(db, 'e', 'me', { scope: 'region' }).observe(options),
  'a global observe': (db, options) => election(db, 'e', 'me', { scope: 'global' }).observe(options),
  'config.watch': async (db, options, cluster) => {
    const schema = { '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value }) } } as const;
    await db.set('k', '1');
    const config = await bindConfig(await cluster.connect(), { key: 'k', schema });
    onTestFinished(() => config.close());
    return config.watch(options);
  },
  followChanges: (db, options) => followChanges(db, 'app/', options),
  followOverview: (db, options) => followOverview(db, options),
  followRolloutStatus: (db, options) => followRolloutStatus(db, 'app/', options),
};

const cases = Object.entries(iterators).flatMap(([name, open]) =>
  (['return', 'throw'] as const).map((method) => ({ name, open, method })),
);

test.for(cases)('$method ends $name at once, while its reader waits', async ({ name, open, method }) => {
  const { cluster, db } = await start(['entries', 'receipt.changes'].includes(name) ? 3 : 1);
  const { signal } = new AbortController();
  const iterator = ((await open(db, { signal }, cluster)) as AsyncIterable<unknown>)[Symbol.asyncIterator]();
  let hasEnded = false;
  const reading = (async () => {
    while (!(await iterator.next()).done);
    hasEnded = true;
  })();
  await cluster.advance(1_250);
  expect(hasEnded).toBe(false);

  const error = new Error('the visitor has left');
  const left = iterator[method]!(error).catch((thrown: unknown) => thrown);
  await cluster.advance(0);
  expect(hasEnded).toBe(true);
  await reading;
  expect(await left).toEqual(method === 'throw' ? error : { done: true, value: error });
  expect(db.openCount).toBe(0);
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});

test('a client can serve more visitors than it has watches, if each destroys its stream', async () => {
  const cluster = await startVirtualCluster({ clientLimits: { requestsOpenMax: 32, watchesMax: 32 } });
  onTestFinished(() => cluster.close());
  const db = await cluster.connect();
  for (let visitor = 0; visitor <= db.limits!.requestsOpenMax; visitor++) {
    const stream = Readable.from(db.map('k').watch());
    await new Promise((resolve, reject) => stream.on('data', resolve).on('error', reject));
    await cluster.advance(0);
    stream.destroy();
  }
});

test('a signal still makes a watch throw ABORTED', async () => {
  const { db } = await start();
  const controller = new AbortController();
  const watch = db.map('k').watch({ signal: controller.signal });
  await watch.next();
  const next = watch.next();
  controller.abort();
  await expect(next).rejects.toMatchObject({ code: 'ABORTED' });
});
