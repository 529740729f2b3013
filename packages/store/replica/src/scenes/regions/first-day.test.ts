import { regionId } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { evict } from '../../testing/evictions.ts';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { get, set, valueOf } from '../../testing/world.ts';

/** Three new regions, of which r3 has never run. */
function withoutR3(): RegionsWorld {
  const world = new RegionsWorld({ nodes: [3, 1, 1] });
  world.stopRegion('r3');
  world.run(2_000);
  return world;
}

const missing = 'r3 has not connected; start it, or if it will never run: skerry region evict r3 --force';

describe('while the first voters are not agreed', () => {
  it('the status of the voters names the missing region and the way out', () => {
    expect(withoutR3().ask('r1', { kind: 'voters' })).toMatchObject({ pending: expect.stringContaining(missing) });
  });

  it.each(['majority', 'all', 'global', 2] as const)(
    'a call with regions: %j is refused for that reason within 5 s, and has no effect',
    (regions) => {
      const world = withoutR3();
      const calls = [set('k', 'v'), get('k')].map((operation) => world.world('r1').call('n2', operation, { regions }));
      world.run(5_100);
      for (const { answer } of calls)
        expect(answer).toMatchObject({ kind: 'error', detail: expect.stringContaining(missing) });
      world.startRegion('r3');
      world.run(3_000);
      expect(valueOf(world.ask('r1', get('k'), { regions }))).toBeNull();
    },
  );

  it("such a call succeeds if the region connects meanwhile, and its client's next write does not overtake it", () => {
    const world = withoutR3();
    const r1 = world.world('r1');
    const calls = [r1.call('n1', set('k', 'first'), { regions: 'majority' }), r1.call('n1', set('k', 'second'))];
    const local = r1.call('n1', set('local', 'v', false));
    world.run(1_000);
    expect([calls[1]?.answer, local.answer]).toMatchObject([undefined, { outcome: 'applied' }]);
    world.startRegion('r3');
    world.until(() => calls.every(({ answer }) => answer !== undefined));
    expect(calls.map(({ answer }) => answer)).toMatchObject([{ valid: true }, { valid: true }]);
    expect(valueOf(world.ask('r1', get('k')))).toBe('second');
  });

  it("regions: 'reachable' waits for the regions that are up", () => {
    const world = withoutR3();
    const regions = 'reachable';
    expect(world.ask('r1', set('k', 'v'), { regions })).toMatchObject({ valid: true, replicatedTo: ['r1', 'r2'] });
    expect(valueOf(world.ask('r2', get('k'), { regions }))).toBe('v');
  });

  it('the forced eviction of the missing region lets majority calls succeed', () => {
    const world = withoutR3();
    evict(world, 'r1', 'r3');
    world.ask('r1', { kind: 'forceVoters', region: regionId('r3'), voting: false });
    expect(world.ask('r1', set('k', 'v'), { regions: 'majority' })).toMatchObject({ valid: true });
  });
});
