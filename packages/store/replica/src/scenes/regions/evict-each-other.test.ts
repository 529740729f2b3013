import { SeededRandom } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import type { Answer, Operation } from '@skerry/api';
import { addElement, healed, header, update } from '../../testing/evictions.ts';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { get, set, valueOf, type World } from '../../testing/world.ts';
import { counterTotal } from '../../testing/views.ts';

const del = (key: string): Operation => ({ kind: 'delete', key, consistent: true });
const timing = { tombstoneKeepMs: 100 };
const isApplied = (answer: Answer): boolean => answer.kind === 'key' && answer.outcome === 'applied';

/**
 * Lists the keys that `region` wrongly has or lacks. Each key is written once, so no conflict can explain a difference.
 */
function wrong(world: RegionsWorld, region: string, keys: ReadonlyMap<string, boolean>): string[] {
  return Array.from(keys).flatMap(([key, lives]) => {
    const isThere = isShown(world, region, key);
    if (isThere === lives) return [];
    return [`${region}: ${key} ${lives ? 'is gone' : 'is back'}`];
  });
}

const types = ['register', 'counter', 'set', 'flag'] as const;
type Type = (typeof types)[number];

/** A key's name encodes its type. */
function typeOf(key: string): Type {
  return types.find((type) => new RegExp(`^${type}-\\d+$`).test(key)) ?? 'register';
}

/** True if the key exists, even with an empty value. */
function isShown(world: RegionsWorld, region: string, key: string): boolean {
  const type = typeOf(key);
  if (type === 'register') return valueOf(world.ask(region, get(key))) !== null;
  const answer = world.ask(region, { kind: 'read', key, type, consistent: true });
  return answer.kind === 'key' && (answer.view ?? null) !== null;
}

/** The operations that create a key. A counter gets two increments, so that they are merged into a sum. */
function creations(key: string): readonly Operation[] {
  switch (typeOf(key)) {
    case 'register':
      return [set(key, '1')];
    case 'counter':
      return [1, 2].map((amount) => update(key, { type: 'counter', action: 'add', amount }));
    case 'set':
      return [addElement(key, 'x')];
    case 'flag':
      return [update(key, { type: 'flag', action: 'enable' })];
  }
}

const names = ['r1', 'r2', 'r3'];
const pairs = names.flatMap((x) => names.filter((y) => y !== x).map((y) => `${x}${y}`));
/** Every nonempty set of evictions among three regions. `xy` means that x evicts y. */
const graphs = Array.from({ length: 63 }, (_, index) => pairs.filter((_pair, at) => ((index + 1) >> at) & 1).join(' '));

const renamings = ['123', '132', '213', '231', '312', '321'];

/** Equal for two graphs that differ only in the names of their regions. */
function shapeOf(edges: string): string {
  const renamed = renamings.map((digits) => edges.replaceAll(/\d/g, (digit) => digits.charAt(Number(digit) - 1)));
  return renamed.map((one) => one.split(' ').toSorted().join(' ')).toSorted()[0]!;
}

/** One graph for each of the 15 shapes. */
const distinctGraphs = [...new Map(graphs.map((edges) => [shapeOf(edges), edges])).values()];

describe('three partitioned regions that evict each other', () => {
  // With `EVICTIONS` set, each shape runs under every naming of its regions.
  const chosen = process.env['EVICTIONS'] === undefined ? distinctGraphs : graphs;
  it.each(chosen)('converge, and keep the writes and deletes of each (I9, I11): %s', (edges) => {
    const world = new RegionsWorld({ nodes: [1, 1, 1], timing });
    world.awaitLeaders();
    world.run(1_000);
    for (const region of names) world.ask(region, set(`deleted-by-${region}`, '1'));
    world.until(() => world.isConverged());
    for (const pair of ['r1r2', 'r1r3', 'r2r3']) world.cut(pair.slice(0, 2), pair.slice(2));
    for (const region of names) {
      world.ask(region, set(`set-by-${region}`, '1'));
      world.ask(region, del(`deleted-by-${region}`));
    }
    for (const edge of edges.split(' '))
      world.ask(edge.slice(0, 2), { kind: 'evictRegion', region: edge.slice(2) as never });
    world.run(1_000);
    world.heal();
    world.until(() => world.isConverged(), 60_000, 'convergence');
    world.run(2_000);
    const keys = names.flatMap((region) => [
      [`set-by-${region}`, true] as const,
      [`deleted-by-${region}`, false] as const,
    ]);
    for (const [key, lives] of keys)
      expect([key, valueOf(world.ask('r1', get(key)))]).toEqual([key, lives ? '1' : null]);
  });
});

/**
 * Takes and restores backups of regions. A restored region may write again only when it cannot reuse dots. For writes
 * before that point, see docs/lost-disks.md.
 */
class Backups {
  readonly #world: RegionsWorld;
  readonly #taken = new Map<string, ReturnType<World['backup']>>();
  /** The length of each region log at the time when its region was restored. */
  readonly #lengths = new Map<number, number>();

  constructor(world: RegionsWorld) {
    this.#world = world;
  }

