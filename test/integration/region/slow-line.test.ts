import type { Client } from '@skerry/client';
import { startVirtualCluster } from '@skerry/testing/internal';
import { describe, expect, test } from 'vitest';
import { SlowLineNode, type SlowLineOptions } from './slow-line-node.ts';

const satellite = { mbitPerSecond: 0.512, roundTripMs: 700 };
const fast = { mbitPerSecond: 1_000, roundTripMs: 1 };

const valueOf = (bytes: number): Uint8Array => Uint8Array.from({ length: bytes }, (_, at) => at % 251);
const large = valueOf(500_000);
const keysOf = (count: number): string[] => Array.from({ length: count }, (_, at) => `k${at}`);

interface Load {
  readonly stored?: readonly [count: number, value: Uint8Array];
  /** The bytes of all values that cross the line. */
  readonly bytes: number;
  readonly run: (db: Client) => Promise<unknown>;
}

const write = (db: Client, count: number, value: Uint8Array): Promise<unknown> =>
  Promise.all(keysOf(count).map((key) => db.set(`new/${key}`, value)));

async function read(db: Client, count: number, value: Uint8Array): Promise<void> {
  for (const got of await Promise.all(keysOf(count).map((key) => db.get(key, { as: 'bytes' }))))
    expect(got.value && Buffer.compare(got.value, value)).toBe(0);
}

async function loadPrefix(db: Client, count: number): Promise<void> {
  const keys: string[] = [];
  for await (const { events, reset } of db.watch('k', { prefix: true, as: 'bytes', cursor: '' })) {
    keys.push(...events.map(({ key }) => key));
    if (reset === 'last') break;
  }
  expect(keys).toEqual(keysOf(count).toSorted());
}

const small = valueOf(4_000);
const loads = {
  'writes and then reads 500 kB': {
    bytes: 1e6,
    run: async (db) => {
      await db.set('k0', large);
      await read(db, 1, large);
    },
  },
  'writes and reads 1 MB concurrently': {
    stored: [2, large],
    bytes: 2e6,
    run: (db) => Promise.all([write(db, 2, large), read(db, 2, large)]),
  },
  'writes and reads 250 small values': {
    stored: [250, small],
    bytes: 2e6,
    run: (db) => write(db, 250, small).then(() => read(db, 250, small)),
  },
  'loads a prefix of 2 MB': { stored: [32, valueOf(62_500)], bytes: 2e6, run: (db) => loadPrefix(db, 32) },
  'reads so much that the node holds back its other requests': {
    stored: [11, large],
    bytes: 5.5e6,
    run: (db) => read(db, 11, large),
  },
} satisfies Record<string, Load>;

async function start(line: SlowLineOptions, { stored }: Pick<Load, 'stored'> = {}): Promise<[SlowLineNode, Client]> {
  const cluster = await startVirtualCluster({ history: false });
  const nearby = await cluster.connect();
  if (stored !== undefined) for (const key of keysOf(stored[0])) await cluster.finish(nearby.set(key, stored[1]));
  await nearby.close();
  const node = new SlowLineNode(cluster, line);
  const db = await node.connect();
  Object.assign(node.passed, { bytes: 0, frames: 0, dials: 0 });
  return [node, db];
}

async function expectLeaseKept(line: SlowLineOptions & typeof satellite, load: Load): Promise<void> {
  const [node, db] = await start(line, load);
  const lease = await node.run(db.lease(10_000, { key: 'lock' }));
  const startMs = node.cluster.nowMs;
  await node.run(load.run(db));
  expect({ held: lease.held, dials: node.passed.dials }).toEqual({ held: true, dials: 0 });
  expect(node.passed.bytes).toBeLessThan(1.05 * load.bytes);
  const lineMs = load.bytes / (125 * line.mbitPerSecond);
  expect(node.cluster.nowMs - startMs).toBeLessThan(1.15 * lineMs + 6 * line.roundTripMs);
}

describe('a client keeps its connection and a lease of 10 s, fills the line and repeats nothing (I29)', () => {
  test.for(Object.entries(loads))('while it %s at 512 kbit/s and 700 ms', ([, load]) =>
    expectLeaseKept(satellite, load),
  );

  test.for([
    ['at 128 kbit/s and 700 ms', { ...satellite, mbitPerSecond: 0.128 }],
    ['at 256 kbit/s without delay', { mbitPerSecond: 0.256, roundTripMs: 1 }],
    ['in a browser at 512 kbit/s and 700 ms', { ...satellite, isBrowser: true }],
    ['in a browser at 256 kbit/s without delay', { mbitPerSecond: 0.256, roundTripMs: 1, isBrowser: true }],
  ] as const)('%s', ([, line]) => expectLeaseKept(line, loads['writes and then reads 500 kB']));
});

describe('on a slow line', () => {
  test('a lease is granted and a small value is read while a large response is arriving', async () => {
    const [node, db] = await start(satellite, { stored: [1, large] });
    const reading = read(db, 1, large);
    await node.cluster.advance(2_000);
    const startMs = node.cluster.nowMs;
    await node.run(Promise.all([db.lease(15_000, { key: 'report' }), db.get('absent')]));
    expect(node.cluster.nowMs - startMs).toBeLessThan(2_500);
    await node.run(reading);
  });

  test('a small write does not overtake a large one', async () => {
    const [node, db] = await start(satellite);
    const first = db.set('first', large);
    await node.cluster.advance(1_000);
    await node.run(Promise.all([first, db.set('second', 'v')]));
    expect(await node.written('')).toEqual(['first', 'second']);
    expect((await node.run(db.get('first', { as: 'bytes' }))).value).toEqual(large);
  });

  test('a lease survives although the line was fast during the previous transfer', async () => {
    const [node, db] = await start(fast, { stored: [2, large] });
    const { run } = loads['writes and reads 1 MB concurrently'];
    await node.run(run(db));
    await node.cluster.advance(2_000);
    node.lanes.up.quality = node.lanes.down.quality = { ...fast, mbitPerSecond: 0.512 };
    const lease = await node.run(db.lease(10_000, { key: 'lock' }));
    await node.run(run(db));
    expect(lease.held).toBe(true);
  });
});

describe('on a fast line', () => {
  test('an idle client with a lease sends and receives no more frames than without pacing', async () => {
    const frames: number[] = [];
    for (const isUnpaced of [false, true]) {
      const [node, db] = await start({ ...fast, isUnpaced });
      await node.run(db.lease(15_000, { key: 'report' }));
      await node.cluster.advance(120_000);
      frames.push(node.passed.frames);
    }
    expect(frames[0]).toBe(frames[1]);
  });

  test('a node that announces no pacing receives a large value in one frame', async () => {
    const [node, db] = await start({ ...fast, isUnpaced: true });
    await node.run(db.set('k', large));
    expect(node.passed.frames).toBe(2);
  });

  test('a long round trip does not limit the throughput', async () => {
    const [node, db] = await start({ mbitPerSecond: 50, roundTripMs: 100 });
    const startMs = node.cluster.nowMs;
    await node.run(write(db, 20, large));
    expect(node.cluster.nowMs - startMs).toBeLessThan(1_600 + 7 * 100);
  });

  test('a client that writes more than the node holds back, while its responses pile up, finishes', async () => {
    const [node, db] = await start(fast, { stored: [20, large] });
    node.lanes.down.quality = { ...fast, mbitPerSecond: 20 };
    const reading = read(db, 20, large);
    await node.cluster.advance(20);
    await node.run(Promise.all([reading, write(db, 20, large)]));
    expect([(await node.written('new/')).length, node.passed.dials]).toEqual([20, 0]);
  });
});
