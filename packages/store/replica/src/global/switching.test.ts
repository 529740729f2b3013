/* Attempts with one idempotency key, of which some are global and some are not. */
import { expect, it } from 'vitest';
import { beginWrite, isolate, outcomeOf, readLocally, startedWithHolder, writeGlobally } from '../testing/global.ts';
import { healed } from '../testing/evictions.ts';
import type { RegionsWorld } from '../testing/regions-world.ts';
import { set, type Call } from '../testing/world.ts';

const name = '1'.repeat(32);
const idempotency = { name, fingerprint: name, keepMs: 60_000, mode: 'write' } as const;
const first = set('k', 'first');
const globally = { ...first, with: { idempotency } };
const regionally = (world: RegionsWorld, region = 'r1'): Call => world.call(region, first, { idempotency });

function expectNoSecondWrite(world: RegionsWorld, retry: () => string): void {
  world.ask('r1', set('k', 'later'));
  world.until(() => world.isConverged());
  expect(retry()).toBe('applied');
  world.run(2_000);
  expect(readLocally(world, 'r1')).toBe('later');
}

it('a global retry, and the resolution of its ticket, report the regional attempt', () => {
  const world = startedWithHolder(3);
  world.settle(regionally(world));
  expectNoSecondWrite(world, () => writeGlobally(world, 'r1', globally));
  expect(beginWrite(world, 'r1', globally).resolve('r1')).toBe('applied');
});

it.each(['r1', 'r2'])('a regional retry in %s reports the global attempt', (region) => {
  const world = startedWithHolder(3);
  writeGlobally(world, 'r1', globally);
  expectNoSecondWrite(world, () => outcomeOf(world.settle(regionally(world, region))));
});

it('a regional retry is refused while the global attempt is undecided', () => {
  const world = startedWithHolder(3);
  isolate(world, 'r1');
  const write = beginWrite(world, 'r1', globally);
  world.run(200);
  expect(outcomeOf(world.settle(regionally(world)))).toBe('IDEMPOTENCY_KEY_REUSED');
  expect(readLocally(world, 'r1')).toBeNull();
  healed(world);
  expect(write.settle()).toBe('applied');
});

it('a global retry that overlaps the regional attempt writes nothing', () => {
  const world = startedWithHolder(3, { nodes: [3, 1, 1] });
  const [regional, write] = [regionally(world), beginWrite(world, 'r1', globally)];
  const answers = [world.settle(regional), world.settle(write.call)];
  const versions = answers.flatMap((answer) => (answer.kind === 'key' ? [answer.version] : []));
  world.run(2_000);
  expect(world.ask('r1', { kind: 'get', key: 'k', consistent: true })).toMatchObject({ version: versions[0] });
  expect(new Set(versions).size).toBe(1);
});
