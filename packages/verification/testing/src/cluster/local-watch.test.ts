/* Watches with `consistent: false`, as an application uses them on real nodes. */
import { assertPresent, hashText, nodeId, utf8Decode } from '@skerry/base';
import { connectWith, type Client, type WatchBatch, type WatchedChange, type WatchOptions } from '@skerry/client';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { VirtualClusterOptions } from './options.ts';
import { startVirtualCluster, type VirtualCluster } from './virtual-cluster.ts';

const local = { consistent: false } as const;
const timing = { tickMs: 50, heartbeatTicks: 1, electionTicksMin: 4, electionTicksMax: 8 };

async function start(options: VirtualClusterOptions = {}): Promise<VirtualCluster> {
  const cluster = await startVirtualCluster({ regions: { eu: 3 }, history: false, timing, ...options });
  onTestFinished(() => cluster.close());
  return cluster;
}

/** Connects a client that uses only these nodes, the first one first. */
function connectTo(cluster: VirtualCluster, ...nodes: string[]): Promise<Client> {
  const endpoints = nodes.map((node) => `ws://${node}/client`);
  return cluster.finish(connectWith(cluster.host('eu'), { endpoints, discover: false }));
}

/** Cuts the links between the node and its peers, and returns the function that heals them. */
function isolate(cluster: VirtualCluster, node: string): () => void {
  const { network } = assertPresent(cluster.regions[0], 'a region');
  for (const other of cluster.nodes('eu').filter((one) => one !== node)) {
    network.cut(nodeId(node), nodeId(other));
    network.cut(nodeId(other), nodeId(node));
  }
  return () => network.healAll();
}

function collect<T>(watch: AsyncIterable<T>): T[] {
  const items: T[] = [];
  void (async () => {
    for await (const item of watch) items.push(item);
  })().catch((error: unknown) => expect(error).toMatchObject({ code: 'CLOSED' }));
  return items;
}

function describeEvent({ key, value, expired, pending }: WatchedChange<string | Uint8Array>): string {
  const text = value instanceof Uint8Array ? utf8Decode(value) : value;
  return `${key}=${text ?? (expired ? 'expired' : 'deleted')}${pending ? '?' : ''}`;
}

/** Watches `app/`. `news` returns the events since its last call, and marks a pending one with `?`. */
function follow(db: Client, options: WatchOptions<'text'> = local): { batches: WatchBatch[]; news: () => string[] } {
  const batches = collect(db.watch('app/', { prefix: true, fromNow: options.cursor === undefined, ...options }));
  let taken = 0;
  const news = (): string[] =>
    batches.slice(taken, (taken = batches.length)).flatMap(({ events }) => events.map(describeEvent));
  return { batches, news };
}

/** Watches `app/` with a whole watch, and returns a function that describes the copy after each batch that changed it. */
function followWhole(db: Client): () => string[] {
  const batches = collect(db.watchWhole(['app/'], { prefix: true, ...local }));
  return () => {
    const copy = new Map<string, string>();
    const states = batches.map(({ events, isState }) => {
      if (isState) copy.clear();
      for (const event of events)
        if (event.value === null) copy.delete(event.key);
        else copy.set(event.key, describeEvent(event));
      return [...copy.values()].toSorted().join(' ');
    });
    return states.filter((state, at) => state !== states[at - 1]);
  };
}

