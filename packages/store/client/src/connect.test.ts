import { nodeFeatures, type ServerMessage } from '@skerry/protocol';
import { describe, expect, it } from 'vitest';
import { endpointUrl } from './connection/directory.ts';
import { connectWith } from './connect.ts';
import { errorAnswer, FakeCluster, keyAnswer, track } from './testing/fake-cluster.ts';

const value = new TextEncoder().encode('v');

describe('connecting', () => {
  it('tries the next endpoint when one is dead, in the order given', async () => {
    const cluster = new FakeCluster();
    cluster.dead.add('a');
    const db = await cluster.connect({ endpoints: ['ws://a', 'ws://b', 'ws://c'] });
    expect(cluster.dials).toEqual(['a', 'b']);
    expect(db.connection).toEqual({ cluster: 'test', region: 'region-1', node: 'b', url: 'ws://b/' });
  });

  it('backs off between rounds, and rejects with NO_ENDPOINT after connectTimeoutMs if no node responds', async () => {
    const cluster = new FakeCluster();
    cluster.dead.add('a').add('b');
    const connecting = track(connectWith(cluster.host, { endpoints: ['ws://a', 'ws://b'], connectTimeoutMs: 3_000 }));
    await cluster.host.advance(2_999);
    expect(connecting.done).toBe(false);
    await cluster.host.advance(1);
    expect(connecting.error).toMatchObject({ code: 'NO_ENDPOINT', definite: true });
    expect(cluster.dials.length).toBeGreaterThan(6);
    expect(cluster.dials.length).toBeLessThan(300);
    const dialled = cluster.dials.length;
    await cluster.host.advance(10_000);
    expect(cluster.dials.length).toBe(dialled);
  });

  it.each(['WRONG_CLUSTER', 'PROTOCOL_VERSION'] as const)(
    'rejects with %s as soon as every endpoint has returned that error',
    async (code) => {
      const cluster = new FakeCluster();
      cluster.welcome = () => ({ kind: 'goodbye', code, detail: 'no' });
      const connecting = track(connectWith(cluster.host, { endpoints: ['ws://a', 'ws://b'] }));
      await cluster.host.advance(100);
      expect(connecting.error).toMatchObject({ code });
      expect(cluster.dials).toEqual(['a', 'b']);
    },
  );

  it('names another cluster as the cause of NO_ENDPOINT if the remaining endpoints are down', async () => {
    const cluster = new FakeCluster();
    cluster.dead.add('b');
    const options = { endpoints: ['ws://a', 'ws://b'], cluster: 'prod', connectTimeoutMs: 1_000 };
    const connecting = track(connectWith(cluster.host, options));
    await cluster.host.advance(1_000);
    const detail = 'ws://a/: the node belongs to cluster test';
    expect(connecting.error).toMatchObject({ code: 'NO_ENDPOINT', detail, cause: { code: 'WRONG_CLUSTER' } });
  });

  it('reports once that another cluster has taken over its endpoint, and again when its own is back', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect({ endpoints: ['ws://a'] });
    const reports: unknown[] = [];
    db.onWrongCluster((error) => reports.push(error?.code));
    cluster.welcome = (node) => cluster.welcomeOf(node, { cluster: 'other' });
    cluster.cut('a');
    await cluster.host.advance(5_000);
    expect([db.cluster, reports]).toEqual(['test', ['WRONG_CLUSTER']]);
    cluster.welcome = (node) => cluster.welcomeOf(node);
    await cluster.host.advance(5_000);
    expect(reports).toEqual(['WRONG_CLUSTER', undefined]);
  });

  it('rejects a node of another cluster or protocol version', async () => {
    for (const change of [{ cluster: 'other' }, { protocolVersion: 99 }]) {
      const cluster = new FakeCluster();
      cluster.welcome = (node) => cluster.welcomeOf(node, change);
      const connecting = track(connectWith(cluster.host, { endpoints: ['ws://a'], cluster: 'test' }));
      await cluster.host.advance(100);
      expect(connecting.error).toMatchObject({ code: 'cluster' in change ? 'WRONG_CLUSTER' : 'PROTOCOL_VERSION' });
    }
  });

  it.each<[string, ServerMessage[]]>([
    ['no features', []],
    ['older features', [{ kind: 'features', features: nodeFeatures.features.filter((name) => name !== 'global') }]],
  ])('rejects a node with %s, names the remedy, sends it no request, and uses a later node instead', async (_, old) => {
    const cluster = new FakeCluster();
    cluster.afterWelcome = (node) => (node === 'a' ? old : [nodeFeatures]);
    const connecting = track(connectWith(cluster.host, { endpoints: ['ws://a'] }));
    await cluster.host.advance(100);
    expect(connecting.error).toMatchObject({
      code: 'PROTOCOL_VERSION',
      detail: expect.stringContaining('a release before Skerry 0.8: upgrade it'),
    });
    expect(cluster.requests).toEqual([]);
    expect((await cluster.connect()).connection?.node).toBe('b');
  });

  it('accepts a node whose features arrive in a later frame than its welcome', async () => {
    const cluster = new FakeCluster();
    cluster.afterWelcome = () => [];
    cluster.mute.add('a');
    const connecting = track(connectWith(cluster.host, { endpoints: ['ws://a'] }));
    await cluster.host.advance(50);
    expect(connecting.done).toBe(false);
    cluster.send('a', nodeFeatures);
    await cluster.host.advance(50);
    expect(connecting.value?.connection?.node).toBe('a');
  });

  it('never switches to a node of a different cluster than the first node', async () => {
    const cluster = new FakeCluster();
    cluster.welcome = (node) => cluster.welcomeOf(node, node === 'b' ? { cluster: 'other' } : {});
    const db = await cluster.connect({ endpoints: ['ws://a', 'ws://b'] });
    cluster.dead.add('a');
    cluster.cut('a');
    await cluster.host.advance(2_000);
    expect(cluster.dials).toContain('b');
    expect(db.connection?.cluster).not.toBe('other');
  });

  it('dials the next endpoint after 100 ms if a node accepts the connection but stays silent', async () => {
    const cluster = new FakeCluster();
    cluster.silent.add('a');
    const connecting = track(connectWith(cluster.host, { endpoints: ['ws://a', 'ws://b'] }));
    await cluster.host.advance(95);
    expect(connecting.done).toBe(false);
    await cluster.host.advance(10);
    expect(connecting.value?.connection?.node).toBe('b');
  });

  it('keeps the node that completes the handshake first, and closes the other connection', async () => {
    const cluster = new FakeCluster({ 'region-1': ['a', 'b'] });
    cluster.delaysMs.set('a', 150);
    const connecting = track(connectWith(cluster.host, { endpoints: ['ws://a', 'ws://b'] }));
    await cluster.host.advance(110);
    expect(connecting.value?.connection?.node).toBe('b');
    await cluster.host.advance(1_000);
    expect(connecting.value?.connection?.node).toBe('b');
    expect(cluster.openAt('region-1')).toBe(1);
  });

  it.for([1, 3])('succeeds within connectTimeoutMs if all handshakes of %i nodes take four seconds', async (count) => {
    const nodes = ['a', 'b', 'c'].slice(0, count);
    const cluster = new FakeCluster({ 'region-1': nodes });
    for (const node of nodes) cluster.delaysMs.set(node, 4_000);
    const endpoints = nodes.map((node) => `ws://${node}`);
    const connecting = track(connectWith(cluster.host, { endpoints, connectTimeoutMs: 5_000 }));
    await cluster.host.advance(4_010);
    expect(connecting.value?.connection?.node).toBe('a');
    expect(cluster.openAt('region-1')).toBe(1);
  });

  it('succeeds after a long outage even if new connections take seconds, as they do in browsers', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect({ endpoints: ['ws://a'], discover: false });
    cluster.dead.add('a');
    cluster.cut('a');
    await cluster.host.advance(60_000);
    cluster.delaysMs.set('a', 5_000);
    cluster.dead.delete('a');
    await cluster.host.advance(7_000);
    expect(db.connection).not.toBeNull();
  });

  it('switches to the next node after receiving an undecodable frame', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const got = track(db.get('k'));
    await cluster.host.settle();
    cluster.sendRaw('a', new Uint8Array([0xc1]));
    cluster.onRequest = () => keyAnswer({ value, version: '1' });
    await cluster.host.advance(10);
    expect(got.value).toMatchObject({ valid: true, value: 'v' });
    expect(cluster.last.node).toBe('b');
  });

  it('uses only the given endpoints with discover: false', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect({ endpoints: ['ws://a'], discover: false });
    const member = { node: 'c' as never, role: 'voter' as const, clientUrl: 'ws://c', adminUrl: '' };
    cluster.send('a', { kind: 'members', members: [member], leaders: [], regions: [] });
    await cluster.host.settle();
    expect(db.members.length).toBe(1);
    cluster.dead.add('a');
    cluster.cut('a');
    await cluster.host.advance(3_000);
    expect(new Set(cluster.dials)).toEqual(new Set(['a']));
  });

  it('discovers endpoints from member updates, and ignores invalid URLs', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect({ endpoints: ['ws://a'] });
    expect(db.members).toEqual([]);
    const member = { node: 'c' as never, role: 'voter' as const, clientUrl: 'ws://c', adminUrl: '' };
    cluster.send('a', {
      kind: 'members',
      members: [member, { ...member, node: 'd' as never, clientUrl: 'not a url ://' }],
      leaders: [],
      regions: [],
    });
    await cluster.host.settle();
    expect(db.members.length).toBe(2);
    cluster.dead.add('a');
    cluster.cut('a');
    await cluster.host.advance(100);
    expect(db.connection?.node).toBe('c');
  });

  it('dials the leader first after a disconnect, unless the lost connection was to the leader', async () => {
    const cluster = new FakeCluster();
    const member = (node: string) => ({
      node: node as never,
      role: 'voter' as const,
      clientUrl: `ws://${node}`,
      adminUrl: '',
    });
    let leader = 'c';
    cluster.welcome = (node) =>
      cluster.welcomeOf(node, { members: ['a', 'b', 'c'].map(member), leaders: ['b', leader, leader, null] as never });
    await cluster.connect({ endpoints: ['ws://a'] });
    cluster.dead.add('a');
    leader = 'b';
    cluster.cut('a');
    await cluster.host.advance(10);
    expect(cluster.dials).toEqual(['a', 'c']);
    cluster.cut('c');
    await cluster.host.advance(10);
    expect(cluster.dials).toEqual(['a', 'c', 'b']);
    cluster.cut('b');
    await cluster.host.advance(10);
    expect(cluster.dials.slice(3)).toEqual(['c']);
  });

  it('converts http, https and bare addresses to WebSocket URLs', () => {
    expect(endpointUrl('http://h:1')).toBe('ws://h:1/');
    expect(endpointUrl('https://h:1/x')).toBe('wss://h:1/x');
    expect(endpointUrl('h:7110')).toBe('ws://h:7110/');
    expect(() => endpointUrl('ftp://h')).toThrow(TypeError);
  });

  it('rejects with ABORTED when its signal aborts', async () => {
    const cluster = new FakeCluster();
    cluster.silent.add('a');
    const abort = new AbortController();
    const connecting = track(connectWith(cluster.host, { endpoints: ['ws://a'], signal: abort.signal }));
    await cluster.host.settle();
    abort.abort();
    await cluster.host.settle();
    expect(connecting.error).toMatchObject({ code: 'ABORTED' });
  });
});

