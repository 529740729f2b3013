import { DecodeError, nodeId, regionId, replicaId } from '@skerry/base';
import { CausalContext, type Stamp } from '@skerry/crdt';
import { simpleConfig } from '@skerry/raft';
import { describe, expect, it } from 'vitest';
import { decodeHeader, emptyHeader, encodeHeader, type StateHeader } from './header.ts';
import { reseedingStages } from './legacy/records.ts';
import { UnseenRemovals } from './values/unseen-removals.ts';
import { initialVersion } from './upgrades/cluster-version.ts';
import { noVoterRecord } from './regions/voter-record.ts';

const stamp = (wallMs: number): Stamp => ({ wallMs, counter: 1, replica: replicaId(9) });
const context = (...sequences: number[]): CausalContext =>
  CausalContext.of(sequences.map((sequence) => ({ replica: replicaId(21), sequence })));
/** Records a removed set element and a deleted counter. */
function takenAway(dot: number, upTo: number): UnseenRemovals {
  const taken = UnseenRemovals.empty();
  const replica = replicaId(21);
  taken.record('set', { type: 'set', action: 'remove', observed: [{ replica, sequence: dot }] }, CausalContext.empty());
  const sum = { prefix: { upTo, plus: 1n, minus: 0n }, beyond: new Map<number, bigint>() };
  const observed = new Map([[replica, new Map([[1, sum]])]]);
  taken.record('counter', { type: 'counter', action: 'reset', observed }, CausalContext.empty());
  return taken;
}
const [r1, r2] = [regionId('r1'), regionId('r2')];
const config = { ...simpleConfig([nodeId('n1'), nodeId('n2')]), learners: [nodeId('n3')] };

/** All fields of the same type have different values, so that swapped fields are detected. */
const full: StateHeader = {
  applied: 101,
  term: 3,
  config,
  clusterMs: 1_001,
  clock: stamp(1),
  context: context(1, 2, 7),
  clampFloors: new Map([[replicaId(1), stamp(2)]]),
  retryHorizonMs: 1_002,
  quorumlessRetryHorizonMs: 1_003,
  receipts: { first: 4, next: 5 },
  conflicts: { first: 6, next: 7 },
  feedFirst: 8,
  admitted: new Map([[nodeId('n1'), replicaId(1)]]),
  origin: replicaId(11),
  lastDot: 9,
  origins: new Map([
    [replicaId(11), { region: r1, applied: 10, first: 11, bytes: 12, offered: 0, ended: false, endedAt: null }],
    [
      replicaId(12),
      {
        region: r2,
        applied: 13,
        first: 14,
        bytes: 15,
        offered: 16,
        ended: true,
        endedAt: new Map([[replicaId(11), 21]]),
      },
    ],
  ]),
  regions: new Map([
    [
      r2,
      {
        region: r2,
        urls: ['ws://d'],
        nodes: [{ node: nodeId('n1'), peerUrl: 'ws://a', clientUrl: 'ws://b', adminUrl: 'http://c' }],
        evicted: true,
        changedAt: stamp(3),
        outSince: stamp(4),
        report: { origin: replicaId(12), head: 17, positions: new Map([[replicaId(11), 18]]) },
      },
    ],
  ]),
  replicaRegions: new Map([[replicaId(12), r2]]),
  collected: stamp(5),
  legacyTombstones: { count: 3, floor: stamp(4) },
  reseeding: { stage: 'waits', from: r2, ended: replicaId(13), until: 19, outSince: stamp(6) },
  reseededFor: stamp(7),
  takenAway: takenAway(5, 9),
  exchangedTombstones: 20,
  features: new Set(['x', 'y', 'split', 'revisions']),
  split: { modulus: 32, stage: 'closes', wanted: 64, cuts: [{ modulus: 22, index: 23, term: 24 }], leaseOrder: 25 },
  history: {
    generation: 30,
    isEnabled: true,
    revision: 31,
    baseRevision: 33,
    oldestRevision: 34,
    oldestMs: 35,
    baseMs: 34,
    compactedRevision: 36,
    restoredRevision: 44,
    lastRemoval: 45,
    bytes: 37,
    bytesMax: 38,
    firstStored: 39,
    firstStoredClusterMs: 40,
    scrubsDone: 41,
    scrubsWanted: 42,
    scrubbedTo: 'a',
    scrubUntil: 43,
  },
  clusterVersion: initialVersion,
};
const finalized: StateHeader = { ...full, clusterVersion: { release: 4, isOrdered: true }, voters: noVoterRecord };

/** Converts the contexts to text, because `toEqual` cannot see their private fields. */
function shown(header: StateHeader): unknown {
  return { ...header, context: header.context.toText(), takenAway: header.takenAway.toText() };
}

describe('the header of an applied state', () => {
  it.each<[string, StateHeader]>([
    ['that is empty', emptyHeader(config, 100, 2)],
    ['with every field set', full],
    ['of a finalized partition', finalized],
    [
      'that records discarded entries',
      { ...finalized, clusterVersion: { release: 6, isOrdered: true }, discardedFrom: new Map([[replicaId(12), 7]]) },
    ],
    [
      'of a finalized partition without features',
      { ...emptyHeader(config, 1, 2), clusterVersion: finalized.clusterVersion },
    ],
  ])('round-trips: a header %s', (_, header) => {
    const bytes = encodeHeader(header);
    const decoded = decodeHeader(bytes);
    expect(shown(decoded)).toEqual(shown(header));
    expect(encodeHeader(decoded)).toEqual(bytes);
  });

  it('keeps the bytes of the count of tombstones for absent keys', () => {
    const blindTombstones = { count: 300, origin: replicaId(12), sequence: 7 };
    const bytes = encodeHeader({ ...finalized, clusterVersion: { release: 9, isOrdered: true }, blindTombstones });
    expect(Buffer.from(bytes).toString('hex')).toMatch(/18..ac0200000000000c07$/);
    expect(decodeHeader(bytes).blindTombstones).toEqual(blindTombstones);
  });

  it.each(reseedingStages)('preserves the re-seeding stage: %s', (stage) => {
    const { reseeding } = decodeHeader(encodeHeader({ ...full, reseeding: { ...full.reseeding!, stage } }));
    expect(reseeding).toEqual({ ...full.reseeding, stage });
  });

  it('is refused if a later release has finalized it', () => {
    const later = encodeHeader({ ...full, clusterVersion: { release: 99, isOrdered: true } });
    expect(() => decodeHeader(later)).toThrow(/cluster version 0\.99/);
  });

  it('is refused if it is truncated, too long or of another version', () => {
    const bytes = encodeHeader(full);
    for (let length = 0; length < bytes.length; length++)
      expect(() => decodeHeader(bytes.subarray(0, length))).toThrow(DecodeError);
    expect(() => decodeHeader(Uint8Array.from([...bytes, 0]))).toThrow(DecodeError);
    expect(() => decodeHeader(Uint8Array.from([3, ...bytes.subarray(1)]))).toThrow(DecodeError);
  });
});