describe('with several partitions', () => {
  const partitions = 3;

  test('a pending write and a pending delete arrive marked, advance no cursor, and arrive again when they are promoted', async () => {
    const cluster = await start({ partitions });
    const db = await connectTo(cluster, 'eu-1');
    await db.txn({ then: ['app/kill', 'app/old'].map((key) => ({ set: key, value: 'off' })) });
    const [running, ordinary, whole] = [follow(db), follow(db, {}), followWhole(db)];
    await cluster.advance(100);
    const heal = isolate(cluster, 'eu-1');
    await cluster.advance(3_500);
    const cursor = running.batches.at(-1)?.cursor;
    await db.set('app/kill', 'on', local);
    await db.delete('app/old', local);
    await db.set('other', 'on', local);
    await cluster.advance(10);
    expect(running.news()).toEqual(['app/kill=on?', 'app/old=deleted?']);
    expect(running.batches.at(-1)?.cursor).toBe(cursor);
    const [late, lateWhole] = [follow(db, { ...local, cursor: '' }), followWhole(db)];
    await cluster.advance(3_000);
    expect(late.news().toSorted()).toEqual(['app/kill=on?', 'app/old=deleted?']);
    expect([running.news(), ordinary.news(), lateWhole()]).toEqual([[], [], ['app/kill=on?']]);
    heal();
    await cluster.converged();
    await cluster.advance(100);
    for (const { news } of [running, late, ordinary])
      expect(news().toSorted()).toEqual(['app/kill=on', 'app/old=deleted']);
    expect(whole()).toEqual(['app/kill=off app/old=off', 'app/kill=on? app/old=off', 'app/kill=on?', 'app/kill=on']);
  });

  test('a watch that moves to a node without the writes gets the value of that node, or a delete', async () => {
    const cluster = await start({ partitions });
    const [writer, db] = [await connectTo(cluster, 'eu-1'), await connectTo(cluster, 'eu-1', 'eu-2')];
    await writer.set('app/kill', 'off');
    const [{ news, batches }, whole] = [follow(db), followWhole(db)];
    await cluster.advance(100);
    expect(db.connection?.node).toBe('eu-1');
    isolate(cluster, 'eu-1');
    await writer.set('app/kill', 'on', local);
    await writer.set('app/new', 'on', local);
    await cluster.advance(10);
    expect(news()).toEqual(['app/kill=on?', 'app/new=on?']);
    const resumed = follow(await connectTo(cluster, 'eu-3'), { ...local, cursor: batches.at(-1)?.cursor ?? '' });
    cluster.stop('eu-1');
    await cluster.advance(3_000);
    expect(news().toSorted()).toEqual(['app/kill=off', 'app/new=deleted']);
    expect(batches.filter(({ reset }) => reset !== undefined)).toEqual([]);
    expect(whole().at(-1)).toBe('app/kill=off');
    expect([resumed.batches[0]?.reset, resumed.news()]).toEqual(['last', ['app/kill=off']]);
  });
});

test.each([1, 3])(
  'a kill switch stays on while one node is dead and the others are cut apart, whatever the other calls do (%i partitions)',
  async (partitions) => {
    const cluster = await start({ partitions });
    const db = await connectTo(cluster, 'eu-1', 'eu-2', 'eu-3');
    await db.set('app/kill', 'off');
    const [{ news }, whole] = [follow(db), followWhole(db)];
    await cluster.advance(100);
    cluster.stop('eu-3');
    isolate(cluster, 'eu-1');
    const blocked = db.set('other', 'on');
    await cluster.advance(3_000);
    await db.set('app/kill', 'on', local);
    for (let round = 0; round < 10; round++) await cluster.finish(db.get('other', { blocking: false }));
    // This read cannot complete either, and needs no leader, so it moves the main connection.
    const read = { ...local, r: 2, blocking: false };
    expect(db.connection?.node).toBe('eu-1');
    for (let round = 0; round < 20 && db.connection?.node === 'eu-1'; round++)
      await cluster.finish(db.get('other', read));
    expect(db.connection?.node).toBe('eu-2');
    await cluster.advance(1_000);
    expect([news(), whole()]).toEqual([['app/kill=on?'], ['app/kill=off', 'app/kill=on?']]);
    assertPresent(cluster.regions[0], 'a region').network.healAll();
    await cluster.finish(blocked);
    await cluster.advance(3_000);
    expect([news(), whole().slice(2)]).toEqual([['app/kill=on'], ['app/kill=on']]);
  },
);

test('a watch leaves a node that is cut off for one that has a leader', async () => {
  const cluster = await start();
  const [db, majority] = [await connectTo(cluster, 'eu-1', 'eu-2', 'eu-3'), await connectTo(cluster, 'eu-2')];
  const { news } = follow(db);
  await cluster.advance(100);
  isolate(cluster, 'eu-1');
  await cluster.finish(majority.set('app/kill', 'on'));
  await cluster.advance(5_000);
  expect(news()).toEqual(['app/kill=on']);
});

