import { DecodeError, nodeId, partitionId, regionId, replicaId, utf8Encode, type RegionId } from '@skerry/base';
import { CausalContext, type Stamp } from '@skerry/crdt';
import { describe, expect, it } from 'vitest';
import type { OriginPosition } from '../../state/regions/region-log.ts';
import { UnseenRemovals } from '../../state/values/unseen-removals.ts';
import { decodeLinkFrame, encodeLinkFrame, partitionOfFrame, type LinkMessage } from './link-message.ts';

const [r2, r3] = [regionId('r2'), regionId('r3')];
const stamp = (wallMs: number): Stamp => ({ wallMs, counter: 1, replica: replicaId(9) });
const position = (origin: number, region: RegionId, applied: number, offered: number): OriginPosition => ({
  origin: replicaId(origin),
  region,
  applied,
  offered,
});
const positions = [position(11, r2, 5, 0), position(12, r3, 6, 8)];
const context = (...sequences: number[]): CausalContext =>
  CausalContext.of(sequences.map((sequence) => ({ replica: replicaId(21), sequence })));
const takenAway = UnseenRemovals.empty();
takenAway.record('set', { type: 'set', action: 'remove', observed: [...(context(5, 9).dots(2) ?? [])] }, context());
const entries = [utf8Encode('one'), utf8Encode('')];
const exchange = 7_000_003;
const ofRound = { node: nodeId('n1'), round: 17, purpose: 'write', version: 3 } as const;
const logPosition = { origin: replicaId(11), region: r2, applied: 5, received: 6 };

/** One message of each kind. Within a message, fields of the same type have different values. */
const messages: { readonly [K in LinkMessage['kind']]: Extract<LinkMessage, { kind: K }> } = {
  voters: {
    kind: 'voters',
    record: {
      origin: replicaId(11),
      incarnation: replicaId(12),
      set: { version: 3, voters: [{ region: r2, incarnation: replicaId(13), since: 2, isRebuilt: true }] },
      caughtUp: 2,
      aged: 1,
      promised: 5,
      accepted: { ballot: 4, voters: [] },
    },
  },
  eraAsk: { kind: 'eraAsk' },
  accepted: { kind: 'accepted', version: 3, mark: { era: replicaId(21), promised: null, proposal: null, prefix: 2 } },
  outcomesAsk: { kind: 'outcomesAsk', exchange, era: replicaId(21), after: 3 },
  outcomes: {
    kind: 'outcomes',
    exchange,
    era: replicaId(21),
    after: 3,
    outcomes: [
      {
        key: 'l',
        dot: { replica: replicaId(21), sequence: 4 },
        name: 'o',
        timeMs: 7,
        postdatedMs: 2,
        fingerprint: null,
        result: { kind: 'notApplied' },
      },
    ],
    horizon: { outcomesMs: 5, arrivalsMs: 6 },
    positions,
  },
  announcement: {
    kind: 'announcement',
    fields: {
      clusterVersion: { release: 4, isOrdered: true },
      lineage: 3,
      hasCausalMerge: true,
      members: [{ node: nodeId('n1'), release: 3 }],
      regions: [r2],
    },
  },
  beat: {
    kind: 'beat',
    series: replicaId(14),
    sequence: 9,
    version: 4,
    base: 3,
    isRelayed: true,
    sentMs: 5,
    wallMs: 1_000,
    ack: { series: replicaId(15), version: 2, sentMs: 6 },
    streamCount: 1,
    positions,
    items: { origin: replicaId(11), digest: { high: 1, low: 2 }, announcement: { lineage: 5 }, neighbors: [r2, r3] },
  },
  beatAsk: { kind: 'beatAsk' },
  parcels: { kind: 'parcels', parcels: [{ from: r2, path: [r3], mayWait: true, frame: utf8Encode('frame') }] },
  clockAsk: { kind: 'clockAsk', requester: replicaId(11), sentMs: 5 },
  positionsAsk: { kind: 'positionsAsk', ...ofRound, after: [logPosition] },
  positions: { kind: 'positions', ...ofRound, counts: true, positions: [logPosition] },
  heartbeat: {
    kind: 'heartbeat',
    origin: replicaId(11),
    positions,
    digest: { high: 1, low: 2 },
    wallMs: 1_000,
    nodes: [{ node: nodeId('n1'), peerUrl: 'ws://a', clientUrl: 'ws://b', adminUrl: 'http://c' }],
    regions: [{ region: r3, urls: ['ws://d'], evicted: true, changedAt: stamp(3) }],
  },
  pull: { kind: 'pull', origin: replicaId(11), from: 4, again: true },
  entries: { kind: 'entries', origin: replicaId(11), region: r2, first: 4, entries },
  entryPart: {
    kind: 'entryPart',
    origin: replicaId(11),
    sequence: 4,
    checksum: 5,
    total: 9,
    offset: 6,
    bytes: utf8Encode('one'),
  },
  pagePart: { kind: 'pagePart', transfer: replicaId(11), attempt: 2, total: 9, offset: 6, bytes: utf8Encode('one') },
  pageAck: { kind: 'pageAck', transfer: replicaId(11), length: 6, gapIn: 2 },
  trimmed: { kind: 'trimmed', origin: replicaId(11), first: 4 },
  digestsAsk: { kind: 'digestsAsk', exchange },
  digests: {
    kind: 'digests',
    exchange,
    sums: utf8Encode('sums'),
    positions,
    context: context(1, 2, 3, 7),
    takenAway,
    collected: stamp(6),
  },
  purgesAsk: { kind: 'purgesAsk', exchange, after: 'k' },
  purges: { kind: 'purges', exchange, after: 'k', purges: [{ key: 'l', below: stamp(6) }] },
  keysAsk: { kind: 'keysAsk', exchange, after: 'k', buckets: [0, 4_095] },
  keys: { kind: 'keys', exchange, positions, after: 'k', keys: [{ key: 'l', digest: { high: 3, low: 4 } }], next: 'm' },
  valuesAsk: { kind: 'valuesAsk', exchange, keys: ['k', 'l'] },
  values: {
    kind: 'values',
    exchange,
    positions,
    values: [
      { key: 'k', value: utf8Encode('v') },
      { key: 'l', value: null },
    ],
  },
  back: { kind: 'back', evictedAt: stamp(3) },
  ended: { kind: 'ended', origin: replicaId(11) },
};

