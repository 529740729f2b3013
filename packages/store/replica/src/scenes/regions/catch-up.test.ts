import { describe, expect, it } from 'vitest';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { get, set, valueOf } from '../../testing/world.ts';

const count = 600;

/** r1 writes while the regions in `away` are partitioned from all others. */
function worldWithout(away: readonly string[]) {
  const world = new RegionsWorld({ nodes: [1, 1, 1] });
  world.awaitLeaders();
  world.until(() => world.isConverged());
  for (const region of away) for (const other of world.regions) if (other !== region) world.cut(region, other);
  for (let i = 0; i < count; i++) world.ask('r1', set(`k${i}`, 'v'.repeat(100)));
  world.run(2_000);
  return world;
}

const metricsOf = (world: RegionsWorld, region: string) => world.world(region).core('n1').status.metrics();
const hasAll = (world: RegionsWorld, region: string) =>
  valueOf(world.ask(region, get(`k${count - 1}`, false))) !== null;

describe('a region that catches up', () => {
  it('keeps no copy of log entries that all other regions have', () => {
    const world = worldWithout(['r2']);
    world.heal();
    world.until(() => hasAll(world, 'r2'));
    expect(metricsOf(world, 'r2').region_log_bytes).toBe(0);
    world.until(() => world.isConverged());
    expect(metricsOf(world, 'r2').region_exchanges_total).toBe(0);
  });

  it('keeps the log entries that a third region lacks, and relays them to it', () => {
    const world = worldWithout(['r2', 'r3']);
    world.heal();
    world.cut('r3', 'r1');
    world.cut('r3', 'r2');
    world.until(() => hasAll(world, 'r2'));
    expect(metricsOf(world, 'r2').region_log_bytes).toBeGreaterThan(100 * count);
    world.heal();
    world.cut('r3', 'r1');
    world.until(() => hasAll(world, 'r3'));
    expect(metricsOf(world, 'r3').region_exchanges_total).toBe(0);
  });
});
