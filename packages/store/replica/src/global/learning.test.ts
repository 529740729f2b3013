/* The region that has requested a batch commits it, once it knows that the holder's region and its own have accepted it. */
import { expect, it } from 'vitest';
import type { LinkMessage } from '../regions/frames/link-message.ts';
import { connectOnly } from '../testing/evictions.ts';
import {
  beginWrite,
  carriesCommit,
  deliver,
  finalValue,
  globalMessagesIn,
  isolate,
  markOf,
  startedWithHolder,
  unscoped,
} from '../testing/global.ts';
import type { RegionsWorld } from '../testing/regions-world.ts';
import { swap } from '../testing/world.ts';

type Accepted = Extract<LinkMessage, { kind: 'accepted' }>;

const claim = (world: RegionsWorld, region: string) => beginWrite(world, region, unscoped(swap('k', region, null)));

/** Runs a claim of r2 until r2 has the proposal, and returns the acceptance of r1, which r2 does not get. r1 decides nothing. */
function claimUntilProposed(world: RegionsWorld) {
  let accepted: Accepted | undefined;
  world.passes = (_, to, message) => {
    if (message.kind === 'accepted') accepted = message;
    return message.kind !== 'accepted' && !(to === 'r1' && message.kind === 'positions');
  };
  const write = claim(world, 'r2');
  world.until(() => accepted !== undefined && markOf(world, 'r2').proposal?.last === 2);
  world.run(100);
  return { write, accepted: accepted! };
}

it.each([
  [2, null, 'applied', 'r2'],
  [3, null, 'applied', 'r2'],
  [3, 'other', 'refused', null],
])('with %i voters, a swap from %s needs no commit of the holder', (count, old, outcome, value) => {
  const world = startedWithHolder(count);
  world.passes = (_, to, message) => to !== 'r2' || !carriesCommit(message);
  expect(beginWrite(world, 'r2', unscoped(swap('k', 'r2', old))).settle(300)).toBe(outcome);
  expect(markOf(world, 'r2').promised?.region).toBe('r1');
  world.passes = () => true;
  expect(finalValue(world)).toBe(value);
});

it('a write that its region has committed outlives that region and the ballot', () => {
  const world = startedWithHolder(3);
  const { write, accepted } = claimUntilProposed(world);
  isolate(world, 'r2');
  deliver(world, accepted, { from: 'r1', to: 'r2' });
  expect(write.settle(100)).toBe('applied');
  world.stopRegion('r1');
  world.startRegion('r1');
  world.passes = () => true;
  expect(claim(world, 'r3').settle()).toBe('refused');
  expect(finalValue(world)).toBe('r2');
});

it.each<[string, (accepted: Accepted) => Accepted]>([
  ['another voter set', (accepted) => ({ ...accepted, version: accepted.version + 1 })],
  [
    'another proposal',
    ({ mark, ...accepted }) => ({ ...accepted, mark: { ...mark, proposal: { ...mark.proposal!, first: 1, last: 1 } } }),
  ],
])('an acceptance of %s decides nothing', (_, change) => {
  const world = startedWithHolder(3);
  const { write, accepted } = claimUntilProposed(world);
  deliver(world, change(accepted), { from: 'r1', to: 'r2' });
  world.run(100);
  expect(write.answer).toBeUndefined();
});

it('a region that has promised a higher ballot does not accept the proposal', () => {
  const world = startedWithHolder(3);
  // The holder gets the request of r2, but r2 gets nothing back, and r3 hears neither.
  const late: LinkMessage[] = [];
  connectOnly(world, 'r1r2');
  world.passes = (from, _, message) => from !== 'r1' || !late.push(message);
  const write = claim(world, 'r2');
  world.until(() => late.some(({ kind }) => kind === 'accepted'));
  expect(late.flatMap(globalMessagesIn)).toMatchObject([{ kind: 'proposal' }]);

  // r2 promises the ballot of r3, and only then gets the proposal and the acceptance of r1.
  connectOnly(world, 'r2r3');
  world.passes = (from, _, message) => from !== 'r2' || message.kind !== 'entries';
  claim(world, 'r3');
  world.until(() => markOf(world, 'r2').promised?.region !== 'r1');
  isolate(world, 'r2');
  for (const message of late) deliver(world, message, { from: 'r1', to: 'r2' });
  world.run(100);
  expect([markOf(world, 'r2').proposal?.last, write.answer]).toEqual([2, undefined]);
});

it('the holder alone commits a batch of several regions', () => {
  const world = startedWithHolder(3);
  const committers = new Set<string>();
  world.passes = (_, to, message) => {
    if (message.kind === 'entries' && carriesCommit(message)) committers.add(message.region);
    return true;
  };
  // The two claims arrive while the holder's own batch is in flight.
  const writes = [beginWrite(world, 'r1', swap('other', 'v', null)), claim(world, 'r2'), claim(world, 'r3')];
  expect(writes.map((write) => write.settle()).toSorted()).toEqual(['applied', 'applied', 'refused']);
  expect([...committers]).toEqual(['r1']);
});
