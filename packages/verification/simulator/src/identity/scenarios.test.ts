import { regionId, SeededRandom } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { basePlan } from '../framework/base-plan.ts';
import { backupOf, loseDisks, type Disks } from '../faults/lost-disks.ts';
import { System } from '../system.ts';
import type { World } from '../world.ts';
import { withSites } from './option.ts';
import { Sites } from './sites.ts';

/* I28. A site is written as `region: the regions in its settings`. */

interface Options {
  readonly hasBroker?: boolean;
  /** The number of nodes at the first site. */
  readonly nodeCount?: number;
}

type Worlds = [World, World, World, World, World, ...World[]];

function stage(layout: readonly string[], { hasBroker = false, nodeCount = 1 }: Options = {}) {
  const random = new SeededRandom(1);
  const specs = layout.map((text, at) => {
    const [region = '', ...names] = text.split(/:? /);
    return { region: region.replace(':', ''), names, nodeCount: at === 0 ? nodeCount : 1 };
  });
  const plan = withSites(basePlan(1), { sites: specs, events: [] });
  const system = new System(
    { ...plan, link: { ...plan.link, hasLog: hasBroker } },
    {
      sink: null,
      position: () => 0,
    },
  );
  const sites = new Sites(system, random.fork());
  const keysAt = (site: World, ...keys: string[]): string[] => keys.filter((key) => sites.has(site, key));
  return {
    sites,
    worlds: system.worlds as Worlds,
    keysAt,
    found: async (all: readonly World[], network = 'main'): Promise<void> => {
      for (const site of all) sites.start(site, { network });
      await sites.settle(all);
    },
    startAgain: (site: World, backup: Disks | null = null): void => {
      loseDisks(site, backup);
      sites.start(site);
    },
    add: (by: World, region: string, url = `ws://${region}`): Promise<void> =>
      sites.order(by, { kind: 'addRegion', region: regionId(region), urls: [url] }),
    untilRefused: (site: World, refusal: string): Promise<void> =>
      sites.expect(() => (sites.refusalsIn(site).includes(refusal) ? null : `only ${sites.refusalsIn(site).join()}`)),
    untilStopped: (site: World): Promise<void> => sites.expect(() => (sites.isStopped(site) ? null : 'it still runs')),
  };
}

const three = ['a: b c', 'b: a c', 'c: a b'];
const bothLinks = [{ hasBroker: false }, { hasBroker: true }];

describe('two clusters with the same names', () => {
  it.each(bothLinks)('exchange nothing at a reused address, and both say why (%j)', async (options) => {
    const layout = ['north: south', 'south: north', 'north: south', 'south: north'];
    const { sites, worlds, found, keysAt, untilRefused } = stage(layout, { ...options, nodeCount: 3 });
    const [north, south, testNorth, testSouth] = worlds;
    await found([north, south]);
    await found([testNorth, testSouth], 'test');
    await sites.write(north, 'production');
    await sites.write(testSouth, 'test');
    sites.stop(south);
    sites.start(testSouth, { network: 'main', urls: sites.addressesOf(south) });
    await untilRefused(north, 'south stranger');
    await untilRefused(testSouth, 'north stranger');
    expect([north, testSouth].map((site) => keysAt(site, 'production', 'test'))).toEqual([['production'], ['test']]);
    expect(sites.coresOf([north]).map((core) => core.status.regions()[1]?.state)).toEqual(['down', 'down', 'down']);
    sites.stop(testSouth);
    sites.start(south);
    await sites.settle([north, south]);
    await sites.expect(() => sites.refusalsIn(north)[0] ?? null);
  });

  it('a removal in one does not stop the namesake in the other', async () => {
    const { sites, worlds, found, untilRefused } = stage([...three, ...three]);
    const [a, b, c, testA, testB, testC] = worlds as [...Worlds, World];
    await found([a, b, c]);
    await found([testA, testB, testC as World], 'test');
    await sites.remove(testC as World, [testA, testB]);
    sites.stop(a);
    sites.start(testA, { network: 'main' });
    await untilRefused(c, 'a stranger');
    expect(sites.isStopped(c)).toBe(false);
  });

  it('an empty region refuses a caller that its settings do not name, until region add names it', async () => {
    const { sites, worlds, found, startAgain, untilRefused, keysAt, add } = stage(['a: b', 'b: a', 'a: other']);
    const [a, b, empty] = worlds;
    await found([a, b]);
    await sites.write(b, 'key');
    sites.stop(a);
    startAgain(empty);
    await untilRefused(empty, 'b unnamed');
    expect(keysAt(empty, 'key')).toEqual([]);
    await add(empty, 'b');
    await sites.expect(() => (sites.has(empty, 'key') ? null : 'it has not copied the key'));
  });
});

