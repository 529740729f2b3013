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
  it('goes straight to the leader of its partition once there are enough of them', async () => {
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

  it('takes the way over the connected node where there are few', async () => {
    const region = ledRegion(leaders);
    const db = await region.connect({ endpoints: ['ws://a'] });
    for (let i = 0; i < 20; i++) {
      await sets(region, db, 4);
      await region.host.advance(1_000);
    }
    expect(region.dials).toEqual(['a']);
  });

  it.each([{ discover: false }, { timing: { shortcutEveryMs: 0 } }])('never does with %j', async (options) => {
    const { region } = await straight(options);
    expect(region.dials).toEqual(['a']);
  });

  it('follows the leader as soon as anybody tells who that is', async () => {
    const { region, db } = await straight();
    tellLeaders(region, 'b', ['a', 'c', 'c', 'b']);
    await region.host.settle();
    expect(await asked(region, () => db.get(keyOf(1)))).toEqual(['c']);
    tellLeaders(region, 'a', ['a', null as never, 'c', 'b']);
    await region.host.settle();
    expect(await asked(region, () => db.get(keyOf(1)))).toEqual(['a']);
  });
});

describe('what no leader is asked for', () => {
  it('stays with the connected node', async () => {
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
    await db.close();
  });
});

describe('a leader that does badly', () => {
  const key = keyOf(1);

  it('costs a write nothing when its connection ends: the other way it has the same name', async () => {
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

  it('is left within 700 ms when it says nothing any more, and at once when another one leads', async () => {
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

  it('is left when it leads no more and hands nothing on', async () => {
    const { region, db } = await straight();
    region.onRequest = ({ node }) => (node === 'b' ? undefined : keyAnswer({ outcome: 'applied', version: '2' }));
    const write = track(db.set(key, 'v', { blocking: false }));
    await region.host.settle();
    tellLeaders(region, 'a', ['a', 'c', 'c', 'b']);
    await region.host.advance(300);
    expect(write.value).toMatchObject({ valid: true, outcome: 'applied' });
  });

  it('is left when its disk is full, and the call does not hear of it', async () => {
    const { region, db } = await straight();
    region.onRequest = ({ node }) => (node === 'b' ? errorAnswer('STORAGE_FULL') : keyAnswer({ outcome: 'applied' }));
    const write = track(db.set(key, 'v'));
    await region.host.settle();
    expect(write.value).toMatchObject({ valid: true });
    expect(region.last.request.id?.retry).toBe(false);
    expect(await asked(region, () => db.set(key, 'v'))).toEqual(['a']);
  });

  it('that cannot be reached from here is tried seldom, and nobody waits for it', async () => {
    const region = ledRegion(leaders);
    region.unreachable.add('b');
    const db = await region.connect({ endpoints: ['ws://a'] });
    for (let second = 0; second < 600; second++) {
      await sets(region, db, 40);
      await region.host.advance(1_000);
    }
    expect(region.dials.filter((node) => node === 'b').length).toBeLessThan(8);
  });

  it('is not taken for another node that answers at its address', async () => {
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
  it('is closed when it is not used, and opened anew', async () => {
    const { region, db } = await straight();
    expect(region.openAt('region-1')).toBe(3);
    await region.host.advance(10_100);
    expect(region.openAt('region-1')).toBe(1);
    await sets(region, db, 100);
    expect(region.openAt('region-1')).toBe(3);
  });

  it('ends with the client, and so do its calls', async () => {
    const { region, db } = await straight();
    region.onRequest = () => undefined;
    const call = track(db.get(keyOf(1)));
    await region.host.settle();
    await db.close();
    await region.host.settle();
    expect(call.error).toMatchObject({ code: 'CLOSED' });
    expect(region.openAt('region-1')).toBe(0);
  });

  it('is not kept beside the main one', async () => {
    const { region, db } = await straight();
    region.cut('a');
    region.dead.add('a');
    await region.host.advance(1_000);
    await sets(region, db, 100);
    await region.host.advance(1_000);
    expect(region.openAt('region-1')).toBe(2);
  });
});