/** Converts causal contexts to text, because they have no fields that an equality check would see. */
function shown(message: LinkMessage): unknown {
  if (message.kind !== 'digests') return message;
  return { ...message, context: message.context.toText(), takenAway: message.takenAway.toText() };
}

describe('a link frame', () => {
  it.each(Object.values(messages))('round-trips with all its fields: $kind', (message) => {
    const frame = encodeLinkFrame(partitionId(258), message);
    expect(partitionOfFrame(frame)).toBe(258);
    const decoded = decodeLinkFrame(frame);
    expect(shown(decoded)).toEqual(shown(message));
    expect(encodeLinkFrame(partitionId(258), decoded)).toEqual(frame);
  });

  it('round-trips with the fields that global calls add', () => {
    const [era, ballot] = [replicaId(42), { round: 2, id: replicaId(41), region: r2 }];
    const acceptor = { era, promised: ballot, proposal: { ballot, first: 3, last: 4 } };
    const proof = { mark: { ...acceptor, prefix: 2 }, source: { region: r3, positions: [logPosition] } };
    const { record } = messages.voters;
    const extended: LinkMessage[] = [
      { kind: 'voters', record: { ...record, set: { ...record.set, era }, accepted: { ballot: 4, voters: [], era } } },
      { ...messages.positionsAsk, purpose: 'exchange', proof },
      { ...messages.positions, purpose: 'globalRead', proof },
      { ...messages.outcomes, fields: { untraced: new Map([[era, 3]]) } },
      { ...messages.digests, global: { records: [{ ...acceptor, calls: [] }], horizon: messages.outcomes.horizon } },
    ];
    for (const message of extended)
      expect(shown(decodeLinkFrame(encodeLinkFrame(partitionId(0), message)))).toEqual(shown(message));
  });

  it('round-trips with empty lists and optional fields', () => {
    const empty: LinkMessage[] = [
      { ...messages.pull, offset: 70_000 },
      { ...messages.heartbeat, positions: [], nodes: [], regions: [] },
      { ...messages.digests, positions: [], context: context(), takenAway: UnseenRemovals.empty() },
      { ...messages.keys, positions: [], keys: [], next: null },
    ];
    for (const message of empty)
      expect(shown(decodeLinkFrame(encodeLinkFrame(partitionId(0), message)))).toEqual(shown(message));
  });

  it.each(Object.values(messages))(
    'is refused if it is truncated, too long or of another version: $kind',
    (message) => {
      const frame = encodeLinkFrame(partitionId(0), message);
      for (let length = 0; length < frame.length; length++)
        expect(() => decodeLinkFrame(frame.subarray(0, length))).toThrow(DecodeError);
      expect(() => decodeLinkFrame(Uint8Array.from([...frame, 0, 0]))).toThrow(DecodeError);
      const older = Uint8Array.from(frame);
      older[0] = (frame[0] as number) - 1;
      expect(() => decodeLinkFrame(older)).toThrow(/unsupported link frame version/);
      expect(partitionOfFrame(older)).toBeNull();
    },
  );

  it.each([4, 11, 12, 13])(
    'is refused if it has type code %i, which version 0.1 used for re-seeding a region',
    (code) => {
      const frame = encodeLinkFrame(partitionId(0), messages.entries);
      frame[3] = code;
      expect(() => decodeLinkFrame(frame)).toThrow(/kind of link message/);
    },
  );
});
