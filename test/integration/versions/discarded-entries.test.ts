// The fixture `format-9-discarded`: the records of a region that has discarded held-back entries of a lost region.
// It was recorded in virtual time, and has no data directory. `lost-region.ts` records one with the nodes of a release.
import { mkdirSync } from 'node:fs';
import { regionId } from '@skerry/base';
import { expect, test } from 'vitest';
import type { After } from '../../../packages/store/api/src/index.ts';
import { evict } from '../../../packages/store/replica/src/testing/evictions.ts';
import { RegionsWorld } from '../../../packages/store/replica/src/testing/regions-world.ts';
import { k1, k2, partitionCount, put, txn } from '../../../packages/store/replica/src/testing/spanning.ts';
import { get, valueOf } from '../../../packages/store/replica/src/testing/world.ts';
import { fixturePath, readJson, writeJson } from './folders.ts';

const fixture = 'format-9-discarded';

interface Recorded {
  /** What a session had seen of r1 before and after the transaction that r2 discarded. */
  readonly sessions: Readonly<Record<'before' | 'after', After['partitions']>>;
  /** The values are in base64. */
  readonly records: Readonly<Record<string, string>>;
}

function record(): Recorded {
  const world = new RegionsWorld({ nodes: [1, 1], partitionCount });
  world.awaitLeaders();
  world.run(2_500);
  const write = (value: string): After['partitions'] => {
    world.ask('r1', txn([put(k1, value), put(k2, value)]));
    world.run(500);
    const { partitions } = world.world('r1').core('n1').status.seen();
    return partitions.map(({ partition, positions }) => ({ partition, positions, dots: [] }));
  };
  const before = write('old');
  world.passes = (_, __, { kind }, partition) => kind !== 'entries' || partition !== 2;
  const after = write('new');
  world.stopRegion('r1');
  evict(world, 'r2', 'r1');
  world.ask('r2', { kind: 'forceVoters', region: regionId('r1'), voting: false });
  world.ask('r2', { kind: 'removeRegion', region: regionId('r1') });
  const survivor = world.world('r2');
  world.until(() => survivor.core('n1').replicasForTests[1]!.state.regions.arrivals.isEmpty, 45_000);
  world.run(3_000);
  const records = survivor.backup('n1').map(({ key, value }) => [key, Buffer.from(value).toString('base64')]);
  return { sessions: { before, after }, records: Object.fromEntries(records) as Recorded['records'] };
}

if (process.env['SKERRY_RECORD_FIXTURE'] === fixture) {
  mkdirSync(fixturePath(fixture), { recursive: true });
  writeJson(fixture, 'recorded.json', record());
}

test.each<[string, () => Recorded]>([
  ['this version', record],
  [`the fixture ${fixture}`, () => readJson<Recorded>(fixture, 'recorded.json')],
])('a region that restarts from the records of %s still knows which entries it has discarded', (_, recorded) => {
  const { sessions, records } = recorded();
  const world = new RegionsWorld({ nodes: [1, 1], partitionCount });
  for (const region of world.regions) world.stopRegion(region);
  const stored = Object.entries(records).map(([key, text]) => ({
    key,
    value: new Uint8Array(Buffer.from(text, 'base64')),
  }));
  world.world('r2').restore('n1', stored);
  world.startRegion('r2');
  world.run(1_000);
  const answers = [sessions.before, sessions.after].map((partitions) =>
    world.ask('r2', get(k1), { after: { waitMs: 20, partitions } }),
  );
  expect(answers.map(valueOf)).toEqual(['old', 'old']);
  expect(answers.map((answer) => 'behind' in answer)).toEqual([false, true]);
});
