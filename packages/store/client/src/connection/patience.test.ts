import type { Answer } from '@skerry/protocol';
import { describe, expect, it } from 'vitest';
import { applied, FakeCluster, track } from '../testing/fake-cluster.ts';
import { ledRegion } from '../testing/led-region.ts';

const nodes = ['a', 'b', 'c'];
const granted: Answer = { kind: 'lease', valid: true, timeout: false, outcome: 'applied', ttlMs: 15_000 } as Answer;

async function connected(endpoints = nodes.map((node) => `ws://${node}`)) {
  const region = ledRegion(['a', 'a', 'a', 'a']);
  region.onRequest = ({ request: { operation } }) =>
    operation.kind === 'watch' ? undefined : operation.kind.startsWith('lease') ? granted : applied;
  const db = await region.connect({ endpoints });
  region.dials.length = 0;
  const pauseAll = (): void => nodes.forEach((node) => region.paused.add(node));
  const resumeAll = (): void => nodes.forEach((node) => region.resume(node));
  const kinds = (): string[] => region.requests.map(({ request }) => request.operation.kind);
  return { region, db, pauseAll, resumeAll, kinds };
}

async function behindBalancers(count: number) {
  const region = ledRegion(['a', 'a', 'a', 'a']);
  const balancers = ['x', 'y', 'z'].slice(0, count);
  const db = await region.connect({ endpoints: balancers.map((name) => `ws://${name}`), discover: false });
  region.dials.length = 0;
  return { region, db, balancers };
}

describe('while all nodes are paused, a client', () => {
  it('dials each address once, and continues on its old connection without sending anything again', async () => {
    const { region, db, pauseAll, resumeAll, kinds } = await connected();
    track(db.watch('k').next());
    await region.host.settle();
    pauseAll();
    const before = track(db.set('k', '1'));
    await region.host.advance(18_000);
    const meanwhile = track(db.delete('k'));
    await region.host.advance(100);
    expect([db.connection, [...region.dials].sort()]).toEqual([null, nodes]);

    resumeAll();
    await region.host.advance(10_000);
    expect([before.value?.outcome, meanwhile.value?.outcome]).toEqual(['applied', 'applied']);
    expect([kinds(), region.dials.length]).toEqual([['watch', 'set', 'delete'], 3]);
    expect([db.connection?.node, nodes.map((node) => region.openTo(node))]).toEqual(['a', [1, 0, 0]]);
  });

  it('replaces a dial after 20 s, and never has two for one address', async () => {
    const { region, db, pauseAll } = await connected();
    pauseAll();
    track(db.set('k', 'v'));
    for (let second = 0; second < 60; second++) {
      await region.host.advance(1_000);
      expect(Math.max(region.openTo('a') - 1, region.openTo('b'), region.openTo('c'))).toBeLessThanOrEqual(1);
    }
    expect(region.dials).toHaveLength(9);
  });

  it('ends its calls at their deadlines, and knows that a new write was not applied', async () => {
    const { region, db, pauseAll, resumeAll, kinds } = await connected();
    pauseAll();
    const read = track(db.get('k', { blocking: false }));
    const sent = track(db.set('k', 'v', { blocking: false }));
    await region.host.advance(1_010);
    expect(read.value).toMatchObject({ timeout: true });
    const unsent = track(db.delete('k', { blocking: false }));
    await region.host.advance(1_010);
    expect([sent.value?.outcome, unsent.value?.outcome]).toEqual(['undecided', 'notApplied']);
    resumeAll();
    await region.host.advance(100);
    expect(kinds()).not.toContain('delete');
  });

  it('keeps its lease through a pause of 9 s', async () => {
    const { region, db, pauseAll, resumeAll } = await connected();
    const lease = track(db.lease(15_000, { key: 'k' }));
    await region.host.advance(3_700);
    pauseAll();
    await region.host.advance(9_000);
    resumeAll();
    await region.host.advance(20_000);
    expect([lease.value?.held, region.dials.length]).toEqual([true, 3]);
  });

  it('moves to the first node that resumes, through its waiting dial', async () => {
    const { region, db, pauseAll } = await connected();
    pauseAll();
    const call = track(db.set('k', 'v'));
    await region.host.advance(10_000);
    region.resume('c');
    await region.host.settle();
    expect([call.value?.outcome, db.connection?.node, region.openTo('a')]).toEqual(['applied', 'c', 0]);
  });

  it('sends no waiting write on a silent connection that delivers old data and then ends', async () => {
    const { region, db, pauseAll, resumeAll } = await connected();
    pauseAll();
    await region.host.advance(30_000);
    const call = track(db.set('k', 'v'));
    region.send('a', { kind: 'credit', queue: 0, requests: 16 });
    await region.host.settle();
    region.cut('a');
    await region.host.settle();
    resumeAll();
    await region.host.advance(5_000);
    expect([call.value?.outcome, region.requests.map(({ request }) => request.id?.retry)]).toEqual([
      'applied',
      [false],
    ]);
  });

  it('keeps a silent connection on which a large message begins to arrive', async () => {
    const { region, db, pauseAll } = await connected();
    pauseAll();
    track(db.set('k', 'v'));
    await region.host.advance(2_000);
    region.drip('a', 1_000);
    region.resume('c');
    await region.host.settle();
    expect(db.connection?.node).toBe('a');
  });

  it('does not probe them beside the dials for a call that stays in its home region', async () => {
    const cluster = new FakeCluster({ 'region-1': nodes, 'region-2': ['x'] });
    const { welcome } = ledRegion(['a', 'a', 'a', 'a']);
    cluster.welcome = (node, hello) =>
      node === 'x' ? cluster.welcomeOf(node) : { ...welcome(node, hello), regions: cluster.regionClients };
    const db = await cluster.connect({ endpoints: ['ws://a'] });
    await cluster.host.advance(2_000);
    for (const node of nodes) cluster.paused.add(node);
    cluster.dials.length = 0;
    track(db.get('k', { consistent: false }));
    track(db.set('k', 'v', { failover: false }));
    await cluster.host.advance(15_000);
    expect([db.connection?.region, cluster.dials.filter((node) => node !== 'x').length]).toEqual(['region-2', 3]);
  });

  it('probes each of them once from the region to which it has failed over', async () => {
    const cluster = new FakeCluster({ 'region-1': nodes, 'region-2': ['x'] });
    const db = await cluster.connect({ endpoints: ['ws://a'] });
    for (const node of nodes) cluster.paused.add(node);
    track(db.get('k', { consistent: false }));
    await cluster.host.advance(5_000);
    expect(db.connection?.region).toBe('region-2');
    cluster.dials.length = 0;
    await cluster.host.advance(18_000);
    expect(cluster.dials.length).toBeLessThanOrEqual(3);
    cluster.revive('region-1');
    await cluster.host.advance(16_000);
    expect(db.connection?.region).toBe('region-1');
  });
});

