import { describe, expect, it } from 'vitest';
import { partitionOf, type Answer } from '@skerry/protocol';
import { notText } from '../values.ts';
import { applied, errorAnswer, FakeCluster, keyAnswer, track } from '../testing/fake-cluster.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const version = (n: number): string => n.toString(16).padStart(28, '0');

/** Lets days of virtual time pass in few steps. */
const rarePings = { timing: { idleMs: 3_600_000, probeEveryMs: 3_600_000 } };

describe('the response to a call', () => {
  it('has the value as text, or as bytes on request, and its timestamp', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.onRequest = () => keyAnswer({ value: bytes('é'), version: '000000000001000200000000000f' });
    const [text, raw] = [track(db.get('k')), track(db.get('k', { as: 'bytes' }))];
    await cluster.host.settle();
    expect(text.value).toEqual({
      valid: true,
      timeout: false,
      value: 'é',
      version: '000000000001000200000000000f',
      stamp: { wallMs: 1, counter: 2, replica: 15 },
      region: 'region-1',
    });
    expect(raw.value?.value).toEqual(bytes('é'));
  });

  it('is VALUE_NOT_TEXT where the value is not UTF-8', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.onRequest = () => keyAnswer({ value: new Uint8Array([0xff]), version: version(1) });
    const got = track(db.get('k'));
    await cluster.host.settle();
    expect(got.error).toMatchObject({ code: 'VALUE_NOT_TEXT', definite: true });
  });

  it('returns non-UTF-8 values as views in listings, watches and transactions, instead of failing', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const odd = new Uint8Array([0xff]);
    const entries = [
      { key: 'a', value: odd, version: version(1) },
      { key: 'b', value: null, view: { type: 'set' as const, elements: [odd] }, version: version(2) },
      { key: 'c', value: bytes('é'), version: version(3) },
    ];
    const shown = [
      { key: 'a', view: { type: 'register', bytes: { type: 'register', value: odd } } },
      { key: 'b', view: { type: 'set', bytes: { type: 'set', elements: [odd] } } },
      { key: 'c', value: 'é' },
    ];
    cluster.onRequest = ({ request: { operation } }) =>
      operation.kind === 'watch'
        ? { kind: 'watch', events: entries, cursor: 'c', reset: 'last' }
        : operation.kind === 'txn'
          ? { kind: 'txn', timeout: false, outcome: 'applied', succeeded: true, results: entries.slice(0, 1) }
          : { kind: 'list', entries, next: null, timeout: false };
    const listed = track(db.list(''));
    const watched = track(db.watch('', { prefix: true, cursor: '' }).next());
    const done = track(db.txn({ then: [{ get: 'a' }] }));
    await cluster.host.settle();
    expect(listed.value?.entries).toMatchObject(shown);
    expect(listed.value?.entries.map(({ view }) => notText(view)?.type)).toEqual(['register', 'set', undefined]);
    expect(watched.value?.value).toMatchObject({ events: shown });
    expect(done.value).toMatchObject({ valid: true, results: shown.slice(0, 1) });
    const raw = track(db.list('', { as: 'bytes' }));
    await cluster.host.settle();
    expect(raw.value?.entries[0]?.value).toEqual(odd);
  });

  it('is valid, with a null value, for a missing key', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.onRequest = () => keyAnswer({});
    const got = track(db.get('k'));
    await cluster.host.settle();
    expect(got.value).toMatchObject({ valid: true, value: null, version: null, stamp: null });
  });

  it('has the current value after a refused swap', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.onRequest = () =>
      keyAnswer({ valid: false, outcome: 'refused', value: bytes('other'), version: version(1) });
    const swapped = track(db.swap('k', 'new', null));
    await cluster.host.settle();
    expect(swapped.value).toMatchObject({ valid: false, outcome: 'refused', value: 'other' });
    expect(cluster.last.request.operation).toEqual({
      kind: 'swap',
      key: 'k',
      newValue: bytes('new'),
      oldValue: null,
      oneWinner: { waitsFor: 1 },
    });
  });

  it('is a client-side error if a key or value has a lone surrogate', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    await expect(db.get('\ud800')).rejects.toMatchObject({ code: 'KEY_NOT_UTF8', definite: true });
    await expect(db.set('k', 'a\udc00')).rejects.toMatchObject({ code: 'BAD_REQUEST', definite: true });
    await expect(db.txn({ then: [{ set: '\ud800', value: '' }] })).rejects.toMatchObject({ code: 'KEY_NOT_UTF8' });
  });

  it('is VALUE_TOO_LARGE if the request exceeds the frame limit, and the connection stays open', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const set = track(db.set('k', new Uint8Array(5 * 1_024 * 1_024)));
    await cluster.host.settle();
    expect(set.error).toMatchObject({ code: 'VALUE_TOO_LARGE', definite: true, ticket: null });
    expect(cluster.dials).toEqual(['a']);
  });
});

