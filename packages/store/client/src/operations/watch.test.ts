import type { Answer } from '@skerry/protocol';
import { describe, expect, it } from 'vitest';
import { errorAnswer, FakeCluster, track } from '../testing/fake-cluster.ts';

const batch = (n: number, change: Partial<Extract<Answer, { kind: 'watch' }>> = {}): Answer => ({
  kind: 'watch',
  events: [{ key: `k${n}`, value: new TextEncoder().encode(String(n)), version: String(n) }],
  cursor: `c${n}`,
  ...change,
});

describe('a watch', () => {
  it('yields its batches in order', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const watch = db.watch('k', { prefix: true, cursor: '' });
    const first = track(watch.next());
    await cluster.host.settle();
    expect(cluster.last.request).toMatchObject({
      operation: { kind: 'watch', key: 'k', prefix: true, cursor: '' },
      timeoutMs: null,
    });
    cluster.last.answer(batch(1, { reset: 'last' }));
    cluster.last.answer(batch(2));
    await cluster.host.settle();
    expect(first.value?.value).toEqual({
      events: [{ key: 'k1', value: '1', version: '1' }],
      cursor: 'c1',
      reset: 'last',
      resetBegins: true,
      region: 'region-1',
    });
    await expect(watch.next()).resolves.toMatchObject({ value: { cursor: 'c2' } });
  });

  it('with fromNow holds back later writes until its first batch', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    db.watch('k', { fromNow: true });
    for (const key of ['k', 'other']) track(db.set(key, 'v'));
    await cluster.host.advance(100);
    expect(cluster.requests.map(({ request }) => request.operation.kind)).toEqual(['watch']);
    cluster.last.answer(batch(1, { events: [] }));
    await cluster.host.settle();
    expect(cluster.requests.map(({ request }) => request.operation)).toMatchObject([
      {},
      { key: 'k' },
      { key: 'other' },
    ]);
  });

  it('with fromNow requests the state instead, once a write has waited for half of its timeout', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    db.watch('k', { fromNow: true });
    track(db.set('k', 'v', { blocking: false, timeoutMs: 200 }));
    await cluster.host.advance(110);
    expect(cluster.requests.map(({ request }) => request.operation)).toMatchObject([
      { kind: 'watch', cursor: null },
      { kind: 'set' },
      { kind: 'watch', cursor: '' },
    ]);
  });

  it('resumes on another node from the last received cursor, even if that batch is unread', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const watch = db.watch('k', { fromNow: true });
    const first = track(watch.next());
    await cluster.host.settle();
    expect(cluster.last.request.operation).toMatchObject({ cursor: null });
    for (const n of [1, 2, 3]) cluster.last.answer(batch(n));
    await cluster.host.settle();
    expect(first.value?.value).toMatchObject({ cursor: 'c1' });
    cluster.cut('a');
    await cluster.host.settle();
    expect(cluster.last).toMatchObject({ node: 'b', request: { operation: { cursor: 'c3' } } });
    cluster.last.answer(batch(4));
    await cluster.host.settle();
    const rest = [await watch.next(), await watch.next(), await watch.next()];
    expect(rest.map(({ value }) => (value as { cursor: string }).cursor)).toEqual(['c2', 'c3', 'c4']);
  });

  it.each([
    { knows: 'no leader', leaderless: ['a'], nodes: ['a', 'b'] },
    { knows: 'the leaders', leaderless: [], nodes: ['a'] },
  ])('that is behind on a node that knows $knows is sent to $nodes', async ({ leaderless, nodes }) => {
    const cluster = new FakeCluster();
    for (const node of leaderless) cluster.leaderless.add(node);
    const db = await cluster.connect();
    void track(db.watch('k').next());
    await cluster.host.settle();
    cluster.last.answer(batch(1, { behind: true }));
    await cluster.host.advance(100);
    expect(cluster.requests.map(({ node }) => node)).toEqual(nodes);
  });

  it('moves from node to node while its results are flagged as "behind", until it reaches a node that knows the leaders', async () => {
    const cluster = new FakeCluster();
    cluster.leaderless.add('a').add('b');
    const db = await cluster.connect({ endpoints: ['ws://a', 'ws://b', 'ws://c'] });
    void track(db.watch('k').next());
    await cluster.host.settle();
    for (const node of ['a', 'b', 'c']) {
      expect(cluster.last.node).toBe(node);
      cluster.last.answer(batch(1, { behind: true }));
      await cluster.host.advance(node === 'a' ? 10 : 5_000);
    }
    expect(cluster.requests.map(({ node }) => node)).toEqual(['a', 'b', 'c']);
  });

  it('sets resetBegins again when a disconnect restarts the transfer of the current state', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const watch = db.watch('', { prefix: true, cursor: '' });
    const first = track(watch.next());
    await cluster.host.settle();
    cluster.last.answer(batch(1, { cursor: '', reset: 'more' }));
    cluster.last.answer(batch(2, { cursor: '', reset: 'more' }));
    await cluster.host.settle();
    cluster.cut('a');
    await cluster.host.settle();
    expect(cluster.last.request.operation).toMatchObject({ cursor: '' });
    cluster.last.answer(batch(3, { reset: 'last' }));
    await cluster.host.settle();
    const rest = [await watch.next(), await watch.next()].map(
      ({ value }) => (value as { resetBegins?: true }).resetBegins,
    );
    expect([first.value?.value, ...rest]).toMatchObject([{ resetBegins: true }, undefined, true]);
  });

  it('is retried after a temporary error, and fails on a permanent one', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const next = track(db.watch('k').next());
    await cluster.host.settle();
    cluster.last.answer(errorAnswer('OVERLOADED'));
    await cluster.host.advance(50);
    expect(cluster.requests.length).toBe(2);
    expect(next.done).toBe(false);
    cluster.last.answer(errorAnswer('CURSOR_INVALID'));
    await cluster.host.settle();
    expect(next.error).toMatchObject({ code: 'CURSOR_INVALID' });
  });

  it('is canceled on the node when the reader exits the loop', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const done = (async () => {
      for await (const each of db.watch('k')) if (each.cursor === 'c2') break;
    })();
    await cluster.host.settle();
    const { requestId } = cluster.last.request;
    cluster.last.answer(batch(1));
    cluster.last.answer(batch(2));
    await cluster.host.settle();
    await done;
    await cluster.host.settle();
    expect(cluster.cancelled).toEqual([requestId]);
    cluster.cut('a');
    await cluster.host.settle();
    expect(cluster.requests.length).toBe(1);
  });

  it('rejects when it is aborted', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const abort = new AbortController();
    const next = track(db.watch('k', { signal: abort.signal }).next());
    await cluster.host.settle();
    abort.abort();
    await cluster.host.settle();
    expect(next.error).toMatchObject({ code: 'ABORTED' });
    expect(cluster.cancelled.length).toBe(1);
  });

  it('buffers the entire current state for a slow reader, and pauses only after its last batch', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const watch = db.watch('', { prefix: true, cursor: '' });
    const first = track(watch.next());
    await cluster.host.settle();
    for (let n = 1; n <= 1_000; n++) cluster.last.answer(batch(n, { cursor: '', reset: 'more' }));
    await cluster.host.settle();
    expect(cluster.cancelled).toEqual([]);
    cluster.last.answer(batch(1_001, { reset: 'last' }));
    await cluster.host.settle();
    expect(cluster.cancelled.length).toBe(1);
    expect(first.value?.value).toMatchObject({ resetBegins: true });
    for (let n = 2; n <= 1_001; n++) {
      const { value } = await watch.next();
      expect(value).toMatchObject({ events: [{ key: `k${n}` }] });
      expect(value).not.toHaveProperty('resetBegins');
    }
    const next = track(watch.next());
    await cluster.host.settle();
    expect(cluster.requests.map(({ request }) => request.operation)).toMatchObject([
      { cursor: '' },
      { cursor: 'c1001' },
    ]);
    cluster.last.answer(batch(1_002));
    await cluster.host.settle();
    expect(next.value?.value).toMatchObject({ cursor: 'c1002' });
  });

  it('fails with SLOW_CONSUMER, without restarting, if the current state overflows the buffer', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const watch = db.watch('', { prefix: true, cursor: '', bufferBytesMax: 1_000 });
    const first = track(watch.next());
    await cluster.host.settle();
    for (let n = 1; n <= 100; n++) cluster.last.answer(batch(n, { cursor: '', reset: 'more' }));
    await cluster.host.settle();
    expect(first.done).toBe(true);
    expect(cluster.cancelled.length).toBe(1);
    let read = 1;
    let error: unknown = null;
    while (error === null)
      await watch.next().then(
        () => {
          read++;
        },
        (thrown: unknown) => {
          error = thrown;
        },
      );
    expect(error).toMatchObject({ code: 'SLOW_CONSUMER' });
    expect(read).toBeGreaterThan(10);
    expect(cluster.requests.length).toBe(1);
  });

  it('pauses when unread changes exceed bufferBytesMax, and resumes from its cursor', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const watch = db.watch('k', { bufferBytesMax: 1_000 });
    const first = track(watch.next());
    await cluster.host.settle();
    for (let n = 1; n <= 30; n++) cluster.last.answer(batch(n));
    await cluster.host.settle();
    expect(first.done).toBe(true);
    expect(cluster.cancelled.length).toBe(1);
    let last = '';
    for (let n = 2; !last.endsWith('!'); n++) {
      const next = track(watch.next());
      await cluster.host.settle();
      if (next.done) expect((last = (next.value?.value as { cursor: string }).cursor)).toBe(`c${n}`);
      else {
        expect(cluster.last.request.operation).toMatchObject({ cursor: last });
        last += '!';
      }
    }
  });

  it('pauses after 256 unread batches, and resumes from its cursor', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const watch = db.watch('k');
    const first = track(watch.next());
    await cluster.host.settle();
    for (let n = 1; n <= 400; n++) cluster.last.answer(batch(n));
    await cluster.host.settle();
    expect(first.done).toBe(true);
    expect(cluster.cancelled.length).toBe(1);
    const cursors = ['c1'];
    let sent = 256;
    while (cursors.length < 300) {
      const next = track(watch.next());
      await cluster.host.settle();
      if (!next.done) {
        expect(cluster.last.request.operation).toMatchObject({ cursor: 'c256' });
        cluster.last.answer(batch(++sent));
        await cluster.host.settle();
      }
      cursors.push((next.value?.value as { cursor: string }).cursor);
    }
    expect(cursors).toEqual(cursors.map((_, i) => `c${i + 1}`));
  });

  it('is retried for a few seconds while the node is overloaded, and then fails with OVERLOADED', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    let full = true;
    cluster.onRequest = () => (full ? errorAnswer('OVERLOADED') : batch(1));
    const lucky = track(db.watch('lucky').next());
    await cluster.host.advance(3_000);
    full = false;
    await cluster.host.advance(1_500);
    expect(lucky.value?.value).toMatchObject({ cursor: 'c1' });
    full = true;
    const late = track(db.watch('late').next());
    await cluster.host.advance(4_000);
    expect(late.done).toBe(false);
    await cluster.host.advance(3_000);
    expect(late.error).toMatchObject({ code: 'OVERLOADED' });
  });

  it('beyond the limit per client fails immediately with LIMIT_EXCEEDED, so that watches cannot use up all request slots', async () => {
    const cluster = new FakeCluster();
    cluster.welcome = (node) => {
      const welcome = cluster.welcomeOf(node);
      return { ...welcome, limits: { ...welcome.limits, requestsOpenMax: 100 } };
    };
    const db = await cluster.connect();
    const watches = Array.from({ length: 78 }, (_, i) => track(db.watch(`k${i}`).next()));
    await cluster.host.settle();
    expect(watches.map(({ done }) => done)).toEqual([...Array<boolean>(76).fill(false), true, true]);
    expect(watches.at(-1)?.error).toMatchObject({ code: 'LIMIT_EXCEEDED', definite: true });
    expect(cluster.requests).toHaveLength(76);
  });
});