test('a pending write hides older committed changes, and gives way to the newer one that it loses to', async () => {
  const cluster = await start();
  const [db, majority] = [await connectTo(cluster, 'eu-1'), await connectTo(cluster, 'eu-2')];
  const [{ news }, whole] = [follow(db), followWhole(db)];
  await cluster.advance(100);
  const heal = isolate(cluster, 'eu-1');
  await majority.set('app/wins', 'older');
  await cluster.advance(10);
  await db.set('app/wins', 'mine', local);
  await db.set('app/loses', 'mine', local);
  await cluster.advance(10);
  await majority.set('app/loses', 'newer');
  expect(news()).toEqual(['app/wins=mine?', 'app/loses=mine?']);
  heal();
  await cluster.converged();
  expect(news().toSorted()).toEqual(['app/loses=newer', 'app/wins=mine']);
  expect(whole().join()).not.toContain('older');
  expect(whole().at(-1)).toBe('app/loses=newer app/wins=mine');
});

test('a rejected write is taken back, although nothing is committed', async () => {
  const cluster = await start({ timing: { ...timing, sessionIdleQuorumlessMs: 2_000, sessionIdleMs: 2_000 } });
  const [db, majority] = [await connectTo(cluster, 'eu-1'), await connectTo(cluster, 'eu-2')];
  await majority.set('app/kill', 'off');
  const [{ news }, whole] = [follow(db), followWhole(db)];
  await cluster.advance(100);
  const heal = isolate(cluster, 'eu-1');
  const { receipt = '' } = await db.set('app/kill', 'on', local);
  for (let round = 0; round < 4; round++) {
    await cluster.advance(3_000);
    await majority.set('other', 'on', local);
  }
  heal();
  await cluster.converged();
  expect(await cluster.finish(db.receipt(receipt).state())).toMatchObject({ state: 'rejected' });
  expect(news()).toEqual(['app/kill=on?', 'app/kill=off']);
  expect(whole()).toEqual(['app/kill=off', 'app/kill=on?', 'app/kill=off']);
});

test('the watches of every type follow the pending writes that another node has pushed', async () => {
  const cluster = await start({ regions: { eu: 4 } });
  const [db, writer] = [await connectTo(cluster, 'eu-1'), await connectTo(cluster, 'eu-2')];
  await writer.counter('count').add(5);
  const watches = [db.counter('count'), db.setOf('tags'), db.flag('flag'), db.multi('multi'), db.map('map')].map(
    (handle) => collect<unknown>(handle.watch(local)),
  );
  const document = collect(db.document('document').watch(local));
  await cluster.advance(100);
  for (const node of ['eu-3', 'eu-4']) cluster.stop(node);
  await writer.counter('count').add(2, local);
  await writer.setOf('tags').add('a', local);
  await writer.flag('flag').enable(local);
  await writer.multi('multi').set('a', local);
  await writer.map('map').update({ a: 1 }, local);
  await writer.document('document').change((draft) => (draft['a'] = 1), local);
  await cluster.advance(1_000);
  const values = [7n, ['a'], true, { values: ['a'] }, { a: 1 }, { a: 1 }];
  const latest = (): unknown[] => [...watches, document].map((items) => items.at(-1));
  expect(latest()).toMatchObject(values.map((value) => ({ value, pending: true })));
  await cluster.restart('eu-3');
  await cluster.advance(2_000);
  expect(latest()).toMatchObject(values.map((value) => ({ value })));
  for (const item of latest()) expect(item).not.toHaveProperty('pending');
});

test('deadlines pass without a quorum, and the values return when the clock is set back', async () => {
  const cluster = await start();
  const db = await connectTo(cluster, 'eu-1');
  await db.set('app/stored', 'on', { expiresInMs: 60_000 });
  const [running, ordinary] = [follow(db), follow(db, {})];
  for (const node of ['eu-2', 'eu-3']) cluster.stop(node);
  await db.set('app/pending', 'on', { ...local, expiresInMs: 60_000 });
  await cluster.advance(1_000);
  expect(running.news()).toEqual(['app/pending=on?']);
  cluster.moveClock(60_000);
  await cluster.advance(500);
  const [late, whole] = [follow(db, { ...local, cursor: '' }), followWhole(db)];
  await cluster.advance(500);
  for (const { news } of [running, late])
    expect(news().toSorted()).toEqual(['app/pending=expired?', 'app/stored=expired?']);
  expect([whole(), ordinary.news()]).toEqual([[''], []]);
  cluster.moveClock(-60_000);
  await cluster.advance(500);
  expect(running.news().toSorted()).toEqual(['app/pending=on?', 'app/stored=on']);
});

