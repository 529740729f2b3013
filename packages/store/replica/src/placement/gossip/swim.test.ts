import { nodeId, randomInt, randomPick, type NodeId } from '@skerry/base';
import { describe, expect, test } from 'vitest';
import { Network, worstOf } from './testing/network.ts';

function settled(size: number, seed: number): Network {
  const network = new Network({ size, seed });
  network.run(randomInt(network.random, 250, 750));
  return network;
}

describe('the failure of a node', () => {
  test('is known to every node of 50 within 2 s', () => {
    const worstMs = worstOf(100, (seed) => {
      const network = settled(50, seed);
      const victim = randomPick(network.random, network.nodes);
      network.kill(victim);
      const ms = network.msUntilDead([victim]);
      expect(network.deaths()).toHaveLength(49);
      return ms;
    });
    expect(worstMs).toBeLessThanOrEqual(2000);
  });

  test('is known to the only other node within 2 s', () => {
    const network = settled(2, 1);
    network.kill(network.node(0));
    expect(network.msUntilDead([network.node(0)])).toBeLessThanOrEqual(2000);
  });

  test('becomes known to a node that starts later', () => {
    const network = settled(50, 1);
    network.kill(network.node(7));
    network.run(10_000);
    network.start(network.node(30));
    expect(network.msUntilDead([network.node(7)])).toBeLessThanOrEqual(1500);
  });
});

test.each([5, 50])('each of %i idle nodes sends 4 pings and 4 acks a second', (size) => {
  const network = settled(size, 1);
  let sent = 0;
  network.onSend = () => sent++;
  network.run(10_000);
  expect(sent / size / 10).toBeCloseTo(8, 1);
});

describe('a bad network', () => {
  test.each([3, 50])('that loses and repeats one message in 20 gets none of %i nodes declared dead', (size) => {
    const network = settled(size, 1);
    network.loss = 0.05;
    network.repeats = 0.05;
    network.run(size === 3 ? 1_200_000 : 300_000);
    expect(network.changes.length).toBeGreaterThan(0);
    expect(network.deaths()).toEqual([]);
  });

  test.each([3, 50])('with one broken link among %i nodes causes no suspicion', (size) => {
    const network = settled(size, 1);
    const ends = [network.node(0), network.node(1)];
    network.isCut = (from, to) => ends.includes(from) && ends.includes(to);
    network.run(30_000);
    expect(network.changes).toEqual([]);
  });
});

describe('a node that comes back', () => {
  test('from a restart is seen as alive everywhere within 1 s, after each of several restarts', () => {
    const network = settled(50, 1);
    const node = network.node(9);
    for (let life = 0; life < 4; life++) {
      network.kill(node);
      expect(network.msUntilDead([node])).toBeLessThanOrEqual(2000);
      network.run(3000);
      network.start(node);
      expect(network.msUntilAllAlive()).toBeLessThanOrEqual(1000);
    }
  });

  test('from a pause declares no node dead, not even one that it suspected before', () => {
    const network = settled(10, 1);
    const [paused, suspect] = [network.node(0), network.node(5)];
    const { swim } = network.process(paused);
    const claims = [{ node: suspect, incarnation: 0, suspected: true }];
    swim.receive(
      network.node(1),
      { purpose: { kind: 'news' }, claims, facts: [], cursor: 0, rotation: [] },
      network.nowMs,
    );
    network.pause(paused, 10_000);
    expect(network.msUntilAllAlive()).toBeLessThanOrEqual(1000);
    network.run(3000);
    expect(new Set(network.deaths().map(({ node }) => node))).toEqual(new Set([paused]));
  });

  test('from pauses of 600 ms is never declared dead', () => {
    const network = settled(10, 1);
    for (let round = 0; round < 30; round++) {
      network.pause(network.node(0), 600);
      network.run(randomInt(network.random, 100, 500));
    }
    expect(network.deaths()).toEqual([]);
  });

  test.each([
    { what: 'one node for 2 s', minority: 1, cutMs: 2000, oneWay: false },
    { what: 'one node for 20 s', minority: 1, cutMs: 20_000, oneWay: false },
    { what: 'one node that can still send', minority: 1, cutMs: 20_000, oneWay: true },
    { what: 'half of the nodes', minority: 25, cutMs: 10_000, oneWay: false },
  ])(
    'from a network partition of $what causes no node to be declared dead by its own side',
    ({ minority, cutMs, oneWay }) => {
      const worstMs = worstOf(2, (seed) => {
        const network = settled(50, seed);
        const away = new Set<NodeId>(network.nodes.slice(0, minority));
        network.isCut = (from, to) => away.has(from) !== away.has(to) && (away.has(to) || !oneWay);
        network.run(cutMs);
        if (cutMs >= 10_000) expect(network.deaths()).toHaveLength(2 * minority * (50 - minority));
        network.isCut = () => false;
        const ms = network.msUntilAllAlive();
        network.run(2000);
        expect(network.deaths().filter(({ at, node }) => away.has(at) === away.has(node))).toEqual([]);
        return ms;
      });
      expect(worstMs).toBeLessThanOrEqual(3000);
    },
  );
});

describe('members', () => {
  test('that are removed are neither pinged nor declared dead, even if they were suspected', () => {
    const network = settled(5, 1);
    const gone = network.node(4);
    network.kill(gone);
    network.msUntilAll(({ swim }) => swim.healthOf(gone) === 'suspect');
    for (const { swim } of network.running) swim.setMembers(network.nodes.slice(0, 4), network.nowMs);
    const receivers = new Set<NodeId>();
    network.onSend = ({ to }) => receivers.add(to);
    network.run(5000);
    expect(receivers).toEqual(new Set(network.nodes.slice(0, 4)));
    expect(network.deaths()).toEqual([]);
  });

  test('that have no member list yet send no pings, but respond to pings and are monitored', () => {
    const network = settled(5, 1);
    const added = nodeId('new');
    for (const { swim } of network.running) swim.setMembers([...network.nodes, added], network.nowMs);
    network.start(added, []);
    network.run(5000);
    expect(network.process(added).swim.nextDueMs).toBe(Infinity);
    expect(network.changes).toEqual([]);
    network.kill(added);
    expect(network.msUntilDead([added])).toBeLessThanOrEqual(2000);
  });
});