describe('the ID of a write', () => {
  it('has a sequence number that counts from 1 per partition, and tells the node which earlier writes have received a response', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const keys = Array.from({ length: 40 }, (_, i) => `k${i}`);
    for (const key of keys) void db.set(key, '');
    await cluster.host.settle();
    for (let partition = 0; partition < 4; partition++) {
      const sequences = cluster.requests
        .filter(({ request }) => partitionOf((request.operation as { key: string }).key, 4) === partition)
        .map(({ request }) => request.id?.sequence);
      expect(sequences).toEqual(sequences.map((_, i) => i + 1));
    }
    expect(cluster.requests[0]?.request.id?.client).toMatch(/^018bcfe56800[0-9a-f]{20}$/);
    const own = cluster.requests.filter(
      ({ request }) => partitionOf((request.operation as { key: string }).key, 4) === partitionOf('k0', 4),
    );
    own[1]?.answer(applied);
    await cluster.host.settle();
    void db.set('k0', '');
    await cluster.host.settle();
    expect(cluster.last.request.id).toMatchObject({ sequence: own.length + 1, answeredBelow: 1, retry: false });
    own[0]?.answer(applied);
    await cluster.host.settle();
    void db.set('k0', '');
    await cluster.host.settle();
    expect(cluster.last.request.id).toMatchObject({ sequence: own.length + 2, answeredBelow: 3 });
  });

  it('stays the same on every retry, and has the retry flag set', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const set = track(db.set('k', 'v'));
    for (let i = 0; i < 6; i++) {
      await cluster.host.advance(50);
      cluster.cut(i % 2 === 0 ? 'a' : 'b');
    }
    cluster.onRequest = () => applied;
    await cluster.host.advance(2_000);
    expect(set.value).toMatchObject({ outcome: 'applied' });
    const ids = cluster.requests.map(({ request }) => request.id);
    expect(ids.length).toBeGreaterThan(3);
    expect(new Set(ids.map((id) => `${id?.client} ${id?.sequence}`)).size).toBe(1);
    expect(ids.map((id) => id?.retry)).toEqual(ids.map((_, i) => i > 0));
  });

  it('comes from a new session after SESSION_EXPIRED if no attempt can have been applied', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.onRequest = () => (cluster.requests.length === 1 ? errorAnswer('SESSION_EXPIRED') : applied);
    const set = track(db.set('k', 'v'));
    await cluster.host.settle();
    expect(set.value).toMatchObject({ outcome: 'applied' });
    const [first, second] = cluster.requests.map(({ request }) => request.id);
    expect(second?.client).not.toBe(first?.client);
    expect(second).toMatchObject({ sequence: 1, retry: false });
  });

  it('starts with the current time on the clock of the node, even days after the handshake', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect(rarePings);
    const dayMs = 24 * 3_600_000;
    await cluster.host.advance(2 * dayMs + 0.5);
    // As a region that forgets sessions which are a day old.
    const regionNowMs = (): number => 1_700_000_000_000 + cluster.host.nowMs() - 1_000;
    cluster.onRequest = ({ request }) =>
      Number.parseInt(request.id?.client.slice(0, 12) ?? '', 16) < regionNowMs() - dayMs
        ? errorAnswer('SESSION_EXPIRED')
        : applied;
    const first = track(db.set('k', 'v'));
    await cluster.host.settle();
    expect(first.value).toMatchObject({ outcome: 'applied' });
    await cluster.host.advance(2 * dayMs);
    const second = track(db.set('k', 'w'));
    await cluster.host.settle();
    expect(second.value).toMatchObject({ outcome: 'applied' });
    expect(cluster.dials).toEqual(['a']);
    for (const { request } of cluster.requests) expect(request.id?.client).toMatch(/^[0-9a-f]{32}$/);
  });

  it('belongs to a session that is at most 12 hours old, so the session is replaced long before it expires', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect(rarePings);
    cluster.onRequest = () => applied;
    for (let i = 0; i < 3; i++) {
      void db.set('k', 'v', { consistent: false });
      await cluster.host.advance(7 * 3_600_000);
    }
    const [first, second, third] = cluster.requests.map(({ request }) => request.id);
    expect(second).toMatchObject({ client: first?.client, sequence: 2 });
    expect(third?.sequence).toBe(1);
    expect(third?.client).not.toBe(first?.client);
  });

  it('comes from a session that is created after a new handshake, if the node also rejects the first replacement session as expired', async () => {
    for (const endpoints of [['ws://a'], ['ws://a', 'ws://b']]) {
      const cluster = new FakeCluster();
      const db = await cluster.connect({ endpoints });
      // The clock of the first welcome was behind.
      cluster.welcome = (node) => cluster.welcomeOf(node, { nowMs: 1_800_000_000_000 });
      cluster.onRequest = ({ request }) =>
        Number.parseInt(request.id?.client.slice(0, 12) ?? '', 16) < 1_800_000_000_000
          ? errorAnswer('SESSION_EXPIRED')
          : applied;
      const sets = [track(db.set('k', 'v')), track(db.set('l', 'v'))];
      await cluster.host.advance(50);
      for (const set of sets) expect(set.value).toMatchObject({ outcome: 'applied' });
      expect(cluster.dials).toEqual(['a', 'a']);
      expect(cluster.requests.filter(({ request }) => request.id?.retry)).toEqual([]);
    }
  });

  it('is replaced a limited number of times if every new session is rejected, and the write then fails with SESSION_EXPIRED', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect({ endpoints: ['ws://a'] });
    cluster.onRequest = () => errorAnswer('SESSION_EXPIRED');
    const set = track(db.set('k', 'v'));
    await cluster.host.advance(5_000);
    expect(set.error).toMatchObject({ code: 'SESSION_EXPIRED', definite: true, ticket: null });
  });

  it('is not replaced forever if no new handshake is possible: the write fails with SESSION_EXPIRED', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect({ endpoints: ['ws://a'] });
    cluster.onRequest = () => errorAnswer('SESSION_EXPIRED');
    cluster.dead.add('a');
    const set = track(db.set('k', 'v'));
    await cluster.host.advance(10_000);
    expect(set.error).toMatchObject({ code: 'SESSION_EXPIRED', definite: true });
  });

  it('is returned as a ticket for looking up the outcome, if the session expires after an attempt that may have been applied', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const set = track(db.set('k', 'v'));
    await cluster.host.settle();
    const { id } = cluster.last.request;
    cluster.onRequest = () => errorAnswer('SESSION_EXPIRED');
    cluster.cut('a');
    await cluster.host.advance(100);
    expect(set.error).toMatchObject({
      code: 'TIMEOUT',
      outcome: 'undecided',
      ticket: `region-1:${partitionOf('k', 4)}:${id?.client}:1`,
    });
    expect(cluster.requests.length).toBe(2);
  });

  it('comes from a new session after an undecided write', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const set = track(db.set('k', 'v', { blocking: false, timeoutMs: 100 }));
    await cluster.host.advance(2_000);
    expect(set.value).toMatchObject({ outcome: 'undecided' });
    cluster.onRequest = () => applied;
    void db.set('k', 'w');
    await cluster.host.settle();
    expect(cluster.last.request.id).toMatchObject({ sequence: 1, answeredBelow: 1 });
    expect(set.value?.ticket).toContain(cluster.requests[0]?.request.id?.client);
    expect(set.value?.ticket).not.toContain(cluster.last.request.id?.client);
  });

  it.each([
    ['is acknowledged at close if its result is large', [100_000], 1],
    ['is not acknowledged at close if its result is small', [10], 0],
    ['is not acknowledged at close if a later write did that', [100_000, 10], 0],
  ])('%s', async (_, sizes, count) => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    for (const size of sizes) {
      cluster.onRequest = () => keyAnswer({ valid: false, outcome: 'refused', value: new Uint8Array(size) });
      void db.swap('k', 'new', 'old');
      await cluster.host.settle();
    }
    const ticket = `region-1:${partitionOf('k', 4)}:${cluster.last.request.id?.client}:2:ack`;
    await db.close();
    await cluster.host.settle();
    expect(cluster.requests.slice(sizes.length).map(({ request }) => request.operation)).toEqual(
      Array.from({ length: count }, () => ({ kind: 'resolve', ticket })),
    );
  });
});