  take(region: string): void {
    this.#taken.set(region, this.#world.world(region).backup('n1'));
  }

  /** Restores the region's backup, after the other regions have received all of its writes. */
  restore(region: string): void {
    const world = this.#world;
    const backup = this.#taken.get(region);
    if (backup === undefined) return;
    healed(world);
    const { origin, origins } = header(world, region);
    for (const [log, { applied }] of origins)
      this.#lengths.set(log, log === origin ? applied : Number.POSITIVE_INFINITY);
    for (const other of world.regions) if (other !== region) this.#lengths.delete(header(world, other).origin);
    world.stopRegion(region);
    world.world(region).restore('n1', backup);
    world.startRegion(region);
  }

  mayWrite(region: string): boolean {
    const { origin, origins } = header(this.#world, region);
    return (origins.get(origin)?.applied ?? 0) >= (this.#lengths.get(origin) ?? 0);
  }
}

/**
 * Runs random partitions, writes, deletes, evictions and restores, with lost and duplicated frames and trimmed logs.
 * Then heals the network, and returns the violations.
 */
function runRandomScenario(seed: number, used: readonly Type[]): string[] {
  const random = new SeededRandom(seed);
  const below = (end: number): number => random.uint32() % end;
  const pick = <T>(from: readonly T[]): T => from[below(from.length)] as T;
  const world = new RegionsWorld({
    nodes: pick([
      [1, 1, 1],
      [1, 1, 1],
      [1, 1, 1, 1],
    ]),
    seed,
    timing,
    lossPerMille: below(2) * below(150),
    duplicatesPerMille: pick([0, 0, 100]),
    delayMsMax: pick([1, 5, 60]),
    limits: seed % 2 === 0 ? { regionLogBytesMax: 100 } : {},
  });
  world.awaitLeaders();
  world.run(1_000);
  const keys: Map<string, boolean> = new Map();
  let count = 0;
  const backups = seed % 3 === 0 ? new Backups(world) : null;
  // An eviction switches the regions to causal-context merge.
  if (backups !== null) world.ask('r1', { kind: 'evictRegion', region: world.regions[1]! });
  const sees = (region: string, key: string): boolean =>
    [...world.world(region).core('n1').replicasForTests].some(({ state }) => {
      const value = state.read(key)?.value ?? null;
      return value !== null && (typeOf(key) !== 'counter' || counterTotal(value) === 3n);
    });
  const act = (region: string): void => {
    if (backups?.mayWrite(region) === false) return;
    switch (below(6)) {
      case 0:
      case 1:
      case 2: {
        // Draw no random number when there is only one type, so that existing seeds keep their scenarios.
        const key = used.length === 1 ? `key-${count++}` : `${pick(used)}-${count++}`;
        const made = creations(key).filter((creation) => isApplied(world.ask(region, creation)));
        if (made.length === creations(key).length) keys.set(key, true);
        return;
      }
      case 3: {
        const seen = Array.from(keys).flatMap(([key, lives]) => (lives && sees(region, key) ? [key] : []));
        if (seen.length === 0) return;
        const key = pick(seen);
        // The key's state is unknown after a delete that was not acknowledged.
        if (isApplied(world.ask(region, del(key)))) keys.set(key, false);
        else keys.delete(key);
        return;
      }
      case 4: {
        const other = pick(world.regions);
        if (other !== region) world.ask(region, { kind: 'evictRegion', region: other });
        return;
      }
      default:
        backups?.take(region);
    }
  };
  /**
   * Blocks one region's log on every route to another region, so that a delete can arrive before the write that it
   * deletes.
   */
  const withhold = (): void => {
    const [late, of] = [pick(world.regions), pick(world.regions)];
    world.passes = (_from, to, m) => !(m.kind === 'entries' && to === late && m.region === of);
  };
  for (let phase = 2 + below(3); phase > 0; phase--) {
    backups?.restore(pick(world.regions));
    world.heal();
    for (const x of world.regions) for (const y of world.regions) if (x < y && below(3) > 0) world.cut(x, y);
    if (used.length > 1) withhold();
    for (let step = 3 + below(6); step > 0; step--) {
      act(pick(world.regions));
      world.run(pick([10, 300, 1_500, 6_000]));
    }
  }
  healed(world);
  return [...wrong(world, world.regions[0] as string, keys), ...wrong(world, world.regions.at(-1) as string, keys)];
}

describe('regions that evict each other again and again', () => {
  // Set `EVICTIONS=first-last` or `EVICTIONS=seed` to run other seeds. `EVICTIONS=1-2000` takes several minutes.
  const [first = 1, last = first] = (process.env['EVICTIONS'] ?? '1-3').split('-').map(Number);
  const seeds = Array.from({ length: last - first + 1 }, (_, index) => first + index);
  it.each(seeds)('converge without losing a write or restoring a deleted key (I9, I11, I12): seed %i', (seed) => {
    expect(runRandomScenario(seed, ['register'])).toEqual([]);
  });
  it.each(seeds)('converge with values of several types: seed %i', (seed) => {
    expect(runRandomScenario(seed, types)).toEqual([]);
  });
});
