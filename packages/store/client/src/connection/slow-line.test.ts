import { describe, expect, it } from 'vitest';
import { FakeCluster, keyAnswer, track } from '../testing/fake-cluster.ts';

const answer = keyAnswer({ value: new Uint8Array(500_000), version: '1' });

describe('on a slow link, a connection', () => {
  it('is kept while a large response is arriving, however long that takes', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const got = track(db.get('k', { as: 'bytes' }));
    await cluster.host.settle();
    cluster.mute.add('a');
    for (let tenths = 0; tenths < 50; tenths++) {
      await cluster.host.advance(100);
      cluster.drip('a', 60_000);
    }
    cluster.last.answer(answer);
    await cluster.host.settle();
    expect(got.value).toMatchObject({ valid: true });
    expect(cluster.dials).toEqual(['a']);
    expect(cluster.requests).toHaveLength(1);
  });

  it('that falls silent in the middle of a message is replaced after the usual timeout', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const got = track(db.get('k'));
    await cluster.host.settle();
    cluster.mute.add('a');
    await cluster.host.advance(90);
    cluster.drip('a', 60_000);
    cluster.onRequest = () => answer;
    // The bytes are noticed 10 ms later.
    await cluster.host.advance(200);
    expect(got.done).toBe(false);
    await cluster.host.advance(30);
    expect(cluster.last.node).toBe('b');
    expect(got.done).toBe(true);
  });

  it('to a distant node is not replaced because of its long round trip', async () => {
    const cluster = new FakeCluster();
    cluster.delaysMs.set('a', 240).set('b', 240);
    const connected = cluster.connect({ timing: { quietMs: 50 } });
    await cluster.host.advance(1_000);
    const db = await connected;
    const dials = cluster.dials.length;
    cluster.onRequest = () => answer;
    for (let i = 0; i < 10; i++) {
      const got = track(db.get('k', { as: 'bytes' }));
      await cluster.host.advance(1_000);
      expect(got.done).toBe(true);
    }
    expect(cluster.dials).toHaveLength(dials);
  });

  it('that seemed dead is kept when data arrives again, and the connection that was to replace it is closed', async () => {
    const cluster = new FakeCluster({ 'region-1': ['a', 'b'] });
    const db = await cluster.connect();
    const got = track(db.get('k', { as: 'bytes' }));
    await cluster.host.settle();
    cluster.delaysMs.set('b', 200);
    cluster.mute.add('a');
    await cluster.host.advance(250);
    expect(cluster.dials).toEqual(['a', 'b']);
    cluster.drip('a', 60_000);
    await cluster.host.advance(170);
    cluster.drip('a', 60_000);
    await cluster.host.advance(50);
    cluster.last.answer(answer);
    await cluster.host.settle();
    expect(got.value).toMatchObject({ valid: true });
    expect(db.connection?.node).toBe('a');
    expect(cluster.openAt('region-1')).toBe(1);
  });

  it('gets a longer timeout each time that one times out, if the socket does not report partly received messages', async () => {
    const cluster = new FakeCluster();
    cluster.host.shortSighted = true;
    const db = await cluster.connect();
    cluster.mute.add('a').add('b');
    cluster.onRequest = ({ answer: reply }) => {
      cluster.host.setTimer(2_500, () => {
        reply(answer);
      });
      return undefined;
    };
    const got = track(db.get('k', { as: 'bytes' }));
    await cluster.host.advance(20_000);
    expect(got.value).toMatchObject({ valid: true });
    expect(cluster.requests.length).toBeLessThan(8);
  });

  it('is established by the first handshake, even if the client has begun to dial other nodes meanwhile', async () => {
    const cluster = new FakeCluster();
    cluster.delaysMs.set('a', 700).set('b', 700);
    const connected = track(cluster.connect());
    await cluster.host.advance(690);
    expect(connected.done).toBe(false);
    await cluster.host.advance(20);
    expect(connected.done).toBe(true);
    expect(cluster.dials.length).toBeLessThan(7);
  });

  it('whose handshake was slow returns to the usual timeouts once pings are fast', async () => {
    const cluster = new FakeCluster();
    cluster.delaysMs.set('a', 150).set('b', 150);
    const connected = cluster.connect();
    await cluster.host.advance(160);
    const db = await connected;
    cluster.delaysMs.clear();
    cluster.onRequest = () => answer;
    for (let i = 0; i < 2; i++) {
      track(db.get('k', { as: 'bytes' }));
      await cluster.host.advance(1_000);
    }
    cluster.silent.add('a');
    const got = track(db.get('k', { as: 'bytes' }));
    await cluster.host.advance(220);
    expect(got.value).toMatchObject({ valid: true });
  });
});