describe('a removed region', () => {
  it.each(bothLinks)('stays stopped across restarts, and gives a rebuilt region nothing (%j)', async (options) => {
    const { sites, worlds, found, startAgain, untilStopped, keysAt, add } = stage(three, {
      ...options,
      nodeCount: 3,
    });
    const [a, b, c] = worlds;
    await found([a, b, c]);
    await sites.remove(a, [b, c]);
    sites.start(a, { network: 'alone' });
    await sites.write(a, 'late');
    sites.start(a, { network: 'main' });
    await untilStopped(a);
    await sites.sleep(200);
    sites.stop(a);
    sites.links.cuts = [
      [a, c],
      [b, c],
    ];
    sites.start(a);
    startAgain(b);
    await sites.sleep(8_000);
    expect([sites.isStopped(a), keysAt(b, 'late')]).toEqual([true, []]);
    sites.links.cuts = [];
    await sites.settle([b, c]);
    await add(c, 'a');
    await sites.settle([a, b, c]);
    expect(keysAt(b, 'late')).toEqual(['late']);
  });

  it('that reached a rebuilt region before either knew of the removal leaves a cluster that converges', async () => {
    const { sites, worlds, found, startAgain, untilStopped, keysAt } = stage(three);
    const [a, b, c] = worlds;
    await found([a, b, c]);
    await sites.remove(c, [a, b]);
    sites.links.cuts = [
      [a, b],
      [a, c],
    ];
    startAgain(b);
    sites.start(c);
    await sites.write(c, 'late');
    await sites.expect(() => (sites.has(b, 'late') ? null : 'b has not copied from c'));
    sites.links.cuts = [];
    await untilStopped(c);
    await sites.settle([a, b]);
    expect(keysAt(a, 'late')).toEqual(['late']);
  });

  it('does not stop a new life of its name, which waits for region add', async () => {
    const { sites, worlds, found, startAgain, untilRefused, add } = stage(three);
    const [a, b, c] = worlds;
    await found([a, b, c]);
    await sites.remove(c, [a, b]);
    startAgain(c);
    await untilRefused(a, 'c removed');
    expect(sites.isStopped(c)).toBe(false);
    await add(a, 'c');
    await sites.settle([a, b, c]);
  });

  it('is not admitted in place of a region that is added at another address', async () => {
    const { sites, worlds, found, untilStopped, add } = stage([...three, 'c: a b']);
    const [a, b, old, young] = worlds;
    await found([a, b, old]);
    await sites.remove(old, [a, b]);
    sites.start(old);
    await add(a, 'c', 'ws://young');
    await sites.sleep(5_000);
    sites.start(young, { urls: ['ws://young'] });
    await sites.settle([a, b, young]);
    await untilStopped(old);
  });

  it('stays out, also with --restored, of a region that missed both the removal and the reuse', async () => {
    const layout = ['a: b c d', 'b: a c d', 'c: a b d', 'd: a b c', 'c: a b d'];
    const { sites, worlds, found, startAgain, add, keysAt, untilRefused } = stage(layout, { hasBroker: true });
    const [a, b, old, d, young] = worlds;
    await found([a, b, old, d]);
    const backup = backupOf(old);
    for (const site of [old, d]) sites.stop(site);
    for (const region of [regionId('c'), regionId('d')]) await sites.order(a, { kind: 'evictRegion', region });
    for (const region of [regionId('c'), regionId('d')])
      await sites.order(a, { kind: 'forceVoters', region, voting: false });
    await sites.order(a, { kind: 'removeRegion', region: regionId('c') });
    sites.start(young, { urls: ['ws://young'] });
    await add(a, 'c', 'ws://young');
    await sites.write(young, 'young');
    await sites.expect(() => (sites.has(b, 'young') ? null : 'the new c does not replicate'));
    sites.stop(young);
    sites.start(d);
    await sites.expect(() => (sites.has(d, 'young') ? null : 'd has not caught up'));
    startAgain(old, backup);
    await sites.write(old, 'late');
    await untilRefused(d, 'c removed');
    expect([a, b, d].flatMap((site) => keysAt(site, 'late'))).toEqual([]);
  });
});

