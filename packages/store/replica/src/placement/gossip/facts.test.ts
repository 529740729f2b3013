import { ByteReader, ByteWriter, InvariantError } from '@skerry/base';
import { expect, test } from 'vitest';
import { decodeGossip, encodeGossip, factBytesMax, factNamesMax, type Fact } from '../../messages/gossip-message.ts';
import { Network, worstOf } from './testing/network.ts';

function fact(name: number, version: number, size = 40): Fact {
  return { name, version, bytes: new Uint8Array(size).fill(version) };
}

/** Returns a five-node region in which every node knows a fact for every name, and dissemination has finished. */
function knowingAll(): Network {
  const network = new Network({ size: 5, seed: 1 });
  for (let name = 0; name < factNamesMax; name++) network.process(network.node(0)).swim.spread(fact(name, 1));
  network.run(40_000);
  return network;
}

test.each([
  { loss: 0, limitMs: 100 },
  { loss: 0.05, limitMs: 2000 },
])('with a loss of $loss a fact reaches all of 50 nodes within $limitMs ms', ({ loss, limitMs }) => {
  const worstMs = worstOf(30, (seed) => {
    const network = new Network({ size: 50, seed });
    network.loss = loss;
    const source = network.node(seed % 50);
    // Spread the fact among others, or the rotation alone would deliver it.
    for (let name = 0; name <= 20; name++) network.process(source).swim.spread(fact(name, 1));
    return network.msUntilAll(({ node, facts }) => node === source || facts.has(20));
  });
  expect(worstMs).toBeLessThanOrEqual(limitMs);
});

test('of two versions of a gossiped fact (a named, versioned value), the higher one wins in any order of delivery', () => {
  const network = new Network({ size: 10, seed: 1 });
  network.repeats = 0.5;
  network.process(network.node(0)).swim.spread(fact(3, 2));
  network.process(network.node(1)).swim.spread(fact(3, 1));
  network.run(1000);
  network.process(network.node(2)).swim.spread(fact(3, 0));
  network.run(4000);
  for (const { facts } of network.running.slice(1)) expect(facts.get(3)).toEqual(fact(3, 2));
});

test('a restarted node receives all 1,024 gossiped facts within 2 s', () => {
  const network = knowingAll();
  const node = network.node(3);
  network.start(node);
  expect(network.msUntilAll((one) => one.node !== node || one.facts.size === factNamesMax)).toBeLessThanOrEqual(2000);
});

test('a node that missed updates to 4 of 1,024 gossiped facts during a network partition receives them within 35 s', () => {
  const network = knowingAll();
  const away = network.node(3);
  const names = [0, 300, 600, 1023];
  network.isCut = (from, to) => from === away || to === away;
  for (const name of names) network.process(network.node(0)).swim.spread(fact(name, 2));
  network.run(10_000);
  network.isCut = () => false;
  const ms = network.msUntilAll(
    ({ node, facts }) => node !== away || names.every((name) => facts.get(name)?.version === 2),
  );
  expect(ms).toBeLessThanOrEqual(35_000);
});

test("gossip messages stay within the codec's limits while many nodes die and large facts are gossiped", () => {
  const network = new Network({ size: 50, seed: 1 });
  const source = network.node(0);
  network.onSend = ({ message }) => {
    const writer = new ByteWriter();
    encodeGossip(writer, message);
    decodeGossip(new ByteReader(writer.finish()));
  };
  for (const node of network.nodes.slice(10)) network.kill(node);
  for (let name = 0; name < 100; name++) {
    network.process(source).swim.spread(fact(name, 1, name < 50 ? 1 : factBytesMax >> (name % 4)));
  }
  expect(network.msUntilDead(network.nodes.slice(10))).toBeLessThan(Infinity);
  expect(network.msUntilAll(({ node, facts }) => node === source || facts.size === 100)).toBeLessThan(Infinity);
});

test('spread() throws for a fact with an invalid name or version, or one that is too large for a gossip message', () => {
  const network = new Network({ size: 1, seed: 1 });
  const { swim } = network.process(network.node(0));
  for (const bad of [fact(factNamesMax, 1), fact(-1, 1), fact(0, 0.5), fact(0, 1, factBytesMax + 1)]) {
    expect(() => swim.spread(bad)).toThrow(InvariantError);
  }
});
