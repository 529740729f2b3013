import { partitionId, regionId, toHex, utf8Encode } from '@skerry/base';
import type { Operation, TxnOperation } from '@skerry/api';
import { describe, expect, it } from 'vitest';
import { decodeLogRecord } from '../../group/stored-log.ts';
import { encodeLinkFrame } from '../../regions/link-message.ts';
import { decodeBatch } from '../../state/batch.ts';
import { attachmentWriter } from '../../state/legacy/attachments.ts';
import { featuresLog } from '../../state/legacy/features-log.ts';
import { markedBy } from '../../state/legacy/lease-mark.ts';
import { voterRecordSlot } from '../../state/legacy/voter-slot.ts';
import { decodeRegionEntry } from '../../state/regions/region-entry.ts';
import { evict } from '../../testing/evictions.ts';
import { changesOf, isInStoredHistory, type Ask } from '../../testing/history.ts';
import { stateAt } from '../../testing/leases.ts';
import { RegionsWorld, type RegionsOptions } from '../../testing/regions-world.ts';
import { put, txn } from '../../testing/spanning.ts';
import { get, set, valueOf } from '../../testing/world.ts';

const all = ['r1', 'r2', 'r3'];
const leased = (key: string, lease = 'l'): TxnOperation => ({ kind: 'set', key, value: utf8Encode('v'), lease });

function started(options: RegionsOptions = {}): RegionsWorld {
  const world = new RegionsWorld({ nodes: [1, 1, 1], history: true, ...options });
  world.awaitLeaders();
  world.run(2_000);
  return world;
}

function finalize(world: RegionsWorld): void {
  expect(world.ask('r1', { kind: 'finalizeUpgrade' })).toEqual({ kind: 'done' });
  world.run(500);
}

const at =
  (world: RegionsWorld, region: string): Ask =>
  (operation, how) =>
    world.ask(region, operation, { client: region, ...how });

/** Uses every fact that 0.3 disguises, and returns the disguises that are sent or stored meanwhile. */
function disguisesOf(world: RegionsWorld, voting: boolean): string[] {
  const found = new Set<string>();
  const state = stateAt(world.world('r1'));
  const { applied } = state;
  world.passes = (_from, _to, message) => {
    if (message.kind === 'pull' && message.origin === featuresLog) found.add('features log');
    const entries = message.kind === 'entries' ? message.entries.map((bytes) => decodeRegionEntry(bytes)) : [];
    if (entries.some(({ settled }) => settled.some(({ replica }) => replica === attachmentWriter)))
      found.add('fake dots');
    return true;
  };
  const ask = at(world, 'r1');
  ask({ kind: 'leaseGrant', lease: 'l', ttlMs: 60_000, key: 'lock' });
  ask(txn([leased('lock')]));
  for (const value of ['secret', 'public']) ask(set('k', value), { author: 'ann' });
  ask({ kind: 'purge', key: 'k' });
  ask({ kind: 'forceVoters', region: regionId('r3'), voting });
  world.run(3_000);
  expect(changesOf(at(world, 'r2'), 'k')[0]).toMatchObject({ author: 'ann' });
  expect(isInStoredHistory(world.world('r2'), 'n1', 'secret')).toBe(false);
  if (markedBy('lock', state.read('lock')?.value ?? expect.unreachable()) !== null) found.add('lease mark');
  if (state.placement.traitsOf(voterRecordSlot) !== null) found.add('fake member');
  for (const { key, value } of world.world('r1').backup('n1')) {
    const entry = key.startsWith('l/') ? decodeLogRecord(value) : null;
    if (entry?.kind !== 'normal' || entry.index <= applied || entry.data.length === 0) continue;
    if (
      decodeBatch(entry.data).commands.some((one) => one.kind === 'memberTraits' && one.traits.node === voterRecordSlot)
    )
      found.add('fake member');
  }
  return [...found].toSorted();
}

it('an upgraded cluster writes 0.3-compatible encodings of newer data until it is finalized, and none afterwards', () => {
  const world = started({ upgraded: all });
  // Regions stop pulling the features log once they know each other's release, and a new leader does not know it yet.
  world.stopRegion('r2');
  world.startRegion('r2');
  expect(disguisesOf(world, false)).toEqual(['fake dots', 'fake member', 'features log', 'lease mark']);
  finalize(world);
  world.stopRegion('r2');
  world.startRegion('r2');
  expect(disguisesOf(world, true)).toEqual([]);
  expect(world.ask('r2', { kind: 'voters' })).toMatchObject({ version: 3 });
});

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

  it('has the same digest with and without an author', () => {
    const world = started({ nodes: [1, 1], upgraded: all });
    world.passes = (_, to, { kind }) => to !== 'r1' || !['announcement', 'beat'].includes(kind);
    expect(world.ask('r2', { kind: 'finalizeUpgrade' })).toEqual({ kind: 'done' });
    at(world, 'r1')(written(), { author: 'ann' });
    world.run(10_000);
    const noteIn = (region: string) => stateAt(world.world(region)).read('k')?.attributes?.note?.author;
    expect([noteIn('r1'), noteIn('r2')]).toEqual([undefined, 'ann']);
    expect(stateAt(world.world('r1')).values.digests.root).toEqual(stateAt(world.world('r2')).values.digests.root);
  });
});
