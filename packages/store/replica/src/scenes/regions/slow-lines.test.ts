import { regionId } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { RegionsWorld, type RegionsOptions, type SlowLine } from '../../testing/regions-world.ts';
import { idleTraffic } from '../../testing/scenarios/many-regions.ts';
import { set } from '../../testing/world.ts';
import { defaultLimits } from '../../node/core-api.ts';

const narrow: SlowLine = { kbitPerSecond: 512, roundTripMs: 40 };
const satellite: SlowLine = { kbitPerSecond: 1_000, roundTripMs: 700 };
const fast: SlowLine = { kbitPerSecond: 100_000, roundTripMs: 20 };
const largeBytes = 500_000;

function started(line: SlowLine, options: RegionsOptions = {}): RegionsWorld {
  const world = new RegionsWorld({ nodes: [1, 1], ...options });
  world.setLine('r1', 'r2', line);
  world.run(2_000 + 6 * line.roundTripMs);
  world.sent.clear();
  return world;
}

/** Returns the bytes that were written. */
function write(world: RegionsWorld, count: number, bytes = largeBytes): number {
  const calls = Array.from({ length: count }, (_, i) => world.call('r1', set(`k${i}`, 'x'.repeat(bytes))));
  for (const call of calls) expect(world.settle(call)).toMatchObject({ valid: true });
  return count * bytes;
}

function statusOf(world: RegionsWorld, from: string, region: string) {
  const statuses = world.world(from).core('n1').status.regions();
  return statuses.find((one) => one.region === region)!;
}

/** Runs until the regions have converged. Returns the time that this took, and each region that a node showed as down. */
function converge(world: RegionsWorld, each = (_elapsedMs: number): void => {}): { ms: number; down: string[] } {
  const down = new Set<string>();
  let ms = 0;
  for (; !world.isConverged(); ms += 100) {
    expect(ms, 'the regions converge').toBeLessThan(120_000);
    each(ms);
    world.run(100);
    for (const from of world.regions)
      for (const node of world.world(from).names)
        for (const { region, state } of world.world(from).core(node).status.regions())
          if (state === 'down') down.add(`${region} at ${from}/${node}`);
  }
  return { ms, down: [...down] };
}

const sentBytes = (world: RegionsWorld): number => world.sent.get(regionId('r1'))?.bytes ?? 0;
const wireMs = (bytes: number, { kbitPerSecond }: SlowLine): number => (8 * bytes) / kbitPerSecond;

describe('large values on a slow line (I29)', () => {
  it('cross once, at the speed of the line, while the sender stays up', () => {
    const world = started(narrow);
    const bytes = write(world, 3);
    const { ms, down } = converge(world);
    expect(down).toEqual([]);
    expect(sentBytes(world) / bytes).toBeLessThan(1.02);
    expect(ms / wireMs(bytes, narrow)).toBeLessThan(1.1);
  });

  it('cross once although the line stalls, and no region is shown as down', () => {
    const world = started(satellite);
    const bytes = write(world, 4);
    const { ms, down } = converge(world, (elapsedMs) => {
      if (elapsedMs % 10_000 === 1_000) world.stallLines(3_000);
    });
    expect(down).toEqual([]);
    expect(sentBytes(world) / bytes).toBeLessThan(1.02);
    expect(ms / wireMs(bytes, satellite)).toBeLessThan(1.8);
  });

  it('cross once although a silent connection is reported as down before it resumes', () => {
    const world = started(satellite);
    const bytes = write(world, 1);
    const report = (event: 'regionDown' | 'regionUp'): void => {
      world.world('r1').linkEvent('n1', (core, now) => core[event](regionId('r2'), now));
      world.world('r2').linkEvent('n1', (core, now) => core[event](regionId('r1'), now));
    };
    converge(world, (elapsedMs) => {
      if (elapsedMs === 1_000) world.stallLines(12_000);
      if (elapsedMs === 10_000) report('regionDown');
      if (elapsedMs === 13_000) report('regionUp');
    });
    expect(sentBytes(world) / bytes).toBeLessThan(1.05);
  });

  it('arrive although no connection lasts for a whole value', () => {
    const world = started(narrow);
    const bytes = write(world, 1);
    const { ms } = converge(world, (elapsedMs) => {
      if (elapsedMs % 4_000 === 3_500) world.cut('r1', 'r2');
      if (elapsedMs % 4_000 === 3_900) world.heal();
    });
    expect(ms / wireMs(bytes, narrow)).toBeLessThan(1.5);
  });

  it('cross in parts during anti-entropy too, and only a lost part is repeated', () => {
    const world = started(narrow, { limits: { ...defaultLimits, regionLogBytesMax: 2_000 } });
    world.cut('r1', 'r2');
    const bytes = write(world, 2, 300_000);
    world.run(2_000);
    world.heal();
    let parts = 0;
    world.passes = (_from, _to, { kind }) => kind !== 'pagePart' || ++parts !== 15;
    world.run(500);
    expect(converge(world).down).toEqual([]);
    expect(parts).toBeGreaterThan(15);
    expect(sentBytes(world) / bytes).toBeLessThan(1.3);
  });

  it('fill a long, fast line sooner than the ten round trips of slow start', () => {
    const world = started({ kbitPerSecond: 100_000, roundTripMs: 700 });
    write(world, 12);
    expect(converge(world).ms).toBeLessThan(10 * 700);
  });
});