describe('a client dials again soon', () => {
  it('within a second if its dials are refused, however long that lasts', async () => {
    const { region, db } = await connected();
    region.kill('region-1');
    await region.host.advance(60_000);
    region.revive('region-1');
    await region.host.advance(1_010);
    expect(db.connection).not.toBeNull();
  });

  it('if no host accepts its dials, less and less often', async () => {
    const { region, db } = await connected();
    region.blackHole('region-1');
    track(db.set('k', 'v'));
    await region.host.advance(3_000);
    expect(region.dials.filter((node) => node === 'b').length).toBeGreaterThanOrEqual(2);
    await region.host.advance(57_000);
    expect(region.dials.filter((node) => node === 'b').length).toBeLessThanOrEqual(13);
  });

  it.each([1, 3])('if %i load balancers have passed its dials to a paused node', async (count) => {
    const { region, db, balancers } = await behindBalancers(count);
    for (const balancer of balancers) region.paused.add(balancer);
    const call = track(db.set('k', 'v'));
    await region.host.advance(1_000);
    // From now on, new connections reach another node.
    region.paused.clear();
    await region.host.advance(1_500);
    expect(call.value?.outcome).toBe('applied');
  });

  it('in a browser, if the machine of a paused node has restarted and forgotten its dial', async () => {
    const region = ledRegion(['a', 'a', 'a', 'a']);
    region.host.shortSighted = true;
    const db = await region.connect({ endpoints: nodes.map((node) => `ws://${node}`) });
    for (const node of nodes) region.paused.add(node);
    const call = track(db.set('k', 'v'));
    await region.host.advance(1_500);
    region.paused.clear();
    await region.host.advance(1_500);
    expect(call.value?.outcome).toBe('applied');
  });

  it('if a load balancer has passed its very first dial to a paused node', async () => {
    const region = ledRegion(['a', 'a', 'a', 'a']);
    region.paused.add('balancer');
    const connecting = track(region.connect({ endpoints: ['ws://balancer'] }));
    await region.host.advance(1_000);
    region.paused.clear();
    await region.host.advance(1_100);
    expect(connecting.value?.connection).toMatchObject({ region: 'region-1' });
  });

  it.each([1, 3])('but rarely, if all nodes behind %i load balancers are paused', async (count) => {
    const { region, db, balancers } = await behindBalancers(count);
    for (const balancer of balancers) region.paused.add(balancer);
    track(db.set('k', 'v'));
    await region.host.advance(20_000);
    expect(region.dials.length).toBeLessThanOrEqual(count + 5);
  });
});

describe('a renewal', () => {
  it.each([250, 2_400])('that takes %i ms causes no ping and no dial', async (delayMs) => {
    const { region, db } = await connected();
    const lease = track(db.lease(15_000, { key: 'k' }));
    await region.host.advance(1_000);
    region.frames.length = 0;
    region.delaysMs.set('a', delayMs);
    await region.host.advance(60_000);
    expect(new Set(region.frames.flat().map(({ kind }) => kind))).toEqual(new Set(['request']));
    expect([lease.value?.held, region.dials]).toEqual([true, []]);
  });

  it.each([1_000, 15_000])('moves to another node in time if its own is paused, with a TTL of %i ms', async (ttlMs) => {
    const { region, db } = await connected();
    const lease = track(db.lease(ttlMs, { key: 'k' }));
    await region.host.settle();
    region.paused.add('a');
    await region.host.advance(0.65 * ttlMs);
    expect([lease.value?.held, db.connection?.node]).toEqual([true, 'b']);
  });
});
