/* An entry that cannot be applied halts only its partition (I35), as clients of real nodes see it. */
import { assertPresent, clientId, hashText, nodeId, utf8Encode } from '@skerry/base';
import { connectWith, type Client, type WatchBatch } from '@skerry/client';
import { StorageCorruptError, type ClientRequest, type NodeAnswer, type NodeCore } from '@skerry/replica';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { Machine } from '../machines/machine.ts';
import { plantBug, type PlantedBug, type ThrowingBug } from '../machines/planted-bug.ts';
import type { VirtualClusterOptions } from './options.ts';
import { startVirtualCluster, type VirtualCluster } from './virtual-cluster.ts';

const timing = { tickMs: 50, heartbeatTicks: 1, electionTicksMin: 4, electionTicksMax: 8 };
const local = { consistent: false } as const;
const brief = { blocking: false, timeoutMs: 500 } as const;

async function start(options: VirtualClusterOptions): Promise<VirtualCluster> {
  const cluster = await startVirtualCluster({ timing, ...options });
  onTestFinished(() => cluster.close());
  return cluster;
}

function plant(cluster: VirtualCluster, key: string, bug: Partial<ThrowingBug> = {}): PlantedBug {
  return plantBug(cluster, { kind: 'throw', key, value: 'poison', message: 'cannot apply\n    at poison', ...bug });
}

/** A key of this one of two partitions. */
function keyIn(partition: number, name: string): string {
  for (let number = 0; ; number++) if (hashText(`${name}${number}`) % 2 === partition) return `${name}${number}`;
}

function machineOf({ regions }: VirtualCluster, node: string): Machine {
  return assertPresent(regions.map(({ machines }) => machines.get(nodeId(node))).find(Boolean), 'a node');
}

function coreOf(cluster: VirtualCluster, node: string): NodeCore {
  return assertPresent(machineOf(cluster, node).core, 'a running node');
}

function leaderOf(cluster: VirtualCluster, partition = 0): string {
  return assertPresent(coreOf(cluster, 'eu-1').status.node().partitions[partition]?.leader, 'a leader');
}

function connectTo(cluster: VirtualCluster, node: string): Promise<Client> {
  return cluster.finish(connectWith(cluster.host('eu'), { endpoints: [`ws://${node}/client`], discover: false }));
}

/** Sends a request as the HTTP, etcd and Consul ports do, and collects its responses. */
function open(
  cluster: VirtualCluster,
  node: string,
  request: ClientRequest,
): { handle: number; answers: NodeAnswer[] } {
  const answers: NodeAnswer[] = [];
  const { requests } = assertPresent(machineOf(cluster, node).node, 'a running node');
  return { handle: requests.open({ onAnswer: (_, answer) => void answers.push(answer) }, request, null), answers };
}

function follow(db: Client): { batches: WatchBatch[]; changes: () => string[] } {
  const batches: WatchBatch[] = [];
  void (async () => {
    for await (const batch of db.watch('', { prefix: true, fromNow: true })) batches.push(batch);
  })().catch((error: unknown) => expect(error).toMatchObject({ code: 'CLOSED' }));
  return { batches, changes: () => batches.flatMap(({ events }) => events.map(({ key, value }) => `${key}=${value}`)) };
}

/** Restarts without waiting for a leader. */
async function restart(cluster: VirtualCluster, node: string): Promise<void> {
  cluster.stop(node);
  const machine = machineOf(cluster, node);
  cluster.regions.find(({ region }) => region === machine.region)?.start(machine);
  await cluster.advance(1_500);
}

