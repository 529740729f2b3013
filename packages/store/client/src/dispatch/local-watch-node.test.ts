import type { Answer } from '@skerry/protocol';
import { describe, expect, it } from 'vitest';
import type { Client } from '../client.ts';
import { applied, errorAnswer, FakeCluster, track, type Arrived } from '../testing/fake-cluster.ts';

const local = { consistent: false } as const;
const page: Answer = { kind: 'watch', events: [], cursor: 'c' };

interface Scene {
  readonly cluster: FakeCluster;
  readonly db: Client;
  /** The nodes to which a local watch has been sent, in order. */
  readonly nodes: () => string[];
  /** Sends a page to the latest local watch. */
  readonly send: (answer: Answer) => void;
}

function isLocalWatch({ request: { operation } }: Arrived): boolean {
  return operation.kind === 'watch' && operation.pendingKeys !== undefined;
}

/** Opens a local watch on node `a`. That node never responds to a call, and the others do. */
async function watching(leaderless: readonly string[] = []): Promise<Scene> {
  const cluster = new FakeCluster({ 'region-1': ['a', 'b', 'c'], 'region-2': ['d'] });
  for (const node of leaderless) cluster.leaderless.add(node);
  const db = await cluster.connect({ endpoints: ['ws://a'] });
  cluster.onRequest = ({ node, request }) =>
    request.operation.kind === 'watch' ? page : node === 'a' ? undefined : applied;
  track(db.watch('k', local).next());
  await cluster.host.settle();
  const watches = (): Arrived[] => cluster.requests.filter(isLocalWatch);
  const send = (answer: Answer): void => watches().at(-1)?.answer(answer);
  return { cluster, db, nodes: () => watches().map(({ node }) => node), send };
}

/** Moves the main connection to another node, because a call stalls. */
async function leftBehind(): Promise<Scene> {
  const scene = await watching();
  const call = track(scene.db.set('k', 'v'));
  await scene.cluster.host.advance(2_500);
  expect([call.done, scene.db.connection?.node, scene.nodes()]).toEqual([true, 'b', ['a']]);
  return scene;
}

function reportLeaders(cluster: FakeCluster, node: string, leaders: readonly (string | null)[]): void {
  cluster.send(node, { kind: 'members', members: [], leaders: leaders as never, regions: cluster.regionClients });
}