describe('a connection', () => {
  it('sends all requests of one event-loop iteration in one frame', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.frames.length = 0;
    for (let i = 0; i < 100; i++) void db.get(`k${i}`);
    await cluster.host.settle();
    expect(cluster.frames.length).toBe(1);
    expect(cluster.frames[0]?.filter(({ kind }) => kind === 'request').length).toBe(100);
    expect(new Set(cluster.requests.map(({ request }) => request.requestId)).size).toBe(100);
  });

  it('starts a new frame after every 64 local reads, unless the frame also contains another kind of request', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.frames.length = 0;
    for (let i = 0; i < 300; i++) void db.get(`k${i}`, { consistent: false });
    await cluster.host.settle();
    // The client's features precede its first request.
    expect(cluster.frames.map((frame) => frame.length)).toEqual([1 + 64, 64, 64, 64, 44]);
    cluster.frames.length = 0;
    void db.get('k');
    for (let i = 0; i < 300; i++) void db.get(`k${i}`, { consistent: false });
    await cluster.host.settle();
    expect(cluster.frames.map((frame) => frame.length)).toEqual([301]);
  });

  it('splits a batch of large requests into several frames', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.frames.length = 0;
    for (let i = 0; i < 20; i++) void db.set(`k${i}`, new Uint8Array(300_000));
    await cluster.host.settle();
    expect(cluster.requests.length).toBe(20);
    expect(cluster.frames.length).toBeGreaterThanOrEqual(10);
  });

  it('matches responses to their calls in any order', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const calls = ['a', 'b', 'c'].map((key) => track(db.get(key)));
    await cluster.host.settle();
    for (const { request, answer } of [...cluster.requests].reverse()) {
      answer(keyAnswer({ value: new TextEncoder().encode((request.operation as { key: string }).key), version: '1' }));
    }
    await cluster.host.settle();
    expect(calls.map(({ value: response }) => response?.value)).toEqual(['a', 'b', 'c']);
  });

  it('that is half-open is replaced as soon as a ping is overdue, and the call continues on another node', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.silent.add('a');
    const got = track(db.get('k'));
    cluster.onRequest = () => keyAnswer({ value, version: '1' });
    await cluster.host.advance(190);
    expect(got.done).toBe(false);
    await cluster.host.advance(30);
    expect(got.value).toMatchObject({ valid: true });
    expect(cluster.last.node).toBe('b');
  });

  it('with an overdue ping keeps serving calls while no other node is available', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.dead.add('b');
    cluster.silent.add('a');
    const got = track(db.get('k'));
    await cluster.host.advance(400);
    expect(cluster.dials).toContain('b');
    expect(db.connection?.node).toBe('a');
    cluster.silent.delete('a');
    cluster.send('a', { kind: 'answer', requestId: 1, answer: keyAnswer({ value, version: '1' }) });
    await cluster.host.settle();
    expect(got.value).toMatchObject({ valid: true });
    await cluster.host.advance(5_000);
    expect(db.connection?.node).toBe('a');
  });

  it('that stays silent is closed and redialed, even if there is no other node', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect({ endpoints: ['ws://a'] });
    cluster.silent.add('a');
    void db.get('k');
    await cluster.host.advance(640);
    expect(cluster.dials).toEqual(['a']);
    await cluster.host.advance(30);
    expect(cluster.dials).toEqual(['a', 'a']);
  });

  it('is replaced at most twice per second when every node is slow', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect({ timing: { pongTimeoutMs: 60_000, stallMs: 60_000 } });
    void db.get('k');
    cluster.mute.add('a').add('b');
    await cluster.host.advance(5_000);
    expect(cluster.dials.length).toBeGreaterThan(5);
    expect(cluster.dials.length).toBeLessThanOrEqual(11);
  });

  it('stays open while the node responds to pings', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect({ endpoints: ['ws://a'] });
    void db.get('k', { blocking: true });
    await cluster.host.advance(60_000);
    expect(cluster.dials).toEqual(['a']);
    expect(cluster.frames.flat().filter(({ kind }) => kind === 'ping').length).toBeGreaterThan(30);
  });

  it('is not treated as failed after a pause of the client process', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    void db.get('k');
    cluster.silent.add('a');
    await cluster.host.advance(150);
    await cluster.host.pause(1_500);
    await cluster.host.advance(10);
    expect(cluster.dials).toEqual(['a']);
    cluster.send('a', { kind: 'pong', nonce: 1 });
    cluster.silent.delete('a');
    await cluster.host.advance(200);
    expect(cluster.dials).toEqual(['a']);
    expect(db.connection?.node).toBe('a');
  });

  it('switches to another node after STOPPING, and retries the write with the same ID', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const set = track(db.set('k', 'v'));
    await cluster.host.settle();
    const first = cluster.last.request;
    cluster.last.answer(errorAnswer('STOPPING'));
    cluster.onRequest = () => keyAnswer({ outcome: 'applied', version: '1' });
    await cluster.host.advance(1_100);
    expect(set.value).toMatchObject({ outcome: 'applied' });
    expect(cluster.last.node).toBe('b');
    expect(cluster.last.request.id).toEqual({ ...first.id, retry: true });
  });

  it('moves to another node while a call without a deadline gets no response, at increasing intervals', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    void track(db.get('k'));
    await cluster.host.advance(2_100);
    expect(cluster.dials).toEqual(['a', 'b']);
    expect(cluster.requests.map(({ node }) => node)).toEqual(['a', 'b']);
    await cluster.host.advance(60_000);
    expect(cluster.dials.length).toBeLessThan(8);
    expect(cluster.dials.length).toBeGreaterThan(3);
    void db.close();
  });
});

describe('closing the client', () => {
  it('by force rejects open calls, watches and later calls with CLOSED', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const open = track(db.set('k', 'v'));
    const watching = track(db.watch('k').next());
    await cluster.host.settle();
    await db.close({ force: true });
    await cluster.host.settle();
    expect(open.error).toMatchObject({ code: 'CLOSED', definite: false });
    expect((open.error as { ticket: string }).ticket).toMatch(/^region-1:\d:[0-9a-f]{32}:1$/);
    expect(watching.error).toMatchObject({ code: 'CLOSED' });
    const late = track(db.get('k'));
    await cluster.host.advance(60_000);
    expect(late.error).toMatchObject({ code: 'CLOSED', definite: true });
    expect(cluster.dials).toEqual(['a']);
  });
});