describe('a non-blocking call', () => {
  it('is notApplied at its deadline if no node was reachable', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.dead.add('a').add('b');
    cluster.cut('a');
    await cluster.host.settle();
    const set = track(db.set('k', 'v', { blocking: false }));
    const got = track(db.get('k', { blocking: false }));
    await cluster.host.advance(999);
    expect(set.done || got.done).toBe(false);
    await cluster.host.advance(10);
    expect(set.value).toEqual({
      valid: false,
      timeout: true,
      value: null,
      version: null,
      stamp: null,
      region: null,
      outcome: 'notApplied',
    });
    expect(got.value).toEqual({ valid: false, timeout: true, value: null, version: null, stamp: null, region: null });
  });

  it('returns an unknown outcome and a ticket for looking it up if its node is silent, and is canceled on that node', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect({ endpoints: ['ws://a'] });
    const set = track(db.set('k', 'v', { blocking: false, timeoutMs: 300 }));
    await cluster.host.advance(1_060);
    expect(set.value).toMatchObject({ timeout: true, outcome: 'undecided' });
    expect(set.value?.ticket).toBeDefined();
    expect(cluster.cancelled).toEqual([cluster.last.request.requestId]);
  });

  it('is fenced and decided by another node if its connection is lost within the grace period', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const set = track(db.set('k', 'v', { blocking: false, timeoutMs: 300 }));
    await cluster.host.advance(400);
    cluster.onRequest = () => keyAnswer({ valid: false, timeout: true, outcome: 'notApplied' });
    cluster.cut('a');
    await cluster.host.settle();
    expect(cluster.last).toMatchObject({ node: 'b', request: { timeoutMs: 0, id: { retry: true } } });
    expect(set.value).toMatchObject({ timeout: true, outcome: 'notApplied' });
  });

  it('returns no ticket for looking up the unknown outcome of a quorum-less write, even if the node supplies a ticket', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect({ endpoints: ['ws://a'] });
    const abort = new AbortController();
    const silent = [
      track(db.set('k', 'v', { consistent: false, blocking: false, timeoutMs: 300 })),
      track(db.delete('k', { consistent: false, blocking: false, timeoutMs: 300 })),
    ];
    const aborted = track(db.set('k', 'v', { consistent: false, signal: abort.signal }));
    await cluster.host.settle();
    abort.abort();
    await cluster.host.advance(1_060);
    const unanswered = {
      valid: false,
      timeout: true,
      value: null,
      version: null,
      stamp: null,
      region: null,
      outcome: 'undecided',
    };
    for (const { value } of silent) expect(value).toEqual(unanswered);
    expect(aborted.error).toMatchObject({ code: 'ABORTED', definite: false, ticket: null });
    cluster.onRequest = () =>
      keyAnswer({ valid: false, timeout: true, outcome: 'undecided', ticket: 'of the node', receipt: 'r' });
    const told = track(db.set('k', 'v', { consistent: false, blocking: false }));
    await cluster.host.settle();
    expect(told.value).toEqual({ ...unanswered, region: 'region-1', receipt: 'r' });
  });

  it('passes on the ticket for looking up the outcome if the node reports the outcome as unknown', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.onRequest = () => keyAnswer({ valid: false, timeout: true, outcome: 'undecided', ticket: 'of the node' });
    const set = track(db.set('k', 'v', { blocking: false }));
    await cluster.host.settle();
    expect(set.value).toMatchObject({ outcome: 'undecided', ticket: 'of the node' });
  });
});

