import { SeededRandom, utf8Encode } from '@skerry/base';
import { expect, it } from 'vitest';
import { StateBench } from '../../testing/state-bench.ts';
import { isSamePlace, type StateHash } from './checkpoints.ts';
import type { Command } from '../command.ts';

function scrub({ state: { values } }: StateBench, records = Number.POSITIVE_INFINITY): void {
  values.records.sums.scrub({ records, bytes: Number.POSITIVE_INFINITY }, values.digests.root);
}

function hashOf({ state }: StateBench, covers: StateHash['covers']): StateHash | undefined {
  return state.checkpoints.latest().findLast((one) => one.covers === covers);
}

function randomWrite(bench: StateBench, random: SeededRandom): Command {
  const [id, key, bytes] = [bench.nextId(), `k${random.uint32() % 20}`, utf8Encode(`${random.uint32() % 5}`)];
  const kind = random.uint32() % 4;
  if (kind === 0) return { kind: 'delete', id, key };
  if (kind === 1) return { kind: 'set', id, key, value: bytes, lease: null };
  return { kind: 'update', id, key, request: { type: 'set', action: kind === 2 ? 'add' : 'remove', element: bytes } };
}

it('a scrub that writes interrupt gives the same hash as a replica that has followed every write', () => {
  const [steady, restarted] = [StateBench.withHistory(), StateBench.withHistory()];
  const random = new SeededRandom(1);
  scrub(steady);
  let comparedCount = 0;
  for (let step = 0; step < 150; step++) {
    const commands = [randomWrite(steady, random), randomWrite(steady, random)];
    for (const bench of [steady, restarted]) bench.apply(commands);
    if (step % 30 === 0) restarted.reopen();
    scrub(restarted, 1);
    if (restarted.state.values.records.sums.isScrubbing) continue;
    expect(hashOf(restarted, 'values')).toEqual(hashOf(steady, 'values'));
    comparedCount++;
  }
  expect(comparedCount).toBeGreaterThan(25);
});

it('a replica that restarts between two checkpoints has no hash that others compare with theirs', () => {
  const [steady, restarted] = [new StateBench(), new StateBench()];
  const random = new SeededRandom(1);
  const write = (): void => {
    const command = randomWrite(steady, random);
    for (const bench of [steady, restarted]) bench.apply([command]);
  };
  write();
  expect(hashOf(restarted, 'writes')).toEqual(hashOf(steady, 'writes'));
  restarted.reopen();
  write();
  expect(isSamePlace(hashOf(restarted, 'writes')!, hashOf(steady, 'writes')!)).toBe(false);
});

it('the running hash covers every record that an entry writes, such as the expiry of a lease', () => {
  const hashWith = (ttlMs: number): number | undefined => {
    const bench = new StateBench();
    const { checkpoints, leases, applied, header } = bench.state;
    checkpoints.beginEntry(0);
    header.applied = applied + 1;
    leases.extend('lease', { ttlMs, order: 0 }, 0);
    checkpoints.endEntry();
    return hashOf(bench, 'writes')?.hash;
  };
  expect(hashWith(1_000)).toBe(hashWith(1_000));
  expect(hashWith(1_000)).not.toBe(hashWith(2_000));
});
