import { describe, expect, it } from 'vitest';
import { GlobalWrite, writeAsHolder } from '../../testing/global.ts';
import { RegionsWorld, type RegionsOptions } from '../../testing/regions-world.ts';
import { get, set } from '../../testing/world.ts';

const majority = { regions: 'majority' } as const;

function formed(options: RegionsOptions): RegionsWorld {
  const world = new RegionsWorld({ delayMsMax: 1, frameDelayMs: 10, ...options });
  world.awaitLeaders();
  world.run(1_000);
  world.ask('r1', set('first', 'a'), { regions: 'all' });
  world.run(1_000);
  return world;
}

const leaderOf = (world: RegionsWorld, region: string) =>
  world.world(region).core(world.world(region).awaitLeader()).replicasForTests[0]!;

/** From now on, each of the regions makes 500 writes a second. */
function stream(world: RegionsWorld, ...regions: string[]): void {
  const step = world.step.bind(world);
  world.step = () => {
    for (const region of world.nowMs % 2 === 0 ? regions : [])
      world.call(region, set(`${region}/${world.nowMs % 100}`, 'a'), { client: 'stream' });
    step();
  };
  world.run(200);
}

/** The time until `to` has applied a write of r1, from its acknowledgment. */
function delayMs(world: RegionsWorld, to: string): number {
  const key = `delay/${world.nowMs}`;
  world.ask('r1', set(key, 'a'));
  const startMs = world.nowMs;
  world.until(() => leaderOf(world, to).state.read(key) !== null);
  return world.nowMs - startMs;
}

/** The highest of twelve measurements, which meet the batches and the ticks in different phases. */
function slowest(world: RegionsWorld, measure: () => number): number {
  return Math.max(...Array.from({ length: 12 }, (_, at) => (world.run(61 + at), measure())));
}

describe.each([false, true])('batches between regions (link with a log: %s)', (linkHasLog) => {
  it.each<[string, number, (world: RegionsWorld) => void]>([
    ['alone', 44, () => {}],
    ['beside two majority writes', 50, (world) => void world.call('r1', set('login', 'a'), majority)],
    ['beside two majority reads', 50, (world) => void world.call('r2', get('login'), majority)],
  ])('500 writes a second %s cost the other region at most %i entries', (_, entriesMax, twiceASecond) => {
    const world = formed({ linkHasLog, nodes: [1, 1] });
    stream(world, 'r1');
    const { state } = leaderOf(world, 'r2');
    const first = state.applied;
    for (let half = 0; half < 2; half++) {
      twiceASecond(world);
      world.run(500);
    }
    expect(state.applied - first).toBeLessThanOrEqual(entriesMax);
  });

  it('a write after a pause is not delayed, and one of a stream by at most 25 ms and a tick', () => {
    const world = formed({ linkHasLog, nodes: [1, 1] });
    const aloneMs = slowest(world, () => delayMs(world, 'r2'));
    expect(aloneMs).toBeLessThanOrEqual(14);
    stream(world, 'r1');
    expect(slowest(world, () => delayMs(world, 'r2'))).toBeLessThanOrEqual(aloneMs + 35);
  });

  describe.each(['leader', 'follower'])('through a %s', (role) => {
    it.each<[string, (world: RegionsWorld, node: string) => unknown]>([
      ['local write', (world, node) => world.ask('r1', set('k', 'a'), { node })],
      ['majority write', (world, node) => world.ask('r1', set('k', 'a'), { ...majority, node })],
      ['majority read', (world, node) => world.ask('r1', get('k'), { ...majority, node })],
      ['global read', (world, node) => world.ask('r1', get('g'), { regions: 'global', node })],
      ['global write', (world, node) => new GlobalWrite(world, set('g', 'a'), { region: 'r1', node }).settle()],
    ])('a %s beside streams waits for no batch', (kind, call) => {
      const world = formed({ linkHasLog, nodes: [3, 1, 1] });
      // Otherwise, chance decides which region gets the first ballot.
      if (kind === 'global write') writeAsHolder(world, 'r1', set('g', 'a'));
      const region = world.world('r1');
      const node = region.names.find((name) => (name === region.leader()) === (role === 'leader'))!;
      expectNoWait(world, () => call(world, node));
    });
  });
});

/** Streams add at most one commit, of their entries that the call must see. */
function expectNoWait(world: RegionsWorld, call: () => unknown): void {
  const measure = (): number => {
    const startMs = world.nowMs;
    call();
    return world.nowMs - startMs;
  };
  call();
  const aloneMs = slowest(world, measure);
  stream(world, ...world.regions);
  expect(slowest(world, measure)).toBeLessThanOrEqual(aloneMs + 8);
}

it('a relay adds no long batch of its own to a write that waits for all regions', () => {
  const world = formed({ nodes: [1, 1, 1] });
  world.cut('r1', 'r3');
  world.run(5_000);
  expectNoWait(world, () => world.ask('r1', set('k', 'a'), { regions: 'all' }));
});
