import { describe, expect, it } from 'vitest';
import type { Client } from '../client.ts';
import { keyAnswer, track, type Arrived, type FakeCluster } from '../testing/fake-cluster.ts';
import { keyOf, ledRegion, sets } from '../testing/led-region.ts';

const partition = 1;
const key = keyOf(partition);
const replicas: Record<string, number> = { a: 0xa, b: 0xb, c: 0xc };

/** A client at `a`; `b` leads the partition, and is asked straight. */
async function setUp(): Promise<{ region: FakeCluster; db: Client }> {
  const region = ledRegion(['a', 'b', 'c', 'b']);
  const db = await region.connect({ endpoints: ['ws://a'] });
  await sets(region, db, 100);
  return { region, db };
}

/** `node` has applied so much of the region's log, and of its own writes without a quorum. */
function tell(region: FakeCluster, node: string, sequence: number, promoted = 0): void {
  const positions = [{ origin: 1 as never, sequence }];
  const own = { replica: replicas[node] as never, sequence: promoted };
  region.send(node, { kind: 'seen', partitions: [{ partition, positions, promoted: own }] });
}

function answer({ request: { operation } }: Arrived): ReturnType<typeof keyAnswer> {
  const isLocal = 'consistent' in operation && !operation.consistent && operation.kind === 'set';
  return keyAnswer({
    outcome: 'applied',
    version: '1',
    ...(isLocal ? { receipt: `region-1:${partition}:00000000000a-1` } : {}),
  });
}

const local = { consistent: false } as const;

describe('a consistent call after a quorum-less write', () => {
  it('goes to the node that accepted the write, until the client learns that the write is committed', async () => {
    const { region, db } = await setUp();
    region.onRequest = answer;
    void db.set(key, 'v', local);
    await region.host.settle();
    expect(region.last.node).toBe('a');
    // A while is not enough.
    await region.host.advance(20_000);
    await sets(region, db, 100);
    void db.set(key, 'w');
    await region.host.settle();
    expect(region.last).toMatchObject({ node: 'a', request: { operation: { key } } });
    tell(region, 'a', 1, 1);
    await region.host.settle();
    void db.set(key, 'x');
    await region.host.settle();
    expect(region.last).toMatchObject({ node: 'b', request: { operation: { key } } });
  });

  it('goes to the same node as the write while the write has no response yet', async () => {
    const { region, db } = await setUp();
    region.onRequest = () => undefined;
    const before = region.requests.length;
    void db.set(key, 'v', local);
    void db.swap(key, 'w', 'v');
    await region.host.settle();
    expect(region.requests.slice(before).map(({ node }) => node)).toEqual(['a', 'a']);
  });
});

it('a quorum-less write tells its node to catch up first with an earlier write that the client sent directly to the leader', async () => {
  const { region, db } = await setUp();
  tell(region, 'b', 10);
  await region.host.settle();
  void db.set(key, 'v');
  await region.host.settle();
  const before = region.requests.length;
  void db.set(key, 'w', local);
  await region.host.settle();
  const after = { partitions: [{ partition, positions: [{ origin: 1, sequence: 10 }] }], once: true };
  expect(region.requests.slice(before)).toMatchObject([{ node: 'a', request: { operation: { kind: 'set' }, after } }]);
});

describe('a read that depends on writes that the region has lost', () => {
  it('waits for the lost writes only once, and not again on each connection to a leader', async () => {
    const region = ledRegion(['a', 'b', 'c', 'b']);
    const db = await region.connect({ endpoints: ['ws://a'] });
    tell(region, 'a', 10);
    await region.host.settle();
    void db.get(key);
    await region.host.settle();
    // Its disks are lost, and the connection with them.
    region.dead.add('b');
    region.dead.add('c');
    region.cut('a');
    await region.host.advance(1_000);
    region.dead.clear();
    region.onRequest = ({ request }) =>
      request.after === undefined ? keyAnswer({ version: '1' }) : keyAnswer({ version: '1', behind: true });
    const first = track(db.get(key));
    await region.host.settle();
    expect(first.value).toMatchObject({ behind: true });
    await sets(region, db, 100);
    expect(db.connection?.node).toBe('a');
    void db.get(key);
    await region.host.settle();
    expect(region.last.node).toBe('b');
    expect(region.last.request.after).toMatchObject({ waitMs: 0 });
  });
});

describe('concurrent calls for one partition', () => {
  it('keep their order when a direct connection to the leader opens', async () => {
    const region = ledRegion(['a', 'b', 'c', 'b']);
    const db = await region.connect({ endpoints: ['ws://a'] });
    region.onRequest = ({ request }) =>
      'key' in request.operation && request.operation.key === key ? undefined : keyAnswer({ outcome: 'applied' });
    void db.set(key, '1');
    await region.host.settle();
    const [first] = region.requests.slice(-1);
    for (let i = 0; i < 100; i++) {
      void db.get(keyOf([0, 2, 3][i % 3] as number));
      await region.host.settle();
    }
    void db.get(keyOf(3));
    await region.host.settle();
    expect(region.last.node).toBe('b');
    expect(db.connection?.node).toBe('a');
    const before = region.requests.length;
    void db.set(key, '2');
    void db.delete(key);
    await region.host.settle();
    expect(region.requests.slice(before)).toEqual([]);
    first?.answer(keyAnswer({ outcome: 'applied' }));
    await region.host.settle();
    expect(region.requests.slice(before).map(({ node, request }) => [node, request.operation.kind])).toEqual([
      ['b', 'set'],
      ['b', 'delete'],
    ]);
  });
});
