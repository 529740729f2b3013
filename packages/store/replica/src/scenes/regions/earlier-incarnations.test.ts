import type { Answer, WatchAnswer } from '@skerry/api';
import { expect, it } from 'vitest';
import { header, healed, started } from '../../testing/evictions.ts';
import { allKeys, changes } from '../../testing/intervals.ts';
import type { RegionsWorld } from '../../testing/regions-world.ts';
import { set } from '../../testing/world.ts';

/* I16: a watch cannot resume from a cursor or revision of an earlier incarnation of its region. */

const watchAll = (cursor: string | null) => ({ kind: 'watch', key: '', prefix: true, cursor }) as const;
const yearMs = 365 * 24 * 3_600_000;

function writeMany(world: RegionsWorld, region: string, count: number): void {
  const client = `writer${world.nowMs}`;
  for (let i = 0; i < count; i++) world.ask(region, set(`${client}/${i}`, 'v'), { client });
  healed(world);
}

/** The returned function resumes a native watch and a watch by revision from r1's current position. */
function markPosition(world: RegionsWorld): () => { reset: string | undefined; end: Answer['kind'] | undefined } {
  const { cursor } = world.ask('r1', watchAll(null)) as WatchAnswer;
  const fromRevision = header(world, 'r1').history.revision + 1;
  return () => {
    const byRevision = world.call('r1', changes({ ...allKeys, fromRevision }));
    const { reset } = world.ask('r1', watchAll(cursor)) as WatchAnswer;
    world.run(50);
    return { reset, end: byRevision.answers.at(-1)?.kind };
  };
}

it('a region that never wrote resets its watches after each rebuild from an empty disk, but not after a restart', () => {
  const world = started(2, { history: true });
  const r1 = world.world('r1');
  for (const life of [1, 2]) {
    writeMany(world, 'r2', 3);
    const resume = markPosition(world);
    r1.wipe('n1');
    r1.start('n1');
    r1.setClock('n1', life * yearMs);
    writeMany(world, 'r2', 20);
    expect(resume(), `life ${life}`).toEqual({ reset: 'last', end: 'compacted' });
  }
  const resume = markPosition(world);
  r1.crash('n1');
  r1.start('n1');
  writeMany(world, 'r2', 3);
  expect(resume()).toEqual({ reset: undefined, end: 'changes' });
});

it.each([
  ['a sole survivor', { alone: true }],
  ['a restore that only another region reveals', {}],
])('%s resets the watches of the lost history', (_name, options) => {
  const world = started(2, { history: true });
  const r1 = world.world('r1');
  const backup = r1.backup('n1');
  writeMany(world, 'r1', 3);
  const resume = markPosition(world);
  const lost = header(world, 'r1').history.revision;
  r1.crash('n1');
  r1.restore('n1', backup);
  r1.setClock('n1', yearMs);
  r1.start('n1', options);
  writeMany(world, 'r2', 20);
  expect(resume()).toEqual({ reset: 'last', end: 'compacted' });
  const read = {
    kind: 'range',
    key: '',
    prefix: true,
    after: '',
    limit: 10,
    consistent: true,
    changedOnly: false,
    revision: lost,
  } as const;
  expect(world.ask('r1', read)).toMatchObject({ code: 'REVISION_UNKNOWN' });
});