describe('a region with one node', () => {
  test('halts one partition, serves what it can, and resumes with every write and lease', async () => {
    const cluster = await start({ regions: { eu: 1 }, partitions: 2 });
    const [bad, beside, leased, later, other] = [
      keyIn(0, 'bad'),
      keyIn(0, 'beside'),
      keyIn(0, 'leased'),
      keyIn(0, 'later'),
      keyIn(1, 'other'),
    ];
    const bug = plant(cluster, bad);
    const db = await cluster.connect();
    const holder = await cluster.connect();
    const watch = follow(db);
    await holder.set(leased, 'held', { lease: (await holder.lease(5_000, { key: leased })).id });
    cluster.disconnect(holder);
    await db.set(bad, 'good');
    await db.counter(beside).add(1);
    const { applied } = assertPresent(coreOf(cluster, 'eu-1').status.node().partitions[0], 'a partition');

    const inOneEntry = [db.counter(beside).add(1, brief), db.set(bad, 'poison', brief)];
    const outcomes = await cluster.finish(Promise.all(inOneEntry));
    expect(outcomes.map(({ outcome }) => outcome)).toEqual(['undecided', 'undecided']);
    const halt = { kind: 'halted', partition: 0, index: applied + 1, origins: ['eu'], keys: [bad], keyCount: 1 };
    const expectHalted = async (): Promise<void> => {
      expect(coreOf(cluster, 'eu-1').status.outOfService()).toMatchObject([halt]);
      expect(JSON.stringify(coreOf(cluster, 'eu-1').status.outOfService())).not.toContain('poison');
      expect((await cluster.finish(db.status())).partitions.map(({ role }) => role)).toEqual(['halted', 'leader']);
      expect(await db.get(bad, local)).toMatchObject({ value: 'good', behind: true });
      expect(await db.counter(beside).get(local)).toMatchObject({ value: 1n, behind: true });
      expect(await cluster.finish(db.set(other, 'works'))).toMatchObject({ valid: true });
      expect((await db.get(other, local)).behind).toBeFalsy();
    };
    await expectHalted();
    expect(watch.batches.at(-1)).toMatchObject({ behind: true });
    expect(watch.changes()).not.toContain(`${bad}=poison`);

    const read = open(cluster, 'eu-1', { operation: { kind: 'get', key: bad, consistent: true }, timeoutMs: null });
    expect(await cluster.finish(db.set(later, 'refused', brief))).toMatchObject({ outcome: 'notApplied' });
    expect(read.answers).toMatchObject([{ code: 'NO_LEADER' }]);
    const spanning = db.txn({ then: [other, later].map((set) => ({ set, value: 'refused' })) }, brief);
    expect(await cluster.finish(spanning)).toMatchObject({ outcome: 'notApplied' });
    expect(await cluster.finish(db.set(later, 'pending', local))).toMatchObject({ valid: true });

    await cluster.advance(6_000);
    await restart(cluster, 'eu-1');
    await expectHalted();

    bug.correct();
    await cluster.restart('eu');
    const values = await cluster.finish(Promise.all([bad, leased, later].map((key) => db.get(key))));
    expect(values.map(({ value }) => value)).toEqual(['poison', 'held', 'pending']);
    expect((await db.counter(beside).get()).value).toBe(2n);
    expect(await db.resolve(outcomes[1]?.ticket ?? '')).toMatchObject({ outcome: 'applied' });
    await cluster.advance(6_000);
    expect((await db.get(leased)).value).toBeNull();
  });

  test.each([
    ['while', { txnParts: [undefined] }],
    ['after', { results: [undefined] }],
  ])('halts on an exception %s it notifies watchers, and reveals nothing of the entry', async (_, damage) => {
    const cluster = await start({ regions: { eu: 1 } });
    const db = await cluster.connect();
    const watch = follow(db);
    await db.set('key', 'good');
    const { state } = assertPresent(coreOf(cluster, 'eu-1').replicasForTests[0], 'a partition');
    const apply = state.apply.bind(state);
    state.apply = (...parameters) => ({ ...apply(...parameters), ...(damage as object) });

    expect(await cluster.finish(db.set('key', 'poison', brief))).toMatchObject({ outcome: 'undecided' });
    expect(coreOf(cluster, 'eu-1').status.outOfService()).toMatchObject([{ kind: 'halted', keys: ['key'] }]);
    expect(watch.changes()).toEqual(['key=good']);
    expect((await db.get('key', local)).value).toBe('good');
  });

  test('names a quorum-less write that halts it when it is promoted', async () => {
    const cluster = await start({ regions: { eu: 1 } });
    plant(cluster, 'bad');
    const db = await cluster.connect();
    await cluster.finish(db.set('bad', 'poison', local));
    await cluster.advance(100);
    expect(coreOf(cluster, 'eu-1').status.outOfService()).toMatchObject([{ keys: ['bad'], origins: ['eu'] }]);
    expect(coreOf(cluster, 'eu-1').status.node().partitions).toMatchObject([{ pending: 1 }]);
    expect(await cluster.finish(db.get('bad', local))).toMatchObject({ value: 'poison', behind: true });

    // A local read merges the pending write, and may run into the same bug.
    const [held] = coreOf(cluster, 'eu-1').replicasForTests[0]?.pending.ofKey('bad') ?? [];
    Object.assign(assertPresent(held, 'a pending write').write.op, { body: null });
    expect(await cluster.finish(db.get('bad', local))).toMatchObject({ value: null, behind: true });
  });

  test('does not halt for damaged storage, which ends the process', async () => {
    const cluster = await startVirtualCluster({ regions: { eu: 1 }, timing });
    const db = await cluster.connect();
    assertPresent(coreOf(cluster, 'eu-1').replicasForTests[0], 'a partition').state.apply = () => {
      throw new StorageCorruptError('a checksum differs', 'data.mdb');
    };
    await expect(cluster.finish(db.set('key', 'v', brief))).rejects.toThrow('a checksum differs');
  });
});