describe('a local watch stays with its node', () => {
  it.each(['STORAGE_FULL', 'STOPPING'] as const)('when a call leaves it after %s', async (code) => {
    const { cluster, db, nodes } = await watching();
    track(db.set('k', 'v'));
    await cluster.host.settle();
    cluster.last.answer(errorAnswer(code));
    await cluster.host.advance(60_000);
    expect([db.connection?.node, nodes()]).toEqual(['b', ['a']]);
  });

  it('when a stalled call and an ordinary watch leave it, and both are canceled there', async () => {
    const { cluster, db, nodes } = await watching();
    track(db.watch('k').next());
    track(db.set('k', 'v'));
    await cluster.host.advance(60_000);
    const others = cluster.requests.filter((one) => !isLocalWatch(one));
    expect([others.map(({ node }) => node), nodes()]).toEqual([['a', 'a', 'b', 'b'], ['a']]);
    expect(cluster.cancelled.toSorted()).toEqual(
      [others[0], others[1]].map((one) => one?.request.requestId).toSorted(),
    );
  });

  it('when the node is so busy that the calls leave it', async () => {
    const { cluster, db, nodes } = await watching();
    cluster.delaysMs.set('a', 400);
    track(db.get('k'));
    await cluster.host.advance(60_000);
    expect([db.connection?.node, nodes()]).toEqual(['b', ['a']]);
  });

  it('when the node pauses for a few seconds, and no other node has a leader', async () => {
    const { cluster, db, nodes } = await watching(['a', 'b', 'c']);
    cluster.paused.add('a');
    track(db.get('k', local));
    await cluster.host.advance(4_000);
    cluster.resume('a');
    await cluster.host.advance(60_000);
    expect([db.connection?.node, nodes()]).toEqual(['b', ['a']]);
  });

  it('together with the main connection, while it is behind and no node has a leader', async () => {
    const { cluster, db, nodes, send } = await watching(['a', 'b', 'c']);
    send({ ...page, behind: true });
    track(db.set('k', 'v'));
    await cluster.host.advance(120_000);
    expect([db.connection?.node, nodes()]).toEqual(['a', ['a']]);
    cluster.leaderless.delete('c');
    await cluster.host.advance(32_000);
    expect([nodes(), cluster.openTo('a')]).toEqual([['a', 'c'], 0]);
  });

  it('when another node learns of the new leader a moment earlier', async () => {
    const { cluster, db, nodes, send } = await watching(['a']);
    send({ ...page, behind: true });
    await cluster.host.advance(500);
    reportLeaders(cluster, 'a', ['b', 'b', 'b', 'b']);
    await cluster.host.advance(60_000);
    expect([db.connection?.node, nodes()]).toEqual(['b', ['a']]);
  });

  it('when the node closes the main connection, and then the connection of the watch', async () => {
    const { cluster, nodes } = await watching();
    for (let round = 0; round < 2; round++) {
      cluster.cut('a');
      await cluster.host.advance(2_000);
    }
    expect(nodes()).toEqual(['a', 'a', 'a']);
  });

  it('when it is restarted, and during an election', async () => {
    const { cluster, db, nodes, send } = await leftBehind();
    send(errorAnswer('NO_LEADER'));
    reportLeaders(cluster, 'a', [null, null, null, null]);
    await cluster.host.advance(1_000);
    track(db.watch('other', local).next());
    await cluster.host.advance(1_000);
    expect(nodes()).toEqual(['a', 'a', 'a']);
  });

  it('when the client fails over because no node accepts a new connection, until its own closes too', async () => {
    const { cluster, db, nodes } = await leftBehind();
    for (const node of ['a', 'b', 'c']) cluster.dead.add(node);
    cluster.cut('b');
    await cluster.host.advance(20_000);
    expect([db.connection?.node, nodes()]).toEqual(['d', ['a']]);
    cluster.cut('a');
    await cluster.host.advance(5_000);
    expect(nodes()).toEqual(['a', 'd']);
  });
});

describe('a local watch returns to the main connection', () => {
  it.each<[string, (scene: Scene) => void]>([
    ['has crashed', ({ cluster }) => (cluster.dead.add('a'), cluster.cut('a'))],
    ['is frozen', ({ cluster }) => void cluster.paused.add('a')],
    ['is stopping', ({ send }) => send(errorAnswer('STOPPING'))],
    [
      'lacks a leader that the main node has',
      ({ cluster, send }) => {
        reportLeaders(cluster, 'a', [null, null, null, null]);
        send({ ...page, behind: true });
      },
    ],
  ])('if its node %s', async (_, harm) => {
    const scene = await leftBehind();
    harm(scene);
    await scene.cluster.host.advance(11_000);
    expect(scene.nodes()).toEqual(['a', 'b']);
  });

  it('but not if that would only trade one leader for another', async () => {
    const { cluster, db, nodes, send } = await leftBehind();
    track(db.watch('', { prefix: true, ...local }).next());
    await cluster.host.settle();
    for (const node of ['a', 'c']) cluster.dead.add(node);
    reportLeaders(cluster, 'a', ['a', 'a', null, null]);
    reportLeaders(cluster, 'b', [null, null, 'b', 'b']);
    send({ ...page, behind: true });
    await cluster.host.advance(60_000);
    expect(nodes()).toEqual(['a', 'a']);
  });
});

it('the connection of local watches closes after the last one, and with the client', async () => {
  const stop = new AbortController();
  const cluster = new FakeCluster();
  const db = await cluster.connect();
  track(db.watch('k', { ...local, signal: stop.signal }).next());
  track(db.get('k', { blocking: false, timeoutMs: 2_200 }));
  await cluster.host.advance(3_000);
  expect([cluster.openTo('a'), cluster.openTo('b')]).toEqual([1, 1]);
  stop.abort();
  await cluster.host.advance(11_000);
  expect(cluster.openTo('a')).toBe(0);
  const other = await leftBehind();
  track(other.db.close());
  await other.cluster.host.settle();
  expect(other.cluster.openAt('region-1')).toBe(0);
});
