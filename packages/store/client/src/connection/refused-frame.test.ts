import { describe, expect, it } from 'vitest';
import { applied, FakeCluster, track } from '../testing/fake-cluster.ts';

describe('a frame that a node cannot decode', () => {
  it('fails only the call that caused it', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.onRequest = () => applied;
    cluster.refuses = (message) =>
      message.kind === 'request' && 'key' in message.operation && message.operation.key === 'bad';
    const good = Array.from({ length: 20 }, (_, i) => track(db.set(`k${i}`, 'v')));
    const bad = track(db.set('bad', 'v'));
    const after = Array.from({ length: 20 }, (_, i) => track(db.set(`l${i}`, 'v')));
    await cluster.host.advance(1_000);
    expect(bad.error).toMatchObject({ code: 'MALFORMED_FRAME' });
    for (const call of [...good, ...after]) expect(call.value).toMatchObject({ outcome: 'applied' });
    expect(cluster.dials.length).toBeLessThan(5);
  });

  it('fails every watch and call whose request is undecodable, after which the client stops reconnecting', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.onRequest = () => applied;
    cluster.refuses = (message) =>
      message.kind === 'request' && 'key' in message.operation && message.operation.key.startsWith('bad');
    const watch = track(db.watch('bad').next());
    const bad = ['bad1', 'bad2'].map((key) => track(db.get(key)));
    const good = track(db.set('k', 'v'));
    await cluster.host.advance(2_000);
    for (const call of [watch, ...bad]) expect(call.error).toMatchObject({ code: 'MALFORMED_FRAME' });
    expect(good.value).toMatchObject({ outcome: 'applied' });
    const dials = cluster.dials.length;
    await cluster.host.advance(10_000);
    expect(cluster.dials).toHaveLength(dials);
  });

  it('is avoided by not batching requests that together exceed the frame limit', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.onRequest = () => applied;
    const small = track(db.set('small', 'x'.repeat(400_000)));
    const large = track(db.set('large', 'x'.repeat(4_000_000)));
    await cluster.host.advance(100);
    expect([small.value, large.value]).toMatchObject([{ outcome: 'applied' }, { outcome: 'applied' }]);
    expect(cluster.frames.filter((frame) => frame.some(({ kind }) => kind === 'request'))).toHaveLength(2);
  });

  it('does not cause a tight reconnect loop if nodes disconnect without giving a reason', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.onRequest = ({ node }) => {
      cluster.cut(node);
      return undefined;
    };
    track(db.get('k'));
    await cluster.host.advance(10_000);
    expect(cluster.dials.length).toBeLessThan(60);
    await db.close();
  });
});
