import { partitionId, toHex, utf8Encode } from '@skerry/base';
import type { Operation, TxnOperation } from '@skerry/api';
import { describe, expect, it } from 'vitest';
import { encodeLinkFrame } from '../../regions/frames/link-message.ts';
import { evict } from '../../testing/evictions.ts';
import { changesOf, type Ask } from '../../testing/history.ts';
import { stateAt } from '../../testing/leases.ts';
import { RegionsWorld, type RegionsOptions } from '../../testing/regions-world.ts';
import { put, txn } from '../../testing/spanning.ts';
import { get, set, valueOf } from '../../testing/world.ts';

const leased = (key: string, lease = 'l'): TxnOperation => ({ kind: 'set', key, value: utf8Encode('v'), lease });

function started(options: RegionsOptions = {}): RegionsWorld {
  const world = new RegionsWorld({ nodes: [1, 1, 1], history: true, ...options });
  world.awaitLeaders();
  world.run(2_000);
  return world;
}

const at =
  (world: RegionsWorld, region: string): Ask =>
  (operation, how) =>
    world.ask(region, operation, { client: region, ...how });

it('an entry with an unknown field is applied, and relayed unchanged', () => {
  const world = started();
  world.cut('r1', 'r3');
  const [sent, relayed] = [new Set<string>(), new Set<string>()];
  world.passes = (from, to, message) => {
    if (message.kind !== 'entries') return true;
    if (from === 'r2' && to === 'r3') for (const entry of message.entries) relayed.add(toHex(entry));
    if (from !== 'r1') return true;
    // The mark of tagged fields, and one field of three bytes with the tag 99.
    const entries = message.entries.map((entry) => Uint8Array.of(...entry, 0, 0, 1, 99, 3, 7, 8, 9));
    for (const entry of entries) sent.add(toHex(entry));
    const frame = encodeLinkFrame(partitionId(0), { ...message, entries });
    world.world('r2').linkEvent('n1', (core, now) => core.receiveFrame(from, frame, now));
    return false;
  };
  world.ask('r1', set('k', 'v'));
  world.until(() => valueOf(world.ask('r3', get('k'))) === 'v');
  expect(valueOf(world.ask('r2', get('k')))).toBe('v');
  expect([sent.size, relayed]).toEqual([1, sent]);
});

describe('an eviction deletes every leased key of a mixed transaction', () => {
  it.each<[string, RegionsOptions]>([
    ['that arrived in the log', {}],
    ['over several partitions', { partitionCount: 3 }],
    ['that arrived by anti-entropy', { limits: { regionLogBytesMax: 256 } }],
  ])('%s', (_, options) => {
    const world = started({ nodes: [1, 1], ...options });
    const keys = ['a', 'b', 'c', 'd'];
    for (const key of keys) world.ask('r1', { kind: 'leaseGrant', lease: key, ttlMs: 600_000, key });
    world.cut('r1', 'r2');
    const written = txn([...keys.map((key) => leased(key, key)), put('plain', 'v')]);
    expect(world.ask('r1', written)).toMatchObject({ kind: 'txn', succeeded: true });
    for (let i = 0; i < 30; i++) world.ask('r1', set('filler', `${i}`));
    world.run(3_000);
    world.heal();
    world.until(() => world.isConverged());
    world.stopRegion('r1');
    const left = (): string[] => [...keys, 'plain'].filter((key) => valueOf(world.ask('r2', get(key))) !== null);
    expect(left()).toHaveLength(5);
    evict(world, 'r2', 'r1');
    world.run(3_000);
    expect(left()).toEqual(['plain']);
  });
});

describe('a register', () => {
  const written = (consistent = true): Operation => ({ ...set('k', 'v', consistent), message: 'why' }) as Operation;

  it.each([true, false])('keeps its author and message after its history is trimmed (consistent: %s)', (consistent) => {
    const world = started({ nodes: [1, 1], limits: { historyAgeMs: 2_000 } });
    at(world, 'r1')(written(consistent), { author: 'ann' });
    world.run(10_000);
    at(world, 'r1')(set('other', 'v'));
    world.run(10_000);
    for (const region of world.regions) {
      const ask = at(world, region);
      expect(stateAt(world.world(region)).header.history.oldestRevision).toBeGreaterThan(1);
      expect(changesOf(ask, 'k')).toMatchObject([{ author: 'ann', message: 'why' }]);
    }
  });

  it('loses its author and message with the next write that has neither', () => {
    const world = started({ nodes: [1, 1] });
    at(world, 'r1')(written(), { author: 'ann' });
    world.until(() => world.isConverged());
    at(world, 'r2')(set('k', 'w'));
    world.until(() => world.isConverged());
    for (const region of world.regions) expect(stateAt(world.world(region)).read('k')?.attributes).toBeUndefined();
  });
});