describe('two regions of one name', () => {
  it.each(bothLinks)(
    'the second replaces the first only while that is down, whose later writes stay out (%j)',
    async (options) => {
      const { sites, worlds, found, untilRefused, keysAt } = stage([...three, 'c: a b'], { ...options, nodeCount: 3 });
      const [a, b, first, second] = worlds;
      await found([a, b, first]);
      sites.start(second, { urls: ['ws://second'] });
      await sites.write(second, 'second');
      await untilRefused(a, 'c duplicate');
      await untilRefused(second, 'a replaced');
      expect(keysAt(a, 'second')).toEqual([]);
      sites.start(first, { network: 'alone' });
      await sites.settle([a, b, second]);
      sites.start(first, { network: 'main' });
      await sites.write(first, 'first');
      await untilRefused(first, 'a replaced');
      expect([a, b].map((site) => keysAt(site, 'first', 'second'))).toEqual([['second'], ['second']]);
    },
  );

  it('a region that was paused itself does not take the admitted life for down', async () => {
    const { sites, worlds, found, untilRefused, keysAt } = stage(['a: b', 'b: a', 'b: a']);
    const [a, b, second] = worlds;
    await found([a, b]);
    sites.start(second, { urls: ['ws://second'] });
    await sites.write(second, 'second');
    for (const machine of a.machines.values()) machine.pause();
    await sites.sleep(6_000);
    for (const machine of a.machines.values()) machine.resume();
    await untilRefused(a, 'b duplicate');
    expect(keysAt(a, 'second')).toEqual([]);
  });

  it('regions that admitted different ones during a partition agree afterwards', async () => {
    const { sites, worlds, found } = stage([...three, 'c: a b']);
    const [a, b, first, second] = worlds;
    await found([a, b, first]);
    sites.links.cuts = [
      [a, b],
      [b, first],
      [a, second],
    ];
    sites.start(second, { urls: ['ws://second'] });
    await sites.write(second, 'second');
    await sites.expect(() => (sites.has(b, 'second') ? null : 'b has not admitted the second'));
    sites.links.cuts = [];
    await sites.settle([a, b, second]);
    expect(sites.has(a, 'second')).toBe(true);
  });
});

describe('needs no command to', () => {
  const names = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];

  it.each(['chain', 'hub'])(
    'found eight regions in a %s, each with a write before it meets the others',
    async (shape) => {
      const isLinked = (one: number, other: number): boolean =>
        shape === 'hub' ? one * other === 0 : Math.abs(one - other) === 1;
      const { sites, worlds, keysAt } = stage(
        names.map(
          (name, at) => `${name}: ${names.filter((_, other) => other !== at && isLinked(at, other)).join(' ')}`,
        ),
      );
      sites.links.cuts = worlds.flatMap((one) =>
        worlds.flatMap((other) =>
          one.index < other.index && !isLinked(one.index, other.index) ? [[one, other] as const] : [],
        ),
      );
      for (const at of [5, 2, 7, 3, 0, 6, 1, 4]) {
        const site = worlds[at] as World;
        sites.start(site, { network: site.region });
        await sites.write(site, site.region);
        sites.start(site, { network: 'main' });
      }
      await sites.settle(worlds);
      expect(keysAt(worlds[0], ...names)).toEqual(names);
    },
  );

  it.each(bothLinks)('rebuild two of three regions, which meet each other first (%j)', async (options) => {
    const { sites, worlds, found, startAgain, keysAt } = stage(three, options);
    const [a, b, c] = worlds;
    await found([a, b, c]);
    await sites.write(c, 'kept');
    sites.stop(c);
    for (const site of [a, b]) startAgain(site);
    await sites.write(a, 'new');
    await sites.expect(() => (sites.has(b, 'new') ? null : 'the rebuilt regions do not replicate'));
    sites.start(c);
    await sites.settle([a, b, c], { withVoters: false });
    expect(keysAt(a, 'kept', 'new')).toEqual(['kept', 'new']);
  });

  it('rebuild a founder whose settings name nobody', async () => {
    const { sites, worlds, startAgain, add, keysAt } = stage(['a:', 'b: a', 'c: a'], { nodeCount: 3 });
    const [a, b, c] = worlds;
    for (const site of [a, b, c]) sites.start(site);
    for (const region of ['b', 'c']) await add(a, region);
    await sites.write(b, 'kept');
    await sites.settle([a, b, c]);
    startAgain(a);
    await sites.settle([a, b, c]);
    expect(keysAt(a, 'kept')).toEqual(['kept']);
  });

  it.each([true, false])(
    'restore a region from an earlier life, and then the whole cluster (--restored: %s)',
    async (isTold) => {
      const { sites, worlds, found, startAgain, keysAt } = stage(three);
      const [a, b, c] = worlds;
      await found([a, b, c]);
      await sites.write(c, 'saved');
      await sites.settle([a, b, c]);
      await sites.sleep(500);
      const backups = [a, b, c].map(backupOf);
      const restore = (site: World): void => {
        loseDisks(site, backups[site.index] as Disks);
        for (const machine of site.machines.values()) machine.isRestored = isTold;
        sites.start(site);
      };
      startAgain(c);
      await sites.write(c, 'later');
      await sites.settle([a, b, c]);
      restore(c);
      await sites.settle([a, b, c]);
      expect(keysAt(c, 'saved', 'later')).toEqual(['saved', 'later']);
      for (const site of [a, b, c]) restore(site);
      await sites.write(a, 'again');
      await sites.settle([a, b, c], { withVoters: false });
      expect(keysAt(c, 'saved', 'later', 'again')).toEqual(['saved', 'again']);
    },
  );
});