describe('an abort', () => {
  it('before the call rejects it without sending a request', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    await expect(db.set('k', 'v', { signal: AbortSignal.abort() })).rejects.toMatchObject({
      code: 'ABORTED',
      definite: true,
      ticket: null,
    });
    await cluster.host.settle();
    expect(cluster.requests).toEqual([]);
  });

  it('of a write in flight returns a ticket, and cancels the request on the node', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const abort = new AbortController();
    const set = track(db.set('k', 'v', { signal: abort.signal }));
    await cluster.host.settle();
    abort.abort();
    await cluster.host.settle();
    expect(set.error).toMatchObject({ code: 'ABORTED', definite: false });
    expect((set.error as { ticket: string }).ticket).toMatch(/:1$/);
    expect(cluster.cancelled).toEqual([cluster.last.request.requestId]);
    cluster.last.answer(applied);
    await cluster.host.settle();
  });

  it('of a read gives a definite error without a ticket', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const abort = new AbortController();
    const got = track(db.get('k', { signal: abort.signal }));
    await cluster.host.settle();
    abort.abort();
    await cluster.host.settle();
    expect(got.error).toMatchObject({ code: 'ABORTED', definite: true, ticket: null });
  });
});

describe('the limit on calls in flight', () => {
  it('rejects further calls with OVERLOADED until open calls finish', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect({ inFlightMax: 2 });
    const open = [track(db.get('a')), track(db.get('b'))];
    await expect(db.get('c')).rejects.toMatchObject({ code: 'OVERLOADED', definite: true });
    await cluster.host.settle();
    cluster.onRequest = () => keyAnswer({});
    for (const { answer } of cluster.requests) answer(keyAnswer({}));
    await cluster.host.settle();
    expect(open.every(({ done }) => done)).toBe(true);
    await expect(Promise.race([db.get('c'), cluster.host.settle().then(() => 'late')])).resolves.toMatchObject({
      valid: true,
    });
  });

  it('also applies to their total size', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect({ inFlightBytesMax: 10_000 });
    void track(db.set('a', new Uint8Array(9_000)));
    await expect(db.set('b', new Uint8Array(9_000))).rejects.toMatchObject({ code: 'OVERLOADED' });
  });
});

