import { expect, it } from 'vitest';
import type { LogBatch } from '../../ports/link.ts';
import { encodeEntryList } from '../../state/regions/region-entry.ts';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { get, set, valueOf } from '../../testing/world.ts';

const garbage = Uint8Array.from({ length: 40 }, (_, i) => 0xf0 ^ i);

it.each([
  ['no list of entries', garbage],
  ['an undecodable entry', encodeEntryList([garbage])],
])("regions still converge if the link's log has a batch with %s", (_, bytes) => {
  const world = new RegionsWorld({ linkHasLog: true, nodes: [1, 3] });
  world.awaitLeaders();
  world.ask('r1', set('k', '1'));
  world.until(() => world.isConverged(), 5_000, 'the regions to know each other');
  world.logsStall = true;
  world.ask('r1', set('k', '2'));
  world.run(100);
  const isOfR1 = ([, log]: readonly [string, LogBatch[]]): boolean => log.at(-1)?.region === 'r1';
  const [name, log] = [...world.logs].find(isOfR1)!;
  world.logs.set(name, [...log.slice(0, -1), { ...log.at(-1)!, bytes }]);
  world.logsStall = false;
  world.until(() => world.isConverged());
  expect(valueOf(world.ask('r2', get('k')))).toBe('2');
  const counts = world
    .world('r2')
    .names.map((node) => world.world('r2').core(node).status.metrics()['region_frames_malformed_total']);
  expect(Math.max(...counts.map(Number))).toBeGreaterThan(0);
});
