import type { MembersMessage } from '@skerry/protocol';
import { describe, expect, it } from 'vitest';
import type { Client } from '../client.ts';
import type { ConnectOptions } from '../connect.ts';
import { errorAnswer, keyAnswer, track, type FakeCluster } from '../testing/fake-cluster.ts';
import { keyOf, ledRegion, sets } from '../testing/led-region.ts';

/** By partition. `a` is the node that the client is connected to. */
const leaders = ['a', 'b', 'c', 'b'];

async function straight(options: Partial<ConnectOptions> = {}): Promise<{ region: FakeCluster; db: Client }> {
  const region = ledRegion(leaders);
  const db = await region.connect({ endpoints: ['ws://a'], ...options });
  await sets(region, db, 100);
  return { region, db };
}

/** Who was asked, in order, since `run` began. */
async function asked(region: FakeCluster, run: () => unknown): Promise<string[]> {
  const before = region.requests.length;
  void run();
  await region.host.settle();
  return region.requests.slice(before).map(({ node }) => node);
}

/** `node` tells that these lead now. */
function tellLeaders(region: FakeCluster, node: string, now: readonly string[]): void {
  const { members, regions } = region.welcome(node, {} as never) as unknown as MembersMessage;
  region.send(node, { kind: 'members', members, regions, leaders: now as never });
}

describe('a consistent call', () => {
  it('goes directly to the leader of its partition once such calls are frequent', async () => {
    const { region, db } = await straight();
    expect(region.dials.toSorted()).toEqual(['a', 'b', 'c']);
    for (const [partition, leader] of leaders.entries()) {
      const key = keyOf(partition);
      const calls = [
        () => db.set(key, 'v'),
        () => db.get(key),
        () => db.swap(key, 'v', null),
        () => db.delete(key),
        () => db.counter(key).add(1),
        () => db.txn({ if: [{ key, value: 'v' }], then: [{ set: key, value: 'w' }] }),
      ];
      for (const call of calls) expect(await asked(region, () => call().catch(() => {}))).toEqual([leader]);
    }
    expect(db.connection?.node).toBe('a');
  });

  it('goes through the main connection while such calls are rare', async () => {
    const region = ledRegion(leaders);
    const db = await region.connect({ endpoints: ['ws://a'] });
    for (let i = 0; i < 20; i++) {
      await sets(region, db, 4);
      await region.host.advance(1_000);
    }
    expect(region.dials).toEqual(['a']);
  });

  it.each([{ discover: false }, { timing: { shortcutEveryMs: 0 } }])(
    'never goes directly to a leader with the options %j',
    async (options) => {
      const { region } = await straight(options);
      expect(region.dials).toEqual(['a']);
    },
  );

  it('follows a leader change that any connected node reports', async () => {
    const { region, db } = await straight();
    tellLeaders(region, 'b', ['a', 'c', 'c', 'b']);
    await region.host.settle();
    expect(await asked(region, () => db.get(keyOf(1)))).toEqual(['c']);
    tellLeaders(region, 'a', ['a', null as never, 'c', 'b']);
    await region.host.settle();
    expect(await asked(region, () => db.get(keyOf(1)))).toEqual(['a']);
  });
});

describe('a local read, listing, lease, cross-partition transaction, status call or watch', () => {
  it('uses the main connection even if there is a connection to the leader', async () => {
    const { region, db } = await straight();
    region.onRequest = () => undefined;
    const key = keyOf(1);
    const others = [
      () => db.get(key, { consistent: false }),
      () => db.list(''),
      () => db.lease(1_000, { key }),
      () =>
        db.txn({
          if: [],
          then: [
            { set: key, value: 'v' },
            { set: keyOf(2), value: 'v' },
          ],
        }),
      () => db.status(),
      () => db.watch(key).next(),
    ];
    for (const call of others) expect(await asked(region, () => call().catch(() => {}))).toEqual(['a']);
    await db.close({ force: true });
  });
});

