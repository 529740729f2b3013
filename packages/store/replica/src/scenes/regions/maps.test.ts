import { parseFields, type Answer, type ValueChange } from '@skerry/api';
import { utf8Encode } from '@skerry/base';
import { expect, it } from 'vitest';
import { connectOnly, del, evict, hasRecord, healed, started, update } from '../../testing/evictions.ts';
import type { RegionsWorld } from '../../testing/regions-world.ts';
import { mapBytesAfter, removeFields, setFields } from '../../testing/scenarios/maps.ts';

function fieldsIn(world: RegionsWorld): unknown[] {
  return world.regions.map((region) => {
    const answer = world.ask(region, { kind: 'read', key: 'k', type: 'map', consistent: true });
    return answer.kind === 'key' && answer.view?.type === 'map' ? parseFields(answer.view.fields) : null;
  });
}

function conflictsIn(world: RegionsWorld, region: string): unknown[] {
  const page = world.ask(region, { kind: 'conflicts', prefix: '', limit: 10 }) as Answer & { kind: 'conflicts' };
  return page.entries.map(({ field, loserRegion, winnerRegion }) => [field, loserRegion, winnerRegion]);
}

it('the size of a map does not grow with the number of its writes', () => {
  const [early = 0, late] = mapBytesAfter([100, 370]);
  expect(late).toBeLessThan(1.25 * early);
});

it('anti-entropy merges the fields of one write separately, and records the conflicts', () => {
  const world = started(2, { limits: { regionLogBytesMax: 1 } });
  world.ask('r1', update('k', setFields({ a: 0, b: 0, c: 0, d: 0 })));
  healed(world);
  connectOnly(world);
  for (const change of [removeFields('a'), setFields({ c: 1 })]) world.ask('r1', update('k', change));
  world.run(10);
  for (const change of [removeFields('b'), setFields({ c: 2 })]) world.ask('r2', update('k', change));
  world.run(1_000);
  world.passes = (_from, _to, { kind }) => kind !== 'entries';
  world.heal();
  world.until(() => world.nowMs % 50 === 0 && world.isConverged(), 60_000);
  expect(fieldsIn(world)).toEqual([
    { c: 2, d: 0 },
    { c: 2, d: 0 },
  ]);
  expect(world.regions.flatMap((region) => conflictsIn(world, region))).toContainEqual(['c', 'r1', 'r2']);
});

it('I11: an evicted region brings back only the fields that it wrote after a delete that was collected', () => {
  const world = started(2);
  world.ask('r1', update('k', setFields({ a: 0, b: 0 })));
  healed(world);
  connectOnly(world);
  evict(world, 'r1', 'r2');
  world.ask('r1', del('k'));
  world.until(() => !hasRecord(world, 'r1', 'k'), 30_000, 'the collection');
  world.ask('r2', update('k', setFields({ a: 1 })));
  healed(world);
  expect(fieldsIn(world)).toEqual([{ a: 1 }, { a: 1 }]);
});

it('a node refuses fields that are not a JSON object, or that it could not return exactly', () => {
  const world = started(1);
  const texts = ['', '[]', '{"a":', '{"a":9007199254740993}', '{"\\ud800":1}'];
  const updates = texts.map((text): ValueChange => ({ type: 'map', action: 'update', fields: utf8Encode(text) }));
  for (const change of [...updates, removeFields('\ud800')])
    expect(world.ask('r1', update('k', change))).toMatchObject({ code: 'BAD_REQUEST' });
  expect(hasRecord(world, 'r1', 'k')).toBe(false);
});
