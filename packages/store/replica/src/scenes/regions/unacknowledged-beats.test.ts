import { expect, it } from 'vitest';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { set } from '../../testing/world.ts';

// A new leader may need a beat to learn the addresses of its sender, and cannot acknowledge anything before that.
it('a leader that has no copy of the report of a region, and cannot reach that region, still gets its report', () => {
  const world = new RegionsWorld({ nodes: [1, 1] });
  const headOfR2 = (): number => {
    const answer = world.ask('r1', { kind: 'regions' });
    if (answer.kind !== 'regions') throw new Error(`not a regions answer: ${JSON.stringify(answer)}`);
    return answer.regions.find(({ region }) => region === 'r2')?.partitions[0]?.head ?? 0;
  };
  world.awaitLeaders();
  world.run(3_000);
  const before = headOfR2();

  world.blackhole('r1', 'r2');
  world.passes = (_from, _to, { kind }) => kind !== 'entries';
  world.stopRegion('r1');
  world.startRegion('r1');
  world.ask('r2', set('k', 'v'));
  world.run(3_000);
  expect(headOfR2()).toBeGreaterThan(before);
});