describe('a direct connection to a failing leader', () => {
  const key = keyOf(1);

  it('that closes has its write retried on the main connection with the same ID', async () => {
    const { region, db } = await straight();
    region.onRequest = ({ node }) => (node === 'b' ? undefined : keyAnswer({ outcome: 'applied', version: '2' }));
    const write = track(db.set(key, 'v'));
    await region.host.settle();
    const first = region.last.request;
    region.cut('b');
    await region.host.settle();
    expect(write.value).toMatchObject({ valid: true });
    expect(region.last).toMatchObject({ node: 'a', request: { id: { ...first.id, retry: true } } });
  });

  it('is abandoned within 700 ms if it is silent, and immediately for a partition that has a new leader', async () => {
    const { region, db } = await straight();
    region.onRequest = ({ node }) => (node === 'b' ? undefined : keyAnswer({ outcome: 'applied', version: '2' }));
    region.unreachable.add('b');
    const write = track(db.set(key, 'v', { blocking: false }));
    const other = track(db.set(keyOf(3), 'v', { blocking: false }));
    await region.host.advance(210);
    expect(write.done).toBe(false);
    tellLeaders(region, 'a', ['a', 'c', 'c', 'b']);
    await region.host.advance(10);
    expect(write.value).toMatchObject({ valid: true, outcome: 'applied' });
    expect(region.last.node).toBe('c');
    expect(other.done).toBe(false);
    await region.host.advance(480);
    expect(other.value).toMatchObject({ valid: true, outcome: 'applied' });
    expect(region.openAt('region-1')).toBe(2);
  });

  it('is abandoned if the node loses its leadership and does not forward the call', async () => {
    const { region, db } = await straight();
    region.onRequest = ({ node }) => (node === 'b' ? undefined : keyAnswer({ outcome: 'applied', version: '2' }));
    const write = track(db.set(key, 'v', { blocking: false }));
    await region.host.settle();
    tellLeaders(region, 'a', ['a', 'c', 'c', 'b']);
    await region.host.advance(300);
    expect(write.value).toMatchObject({ valid: true, outcome: 'applied' });
  });

  it('is abandoned if the disk of the node is full, without failing the call', async () => {
    const { region, db } = await straight();
    region.onRequest = ({ node }) => (node === 'b' ? errorAnswer('STORAGE_FULL') : keyAnswer({ outcome: 'applied' }));
    const write = track(db.set(key, 'v'));
    await region.host.settle();
    expect(write.value).toMatchObject({ valid: true });
    expect(region.last.request.id?.retry).toBe(false);
    expect(await asked(region, () => db.set(key, 'v'))).toEqual(['a']);
  });

  it('is redialed rarely if the leader is unreachable, and no call waits for it', async () => {
    const region = ledRegion(leaders);
    region.unreachable.add('b');
    const db = await region.connect({ endpoints: ['ws://a'] });
    // Each burst is long enough to cause a dial.
    for (let second = 0; second < 600; second += 10) {
      await sets(region, db, 70);
      await region.host.advance(10_000);
    }
    const dialCount = region.dials.filter((node) => node === 'b').length;
    expect(dialCount).toBeGreaterThan(4);
    expect(dialCount).toBeLessThan(8);
  });

  it('is not used if a different node responds at the address of the leader', async () => {
    const region = ledRegion(leaders);
    const { welcome } = region;
    region.welcome = (node, hello) => welcome(node === 'b' ? 'c' : node, hello);
    const db = await region.connect({ endpoints: ['ws://a'] });
    await sets(region, db, 200);
    expect(await asked(region, () => db.get(key))).toEqual(['a']);
    expect(region.dials.filter((node) => node === 'b')).toHaveLength(1);
  });
});

describe('a connection to a leader', () => {
  it('is closed when idle, and reopened when calls resume', async () => {
    const { region, db } = await straight();
    expect(region.openAt('region-1')).toBe(3);
    await region.host.advance(10_100);
    expect(region.openAt('region-1')).toBe(1);
    await sets(region, db, 100);
    expect(region.openAt('region-1')).toBe(3);
  });

  it('closes with the client, and its calls reject with CLOSED', async () => {
    const { region, db } = await straight();
    region.onRequest = () => undefined;
    const call = track(db.get(keyOf(1)));
    await region.host.settle();
    await db.close();
    await region.host.settle();
    expect(call.error).toMatchObject({ code: 'CLOSED' });
    expect(region.openAt('region-1')).toBe(0);
  });

  it('is closed when its node becomes the main node', async () => {
    const { region, db } = await straight();
    region.cut('a');
    region.dead.add('a');
    await region.host.advance(1_000);
    await sets(region, db, 100);
    await region.host.advance(1_000);
    expect(region.openAt('region-1')).toBe(2);
  });
});
