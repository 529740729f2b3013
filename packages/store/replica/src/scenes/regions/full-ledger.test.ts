import { expect, it } from 'vitest';
import { header, healed, connectOnly, started } from '../../testing/evictions.ts';
import { set } from '../../testing/world.ts';

it('conflicts that a full ledger drops are counted, and those that age out are not', () => {
  const world = started(2, { limits: { ledgerCountMax: 3, ledgerAgeMs: 8_000 } });
  const dropped = (): unknown => world.world('r1').core('n1').status.metrics()['conflicts_dropped_total'];
  connectOnly(world);
  for (const region of world.regions) for (let i = 0; i < 5; i++) world.ask(region, set(`k${i}`, region));
  expect(dropped()).toBe(0);
  healed(world);
  expect(header(world, 'r1').conflicts).toEqual({ first: 2, next: 5 });
  expect(dropped()).toBe(2);
  world.until(() => header(world, 'r1').conflicts.first === 5);
  expect(dropped()).toBe(2);
});