describe('a region whose beats wait behind its data (I29)', () => {
  const trickle: SlowLine = { kbitPerSecond: 192, roundTripMs: 40 };

  it('is up on every node of the receiving region', () => {
    const world = started(trickle, { nodes: [1, 3], partitionCount: 2 });
    write(world, 2, 100_000);
    expect(converge(world).down).toEqual([]);
  });

  it.each([
    ['r1', 'r2'],
    ['r2', 'r3'],
  ])('is up behind a relay, while the data crosses once from %s to %s', (a, b) => {
    const world = new RegionsWorld({ nodes: [1, 1, 1] });
    world.cut('r1', 'r3');
    world.setLine(a, b, trickle);
    world.run(4_000);
    world.sent.clear();
    const bytes = write(world, 1, 200_000);
    expect(converge(world).down).toEqual([]);
    expect(sentBytes(world) / bytes).toBeLessThan(1.1);
    expect(statusOf(world, 'r3', 'r1').indirect).toEqual({ via: ['r2'] });
  });
});

describe('the timeout of a region', () => {
  it('is three seconds on a fast line, whose idle traffic stays small', () => {
    const world = started(fast);
    expect(idleTraffic(world, 4)).toEqual([
      { frames: 2, bytes: 70 },
      { frames: 2, bytes: 70 },
    ]);
    world.blackhole('r1', 'r2');
    world.until(() => statusOf(world, 'r2', 'r1').state === 'down', 3_050, 'r1 is down');
  });

  it('covers a stall of a long link on followers and behind a relay, but still ends', () => {
    const world = new RegionsWorld({ nodes: [1, 3, 1] });
    world.cut('r1', 'r3');
    world.setLine('r1', 'r2', satellite);
    world.run(7_000);
    const observers = [...world.world('r2').names.map((node) => ['r2', node] as const), ['r3', 'n1'] as const];
    const states = () =>
      observers.map(
        ([from, node]) =>
          world
            .world(from)
            .core(node)
            .status.regions()
            .find(({ region }) => region === 'r1')?.state,
      );
    world.stallLines(20_000);
    world.run(5_000);
    expect(states()).toEqual(['up', 'up', 'up', 'up']);
    world.run(6_000);
    expect(states()).toEqual(['down', 'down', 'down', 'down']);
  });

  it('takes a region that loses its relay from indirect to down, and never shows it as direct', () => {
    const world = new RegionsWorld({ nodes: [1, 1, 1] });
    world.cut('r1', 'r3');
    world.run(4_000);
    world.cut('r1', 'r2');
    const shown = new Set<string>();
    world.until(() => {
      const { state, indirect } = statusOf(world, 'r1', 'r3');
      return shown.add(indirect === undefined ? state : 'indirect').has('down');
    });
    expect([...shown]).toEqual(['indirect', 'down']);
  });
});