test('a renewed value expires at its last deadline without a quorum', async () => {
  const cluster = await start();
  const db = await connectTo(cluster, 'eu-1');
  for (const expiresInMs of [10_000, 60_000]) await db.set('app/session', 'on', { expiresInMs });
  const { news } = follow(db);
  for (const node of ['eu-2', 'eu-3']) cluster.stop(node);
  await cluster.advance(1_000);
  cluster.moveClock(30_000);
  await cluster.advance(500);
  expect(news()).toEqual([]);
  cluster.moveClock(30_000);
  await cluster.advance(500);
  expect(news()).toEqual(['app/session=expired?']);
});

test('a state has all pending writes before its last page, and a move with too many of them sends a new state', async () => {
  const cluster = await start();
  const [writer, db] = [await connectTo(cluster, 'eu-1'), await connectTo(cluster, 'eu-1', 'eu-2')];
  await writer.set('app/stored', 'on');
  isolate(cluster, 'eu-1');
  await Promise.all(Array.from({ length: 1_100 }, (_, at) => writer.set(`app/${at}`, 'on', local)));
  const { batches, news } = follow(db, { ...local, cursor: '' });
  await cluster.advance(100);
  expect(batches.map(({ reset }) => reset)).toEqual(['more', 'more', 'last']);
  expect(new Set(news()).size).toBe(1_101);
  cluster.stop('eu-1');
  await cluster.advance(2_000);
  expect([batches[3]?.reset, news()]).toEqual(['last', ['app/stored=on']]);
});

describe('on a node that does not host the partition', () => {
  /** Returns a key whose replicas do not include `eu-1`, and those replicas. */
  async function startApart(): Promise<{ cluster: VirtualCluster; key: string; replicas: string[] }> {
    const cluster = await start({ regions: { eu: 5 }, partitions: 4, replication: 3 });
    await cluster.advance(3_000);
    const { partitions } = await (await connectTo(cluster, 'eu-1')).status();
    const apart = assertPresent(
      partitions.find(({ voters }) => !voters.includes(nodeId('eu-1'))),
      'a partition on other nodes',
    );
    const keys = Array.from({ length: 50 }, (_, at) => `app/${at}`);
    const key = keys.find((one) => hashText(one) % 4 === apart.partition) ?? '';
    return { cluster, key, replicas: [...apart.voters] };
  }

  test('a watch follows the last replica, then the writes that the node stores itself, and then their outcome', async () => {
    const { cluster, key, replicas } = await startApart();
    const [last = '', ...others] = replicas;
    const db = await connectTo(cluster, 'eu-1');
    await cluster.finish(db.set(key, 'off'), 5_000);
    const [{ news }, whole] = [follow(db), followWhole(db)];
    await cluster.advance(100);
    for (const node of others) cluster.stop(node);
    await cluster.finish(db.set(key, 'on', local), 5_000);
    await cluster.advance(500);
    expect(news()).toEqual([`${key}=on?`]);
    cluster.stop(last);
    await cluster.finish(db.set(key, 'hinted', local), 5_000);
    await cluster.advance(500);
    expect(news()).toEqual([`${key}=hinted?`]);
    const region = assertPresent(cluster.regions[0], 'a region');
    for (const node of others) region.start(region.machine(nodeId(node)));
    await cluster.advance(3_000);
    expect(news().at(-1)).toBe(`${key}=hinted`);
    expect(whole().slice(0, 3)).toEqual([`${key}=off`, `${key}=on?`, `${key}=hinted?`]);
    expect(whole().at(-1)).toBe(`${key}=hinted`);
  });
});