describe('a local read', () => {
  const read = async (
    answers: readonly Answer[],
    before: (cluster: FakeCluster) => Answer = () =>
      keyAnswer({ value: bytes('new'), version: version(9), outcome: 'applied' }),
  ): Promise<unknown> => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.onRequest = before.bind(null, cluster);
    void track(db.set('k', 'new', { consistent: false }));
    await cluster.host.settle();
    const rest = [...answers];
    cluster.onRequest = () => rest.shift();
    const got = track(db.get('k', { consistent: false }));
    await cluster.host.advance(1_300);
    return got.value;
  };
  const withReceipt = (): Answer => keyAnswer({ version: version(9), receipt: 'r' });

  it('is returned unchanged if it is not older than a version already seen', async () => {
    expect(await read([keyAnswer({ value: bytes('newer'), version: version(10) })])).toMatchObject({ value: 'newer' });
  });

  it('is repeated as a consistent read if it is older than a version already seen', async () => {
    const value = await read([
      keyAnswer({ value: bytes('old'), version: version(3) }),
      keyAnswer({ value: bytes('new'), version: version(9) }),
    ]);
    expect(value).toMatchObject({ valid: true, value: 'new' });
    expect(value).not.toHaveProperty('behind');
  });

  it('that is older than a version already seen is flagged as "behind" if no quorum responds in time', async () => {
    expect(await read([keyAnswer({ value: bytes('old'), version: version(3) })])).toMatchObject({
      valid: true,
      value: 'old',
      behind: true,
    });
  });

  it('is not flagged as "behind" if a quorum confirms that the key has been deleted', async () => {
    const value = await read([keyAnswer({}), keyAnswer({}), keyAnswer({})]);
    expect(value).toMatchObject({ valid: true, value: null });
    expect(value).not.toHaveProperty('behind');
  });

  it('is flagged as "behind" if even a consistent read lacks a quorum-less write of this client', async () => {
    const olderDelete = keyAnswer({ version: version(3) });
    expect(await read([keyAnswer({}), olderDelete, olderDelete], withReceipt)).toMatchObject({
      valid: true,
      value: null,
      behind: true,
    });
  });
});
