import { utf8Decode, utf8Encode } from '@skerry/base';
import { expect, it } from 'vitest';
import {
  addElement,
  del,
  elements,
  evict,
  hasRecord,
  header,
  healed,
  connectOnly,
  started,
  update,
} from '../../testing/evictions.ts';
import { get, set, valueOf } from '../../testing/world.ts';

const hourMs = 3_600_000;
const days = 30;

it('I9, I11, I12: two regions that evicted each other, diverged for a month and lost all logs converge after one state exchange each', () => {
  // Tombstones are kept for as long as in production.
  const world = started(2, { timing: {}, limits: { regionLogBytesMax: 1 } });
  const wanted = new Map<string, string | null>();
  const write = (region: string, key: string, value: string | null): void => {
    expect(world.ask(region, value === null ? del(key) : set(key, value))).toMatchObject({ valid: true });
    wanted.set(key, value);
  };
  for (let i = 0; i < 2 * days; i++) write('r1', `old${i}`, '1');
  for (const element of ['stays', 'by r1', 'by r2']) world.ask('r1', addElement('set', element));
  world.ask('r1', addElement('deleted set', 'old'));
  world.until(() => world.isConverged());
  connectOnly(world);
  evict(world, 'r1', 'r2');
  evict(world, 'r2', 'r1');
  const beganMs = header(world, 'r1').clusterMs;
  world.ask('r1', del('deleted set'));
  world.ask('r2', addElement('deleted set', 'new'));
  const pass = (hours: number): void => {
    for (let hour = 0; hour < hours; hour++) {
      for (const region of world.regions) world.world(region).skip(hourMs);
      world.run(20);
    }
  };
  for (let day = 0; day < days; day++) {
    pass(24);
    for (const [side, region] of world.regions.entries()) {
      write(region, `old${2 * day + side}`, day % 3 === 0 ? 'changed' : null);
      write(region, `${region}-${day}`, 'new');
      if (day % 2 === 1) write(region, `${region}-${day - 1}`, null);
      write(region, 'both', `${region} on day ${day}`);
      world.ask(region, update('visits', { type: 'counter', action: 'add', amount: 1 }));
      world.ask(region, update('set', { type: 'set', action: 'remove', element: utf8Encode(`by ${region}`) }));
    }
  }
  pass(3);
  expect(header(world, 'r1').clusterMs - beganMs).toBeGreaterThan(24 * days * hourMs);
  // The region that deleted a key has neither its tombstone nor the log entry any more.
  const isInBoth = (key: string): boolean => world.regions.every((region) => hasRecord(world, region, key));
  expect([...wanted].filter(([key, value]) => value === null && isInBoth(key))).toEqual([]);
  for (const region of world.regions)
    for (const { bytes } of header(world, region).origins.values()) expect(bytes).toBe(0);

  const exchanges = (): number[] =>
    world.regions.map((region) => world.world(region).core('n1').replicasForTests[0]!.linkCounters.exchanges);
  const before = exchanges();
  healed(world);
  expect(exchanges()).toEqual(before.map((done) => done + 1));
  for (const region of world.regions) {
    for (const [key, value] of wanted) expect([key, valueOf(world.ask(region, get(key)))]).toEqual([key, value]);
    expect([elements(world, region, 'set'), elements(world, region, 'deleted set')]).toEqual([['stays'], ['new']]);
    const visits = world.ask(region, { kind: 'read', key: 'visits', type: 'counter', consistent: true });
    expect(visits).toMatchObject({ view: { total: `${2 * days}` } });
  }
  const lost = world.regions.flatMap((region) => {
    const page = world.ask(region, { kind: 'conflicts', prefix: 'both', limit: 10 });
    return page.kind === 'conflicts'
      ? page.entries.map(({ loser }) => loser?.type === 'register' && utf8Decode(loser.value))
      : [];
  });
  expect(lost).toContain(`r1 on day ${days - 1}`);
});
