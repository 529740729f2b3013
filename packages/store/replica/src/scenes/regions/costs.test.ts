import { describe, expect, it } from 'vitest';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { expectCosts, formed, idleTraffic } from '../../testing/scenarios/many-regions.ts';

describe('the cost of many regions', () => {
  it('24 regions send at most 12 kB/s each and 3 frames/s per link while idle, and store 100 kB for a write', () => {
    expectCosts(24, { idleBytes: 12_000, storedBytes: 100_000 });
  });

  it('round trips that keep changing cause no extra beats, and few extra bytes', () => {
    const count = 12;
    const world = new RegionsWorld({ nodes: Array.from({ length: count }, () => 1), delayMsMax: 200 });
    world.run(8_000);
    const traffic = idleTraffic(world, 5);
    expect(traffic).toHaveLength(count);
    const perLink = (of: 'frames' | 'bytes') => traffic.reduce((sum, one) => sum + one[of], 0) / count / (count - 1);
    // With a steady round trip, a link carries two beats and about 75 bytes a second.
    expect(perLink('frames')).toBeLessThanOrEqual(2.1);
    expect(perLink('bytes')).toBeLessThanOrEqual(150);
  });

  it('in a hub-and-spoke topology, the hub batches the idle heartbeats that it relays to each spoke', () => {
    const count = 8;
    const world = formed(count, (one) => {
      for (const a of one.regions.slice(1)) for (const b of one.regions.slice(1)) if (a < b) one.cut(a, b);
    });
    idleTraffic(world, 4);
    expect(world.sent.get(world.regions[0]!)!.frames / 4 / (count - 1)).toBeLessThanOrEqual(5);
  });
});