describe('several regions', () => {
  test('a write that throws only in other regions names its origin there, and they catch up afterwards', async () => {
    const cluster = await start({ regions: { eu: 1, us: 1 } });
    const bug = plant(cluster, 'bad', { isRemoteOnly: true });
    const [eu, us] = [await cluster.connect('eu'), await cluster.connect('us')];
    await cluster.finish(Promise.all([eu.set('before', '1'), eu.set('bad', 'poison'), eu.set('after', '2')]));
    await cluster.advance(5_000);
    expect(coreOf(cluster, 'us-1').status.outOfService()).toMatchObject([{ origins: ['eu'], keys: ['bad'] }]);
    expect(await eu.regions()).toMatchObject([{ state: 'self' }, { region: 'us', state: 'down' }]);
    await eu.set('meanwhile', '3');
    await cluster.finish(us.set('pending', '4', local));

    bug.correct();
    await cluster.restart('us');
    await cluster.converged();
    for (const db of [eu, us])
      expect((await cluster.finish(db.list(''))).entries.map(({ value }) => value).join()).toBe('2,poison,1,3,4');
  });

  test('a value that arrives by anti-entropy is named without the rest of its page', async () => {
    const cluster = await start({ regions: { eu: 1, us: 1 }, limits: { regionLogBytesMax: 1_024 } });
    plant(cluster, 'key5', { isRemoteOnly: true });
    const eu = await cluster.connect('eu');
    cluster.cut('eu');
    for (let number = 0; number < 10; number++) await eu.set(`key${number}`, 'poison'.repeat(100));
    await cluster.advance(2_000);
    cluster.heal();
    await cluster.advance(3_000);
    expect(coreOf(cluster, 'us-1').status.metrics()['region_exchanges_total']).toBeGreaterThan(0);
    expect(coreOf(cluster, 'us-1').status.outOfService()).toMatchObject([{ origins: ['eu'], keys: ['key5'] }]);
  });

  test('a write that throws everywhere stays in its region, because no client fails over', async () => {
    const cluster = await start({ regions: { eu: 1, us: 1 } });
    const bug = plant(cluster, 'bad');
    const db = await cluster.connect('eu');
    follow(db);
    const blocking = [db.set('bad', 'poison')];
    await cluster.advance(100);
    blocking.push(db.set('bad', 'poison again'));
    expect(await cluster.finish(db.set('bad', 'poison', brief))).toMatchObject({ outcome: 'notApplied' });
    await cluster.advance(10_000);
    await restart(cluster, 'eu-1');
    await cluster.advance(3_000);
    expect(db.connection?.region).toBe('eu');
    expect(coreOf(cluster, 'us-1').status.outOfService()).toEqual([]);

    bug.correct();
    await cluster.restart('us');
    await cluster.restart('eu');
    expect(await cluster.finish(Promise.all(blocking))).toMatchObject([{ valid: true }, { valid: true }]);
  });

  // The runbook in docs/bad-writes.md depends on both results.
  test.for([
    ['last spares the healthy regions', ['us', 'asia', 'eu'], []],
    ['first halts the healthy regions', ['eu'], ['us', 'asia']],
  ] as const)('correcting the region of origin %s', async ([, order, expected]) => {
    const cluster = await start({ regions: { eu: 1, us: 1, asia: 1 } });
    const bug = plant(cluster, 'bad');
    const halted = (): string[] =>
      ['eu', 'us', 'asia'].filter((region) => coreOf(cluster, `${region}-1`).status.outOfService().length > 0);
    await cluster.finish((await cluster.connect('eu')).set('bad', 'poison', brief));
    for (const region of order) {
      expect(halted()).toEqual(['eu']);
      bug.correct(region);
      await restart(cluster, `${region}-1`);
      await cluster.advance(5_000);
    }
    expect(halted()).toEqual(expected);
  });
});

