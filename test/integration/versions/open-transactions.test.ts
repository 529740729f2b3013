// The fixture `format-9-steps`: the records of two regions in the middle of transactions with typed steps. r1 has voted on a
// sale, and has stored the result of an earlier one, of which r2 holds back a part. It was recorded in virtual time.
import { mkdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { RegionsWorld } from '../../../packages/store/replica/src/testing/regions-world.ts';
import { txn } from '../../../packages/store/replica/src/testing/spanning.ts';
import {
  add,
  alone,
  contentsAt,
  delayDecisions,
  gather,
  hasVoted,
  keyIn,
  shownBy,
  supply,
  take,
  twoPartitions,
} from '../../../packages/store/replica/src/testing/typed-steps.ts';
import { fixturePath, readJson, writeJson } from './folders.ts';

const fixture = 'format-9-steps';
const [stock, orders, sold] = [keyIn(0, 'stock'), keyIn(0, 'orders'), keyIn(1, 'sold')];
const earlier = txn([add(orders, 1), add(sold, 1)]);

/** Each region's records, with the values in base64. */
type Recorded = Readonly<Record<string, Readonly<Record<string, string>>>>;

function record(): Recorded {
  const world = twoPartitions();
  world.ask('r1', alone(supply(stock, 10)));
  world.passes = (_, __, { kind }, partition) => kind !== 'entries' || partition !== 1;
  world.ask('r1', earlier, { client: 'earlier', sequence: 1 });
  world.run(200);
  const resume = delayDecisions();
  world.call('r1', txn([take(stock, 4), add(sold, 4)]), { client: 'seller' });
  world.until(() => hasVoted(world.world('r1')));
  world.run(3_000);
  resume();
  const recordsOf = (region: string): Recorded[string] =>
    Object.fromEntries(
      world
        .world(region)
        .backup('n1')
        .map(({ key, value }) => [key, Buffer.from(value).toString('base64')]),
    );
  return Object.fromEntries(world.regions.map((region) => [region, recordsOf(region)]));
}

if (process.env['SKERRY_RECORD_FIXTURE'] === fixture)
  test(`the fixture ${fixture} is recorded`, () => {
    mkdirSync(fixturePath(fixture), { recursive: true });
    writeJson(fixture, 'recorded.json', record());
  });

test.each<[string, () => Recorded]>([
  ['this version', record],
  [`the fixture ${fixture}`, () => readJson<Recorded>(fixture, 'recorded.json')],
])('regions that restart from the records of %s keep reserved shares, held-back parts and results', (_, recorded) => {
  const records = recorded();
  const resume = delayDecisions();
  const world = new RegionsWorld({ nodes: [1, 1], partitionCount: 2 });
  world.passes = (_, __, { kind }, partition) => kind !== 'entries' || partition !== 1;
  for (const region of world.regions) {
    world.stopRegion(region);
    const stored = Object.entries(records[region] ?? {}).map(([key, text]) => ({
      key,
      value: new Uint8Array(Buffer.from(text, 'base64')),
    }));
    world.world(region).restore('n1', stored);
  }
  for (const region of world.regions) world.startRegion(region);
  for (const step of [gather(stock, 10), add(sold, 100)]) world.ask('r2', alone(step), { client: 'other' });
  world.run(3_000);
  expect(contentsAt(world.world('r2'), [orders, sold])).toEqual([null, '100']);
  resume();
  world.passes = () => true;
  world.run(2_000);
  for (const region of world.regions)
    expect(contentsAt(world.world(region), [stock, orders, sold])).toEqual(['6', '1', '105']);
  expect(shownBy(world.ask('r1', earlier, { client: 'earlier', sequence: 1, retry: true }))).toEqual(['1', '1']);
});