describe('a region with three nodes', () => {
  test('loses nothing when only the leader halts', async () => {
    const cluster = await start({ regions: { eu: 3 } });
    const halted = leaderOf(cluster);
    plant(cluster, 'bad', { on: [halted] });
    const db = await connectTo(cluster, halted);
    const watch = follow(db);
    await db.set('bad', 'good');

    expect(await cluster.finish(db.set('bad', 'poison'), 1_000)).toMatchObject({ valid: true });
    expect(coreOf(cluster, halted).status.outOfService()).toMatchObject([{ kind: 'halted' }]);
    expect(leaderOf(cluster)).not.toBe(halted);
    await cluster.finish(db.set('pending', 'v', local));
    expect(await cluster.finish(db.get('pending'), 1_000)).toMatchObject({ value: 'v' });
    const read = await cluster.finish(db.get('bad', local));
    expect([read.value, read.behind]).toEqual(['poison', undefined]);
    await cluster.finish(db.setLockRegion('locks/', 'eu'), 1_000);

    const changes = open(cluster, halted, { operation: { kind: 'changes', key: 'etcd' }, timeoutMs: null });
    await cluster.advance(100);
    const { node } = machineOf(cluster, halted);
    const id = { client: clientId('0'.repeat(32)), sequence: 1, answeredBelow: 1, retry: false };
    const steps = [{ kind: 'put', key: 'etcd', value: utf8Encode('v') }] as const;
    const put = open(cluster, halted, {
      operation: { kind: 'program', steps, consistent: true },
      id,
      timeoutMs: 1_000,
    });
    await cluster.advance(100);
    node?.requests.watchReady(changes.handle);
    node?.requests.watchProgress(changes.handle);
    await cluster.advance(100);
    expect(put.answers).toMatchObject([{ kind: 'program', outcome: 'applied' }]);
    expect(changes.answers.slice(-2)).toMatchObject([{ events: [{ key: 'etcd' }] }, { progress: true }]);
    expect(watch.changes()).toEqual(['bad=good', 'bad=poison', 'pending=v', 'etcd=v']);
    expect(watch.batches.some(({ behind }) => behind)).toBe(false);

    // The halted replica's vote and log keep the quorum.
    cluster.stop(leaderOf(cluster));
    expect(await cluster.finish(db.set('key', 'v'), 3_000)).toMatchObject({ valid: true });
  });

  test('moves the leaders of all partitions off a node whose partition 0 halts', async () => {
    const cluster = await start({ regions: { eu: 3 }, partitions: 2 });
    const halted = leaderOf(cluster, 1);
    const keys = [keyIn(1, 'part'), keyIn(0, 'part')];
    plant(cluster, keyIn(0, 'part'), { on: [halted] });
    const db = await connectTo(cluster, halted);
    const txn = db.txn({ then: keys.map((set) => ({ set, value: 'poison' })) });
    expect(await cluster.finish(txn, 2_000)).toMatchObject({ succeeded: true });
    await cluster.advance(500);
    expect([leaderOf(cluster, 0), leaderOf(cluster, 1)]).not.toContain(halted);
    expect((await cluster.finish(db.list('part'))).entries).toHaveLength(2);
  });

  test('elects a replica in service although the halted one has the longest log', async () => {
    const cluster = await start({ regions: { eu: 3 } });
    const leader = leaderOf(cluster);
    const [halted = '', lagging = ''] = cluster.nodes('eu').filter((node) => node !== leader);
    plant(cluster, 'bad', { on: [halted] });
    const db = await connectTo(cluster, leader);
    await db.set('bad', 'poison');
    cluster.stop(lagging);
    await cluster.finish(db.set('last', 'v'));
    cluster.stop(leader);
    await restart(cluster, lagging);
    expect(await cluster.finish((await connectTo(cluster, halted)).get('last'), 3_000)).toMatchObject({ value: 'v' });
  });

  test('repairs a halted replica by a snapshot when its log outgrows the limit', async () => {
    const cluster = await start({ regions: { eu: 3 }, limits: { logKeepEntries: 20 } });
    const halted = cluster.nodes('eu').find((node) => node !== leaderOf(cluster)) ?? '';
    plant(cluster, 'bad', { on: [halted] });
    const db = await connectTo(cluster, halted);
    await cluster.finish(db.set('bad', 'poison'));
    expect(coreOf(cluster, halted).status.outOfService()).toHaveLength(1);
    for (let count = 0; count < 40; count++) await cluster.finish(db.counter('count').add(1));
    await cluster.advance(6_000);
    await cluster.finish(db.counter('count').add(1));
    await cluster.converged();
    await cluster.advance(500);

    const { role, firstIndex, lastIndex } = assertPresent(
      coreOf(cluster, halted).status.node().partitions[0],
      'a status',
    );
    expect(role).toBe('follower');
    expect(lastIndex - firstIndex).toBeLessThan(30);
    await cluster.restart(halted);
    expect(await cluster.finish(db.counter('count').get())).toMatchObject({ value: 41n });
  });

  test.each([0, 1])(
    'keeps a transaction whole that halts partition %i, through a rolling update',
    async (partition) => {
      const cluster = await start({ regions: { eu: 3 }, partitions: 2 });
      const keys = [keyIn(0, 'part'), keyIn(1, 'part')];
      const [bad, leased, free] = [keyIn(partition, 'part'), keyIn(partition, 'leased'), keyIn(1 - partition, 'free')];
      const bug = plant(cluster, bad);
      const db = await cluster.connect();
      const holder = await cluster.connect();
      await holder.set(leased, 'held', { lease: (await holder.lease(8_000, { key: leased })).id });
      cluster.disconnect(holder);

      const txn = db.txn({ then: keys.map((set) => ({ set, value: 'poison' })) });
      await cluster.advance(9_000);
      for (const node of cluster.nodes('eu')) {
        expect(coreOf(cluster, node).status.outOfService()).toMatchObject([
          { partition, keys: [bad], origins: ['eu'] },
        ]);
        expect(coreOf(cluster, node).status.node().partitions[partition]).toMatchObject({
          leader: null,
          quorum: false,
        });
      }
      expect(await cluster.finish(db.set(free, 'works'), 2_000)).toMatchObject({ valid: true });

      bug.correct();
      await restart(cluster, 'eu-1');
      expect(coreOf(cluster, 'eu-1').status.stoppedPartitions()).toEqual([partition]);
      expect(await cluster.finish(db.set(bad, 'refused', brief))).toMatchObject({ outcome: 'notApplied' });
      await restart(cluster, 'eu-2');
      await restart(cluster, 'eu-3');
      expect(await cluster.finish(txn)).toMatchObject({ succeeded: true });
      const values = await cluster.finish(Promise.all([...keys, leased].map((key) => db.get(key))));
      expect(values.map(({ value }) => value)).toEqual(['poison', 'poison', 'held']);
    },
  );

  test('never serves the state of a replica that has diverged', async () => {
    const cluster = await start({ regions: { eu: 3 } });
    const db = await connectTo(cluster, 'eu-1');
    await db.set('key', 'v');
    coreOf(cluster, 'eu-1').replicasForTests[0]?.setOutOfService({ kind: 'diverged', index: 1 });
    expect(await cluster.finish(db.get('key', local))).toMatchObject({ value: 'v' });
    cluster.stop('eu-2');
    cluster.stop('eu-3');
    expect(await cluster.finish(db.get('key', { ...local, ...brief }))).toMatchObject({ timeout: true });
  });
});
