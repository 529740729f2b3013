import {
  ByteReader,
  ByteWriter,
  DecodeError,
  plainBytes,
  partitionId,
  type NodeId,
  type PartitionId,
  type RegionId,
  type ReplicaId,
} from '@skerry/base';
import { stampZero, type CausalContext, type Digest, type Stamp } from '@skerry/crdt';
import type { RegionDirectoryEntry } from '../../ports/link.ts';
import {
  markLayout,
  summaryLayout,
  untracedLayout,
  type GlobalSummary,
  type Mark,
  type Untraced,
} from '../../state/global/global-state.ts';
import {
  decidedOutcomeLayout,
  horizonLayout,
  type DecidedOutcome,
  type Era,
  type Horizon,
} from '../../state/global/messages.ts';
import { purgedKeysLayout, type PurgedKey } from '../../state/history/purged-key.ts';
import { stageLayout } from '../../state/legacy/records.ts';
import {
  bool,
  bytes,
  context,
  count,
  list,
  node,
  oneOf,
  optional,
  record,
  region,
  replica,
  stamp,
  text,
  union,
  uint48,
  type Field,
} from '../../state/encoding/record.ts';
import { positionListLayout, type OriginPosition } from '../../state/regions/region-log.ts';
import { nodesLayout, outLayout, positionsLayout, type Positions } from '../../state/regions/region-record.ts';
import { voterRecordLayout, type VoterRecord } from '../../state/regions/voter-record.ts';
import { unseenRemovalsLayout, type UnseenRemovals } from '../../state/values/unseen-removals.ts';
import { flag, tagged } from '../../state/encoding/tagged.ts';
import { announcementLayout, type Announcement } from '../../messages/announcement.ts';
import { linkFrameVersion as version, parcelsCode, parcelsLayout, type Parcel } from '../../messages/parcel.ts';
import {
  beatFields,
  digestLayout as digest,
  reportedRegionsLayout,
  type Beat,
  type ReportedRegion,
} from './beat-message.ts';
import type { Part } from './reassembly.ts';

/** A position in a region log. Entries between `applied` and `received` may be held back for the rest of a transaction. */
export interface LogPosition {
  readonly origin: ReplicaId;
  readonly region: RegionId;
  readonly applied: number;
  readonly received: number;
}

/**
 * `write` and `transaction` wait for this region's own log, and `everything` waits for all logs that this region has applied.
 * `exchange` is the exchange of global calls, and `globalRead` is also a `read`. `catchUp` is a `read` that also brings the promise and
 * the proposal of global calls to a voter.
 */
const roundPurposes = ['read', 'write', 'transaction', 'everything', 'exchange', 'globalRead', 'catchUp'] as const;
export type RoundPurpose = (typeof roundPurposes)[number];

/**
 * What a state has, beyond its positions. Those do not prove it: a sole survivor has other entries at the same positions, and
 * entries overtake a held-back one.
 */
export interface Proof {
  readonly context?: CausalContext | undefined;
  readonly mark?: Mark | undefined;
  /** In a request: the region that has what the request waits for, and its positions. */
  readonly source?: { readonly region: RegionId; readonly positions: readonly LogPosition[] } | undefined;
}

interface RoundFields {
  /** The node whose calls wait, and the number that it gave to the request. */
  readonly node: NodeId;
  readonly round: number;
  readonly purpose: RoundPurpose;
  /** The version of the sender's voter set. */
  readonly version: number;
  readonly proof?: Proof | undefined;
}

/** The messages of `regions/voters`. */
export type VoterMessage =
  | { readonly kind: 'voters'; readonly record: VoterRecord }
  /** A global call waits for the voter set to get an era. */
  | { readonly kind: 'eraAsk' }
  /** The sender counted as a voter of that version while it had the mark's proposal and no higher promise. It needs cluster version 0.9. */
  | { readonly kind: 'accepted'; readonly version: number; readonly mark: Mark }
  /** Requests a report as soon as the partition has reached `after`, and has what `proof` names. */
  | (RoundFields & { readonly kind: 'positionsAsk'; readonly after: readonly LogPosition[] })
  | (RoundFields & {
      readonly kind: 'positions';
      readonly counts: boolean;
      readonly positions: readonly LogPosition[];
    });

/** A region's whole report on one partition. It travels as {@link Beat}s. A region of 0.8 sends it whole until it has the receiver's announcement. */
export interface Heartbeat {
  readonly kind: 'heartbeat';
  /** The sender's own log. Its entry in `positions` gives its length. */
  readonly origin: ReplicaId;
  readonly positions: readonly OriginPosition[];
  /** The digest of the sender's state at these positions. */
  readonly digest: Digest;
  readonly wallMs: number;
  /** The sender's nodes and the regions that it knows. Only partition 0 fills these two lists. */
  readonly nodes: RegionDirectoryEntry['nodes'];
  readonly regions: readonly ReportedRegion[];
}

/**
 * Messages between the leaders of one partition in two regions (docs/internals/replication.md). They may be lost,
 * duplicated, reordered or delayed.
 */
export type LinkMessage =
  | VoterMessage
  | { readonly kind: 'announcement'; readonly fields: Announcement }
  | Heartbeat
  | ({ readonly kind: 'beat' } & Beat)
  /** A follower asks its own leader for a complete beat of the region that the relayed frame names. */
  | { readonly kind: 'beatAsk' }
  | { readonly kind: 'parcels'; readonly parcels: readonly Parcel[] }
  /**
   * Acknowledges all entries before `from`, and requests the rest, including future entries. With `again`, the receiver
   * resends from `from`, whatever it has already sent. `offset` also acknowledges that many bytes of entry `from`.
   */
  | {
      readonly kind: 'pull';
      readonly origin: ReplicaId;
      readonly from: number;
      readonly again: boolean;
      readonly offset?: number | undefined;
    }
  /**
   * A part of a large entry. `checksum` keeps apart the copies of different regions, should they differ.
   */
  | (Part & {
      readonly kind: 'entryPart';
      readonly origin: ReplicaId;
      readonly sequence: number;
      readonly checksum: number;
    })
  /** A part of the frame of a large anti-entropy response; see `PageTransfers`. */
  | (Part & { readonly kind: 'pagePart'; readonly transfer: ReplicaId; readonly attempt: number })
  /** The sender has the first `length` bytes. `gapIn` is the attempt in which the bytes after them were lost, if a probe has shown that. */
  | { readonly kind: 'pageAck'; readonly transfer: ReplicaId; readonly length: number; readonly gapIn: number | null }
  /** Without entries, this is a probe: it shows that all entries before `first` were sent. */
  | {
      readonly kind: 'entries';
      readonly origin: ReplicaId;
      readonly region: RegionId;
      readonly first: number;
      readonly entries: readonly Uint8Array[];
    }
  /** The requested entries are no longer retained. The log starts at `first`. */
  | { readonly kind: 'trimmed'; readonly origin: ReplicaId; readonly first: number }
  /** The sender is alive, and has learned that it was evicted at `evictedAt`. */
  | { readonly kind: 'back'; readonly evictedAt: Stamp }
  /** The receiver reported this log as its own, but is known to have started another one since. */
  | { readonly kind: 'ended'; readonly origin: ReplicaId }
  /** A region of 0.8 sends this with its whole heartbeats. It needs no response, because beats measure the clocks. */
  | { readonly kind: 'clockAsk'; readonly requester: ReplicaId; readonly sentMs: number }
  | { readonly kind: 'digestsAsk'; readonly exchange: number }
  | {
      readonly kind: 'digests';
      readonly exchange: number;
      readonly sums: Uint8Array;
      readonly positions: readonly OriginPosition[];
      readonly context: CausalContext;
      /** See `StateHeader.takenAway`. */
      readonly takenAway: UnseenRemovals;
      /** The sender has collected no tombstone with a later timestamp. */
      readonly collected: Stamp;
      /** Present once the partition knows of a global write. */
      readonly global?: GlobalSummary | undefined;
    }
  /** Requests the outcomes of one era after its sequence number `after`. An empty page is the last. */
  | { readonly kind: 'outcomesAsk'; readonly exchange: number; readonly era: Era; readonly after: number }
  | {
      readonly kind: 'outcomes';
      readonly exchange: number;
      readonly era: Era;
      readonly after: number;
      readonly outcomes: readonly DecidedOutcome[];
      readonly horizon: Horizon;
      readonly positions: readonly OriginPosition[];
      readonly fields?: PageFields;
    }
  /** An empty page of purges is the last. */
  | { readonly kind: 'purgesAsk'; readonly exchange: number; readonly after: string }
  | {
      readonly kind: 'purges';
      readonly exchange: number;
      readonly after: string;
      readonly purges: readonly PurgedKey[];
    }
  /** Requests the keys after `after` in these buckets, and the tombstones of all buckets. */
  | { readonly kind: 'keysAsk'; readonly exchange: number; readonly after: string; readonly buckets: readonly number[] }
  | {
      readonly kind: 'keys';
      readonly exchange: number;
      readonly positions: readonly OriginPosition[];
      readonly after: string;
      readonly keys: readonly { readonly key: string; readonly digest: Digest }[];
      /** The `after` for the next page, or null on the last page. */
      readonly next: string | null;
      readonly fields?: PageFields;
    }
  | { readonly kind: 'valuesAsk'; readonly exchange: number; readonly keys: readonly string[] }
  /**
   * The values of the first requested keys, as many as fit, with null for a missing key. They were read at `positions`,
   * which may be later than those of the digests.
   */
  | {
      readonly kind: 'values';
      readonly exchange: number;
      readonly positions: readonly OriginPosition[];
      readonly values: readonly { readonly key: string; readonly value: Uint8Array | null }[];
      readonly fields?: PageFields;
    };

export interface PageFields {
  /** The sender's cluster version. */
  readonly release?: number;
  /** The page may reflect these positions, although the sender has not reached them. */
  readonly ahead?: Positions;
  /** Like `collected` in the digests, as of this page. */
  readonly collected?: Stamp;
  /** The leader that sends this page has also sent the digests of the exchange. */
  readonly sentDigests?: true;
  /** Present once the partition knows of a global write. */
  readonly untraced?: Untraced;
}

const exchange = count;
const next = optional(text);
const roundFields = { node, round: count, purpose: oneOf('purpose of a round', roundPurposes), version: count };
const logPositions = list(record<LogPosition>({ origin: replica, region, applied: count, received: count }));
const voterCodes = { first: 16, last: 20 } as const;

/** A field that is no longer used. The previous release still expects its bytes, so it is written as a constant and skipped when read. */
function reserved<T>(field: Field<T>, constant: T): Field<void> {
  return { write: (w) => field.write(w, constant), read: (r) => void field.read(r) };
}

function followedBy<T>(field: Field<T>, ...padding: readonly Field<void>[]): Field<T> {
  return {
    write(w, value) {
      field.write(w, value);
      for (const one of padding) one.write(w);
    },
    read(r) {
      const value = field.read(r);
      for (const one of padding) one.read(r);
      return value;
    },
  };
}

/** Optional fields at the end of a message that an earlier release also knows. */
function trailing<T>(fields: Field<T>): Field<T | undefined> {
  return {
    write: (w, value) => (value === undefined ? undefined : fields.write(w, value)),
    read: (r) => (r.remaining === 0 ? undefined : fields.read(r)),
  };
}

const partFields = { total: count, offset: count, bytes };
/** An offset of 0 is left out, so a byte of 0 after a pull is malformed. */
const pullOffset = trailing<number>({
  write: (w, offset) => w.varint(offset),
  read(r) {
    const offset = r.varint();
    if (offset === 0) throw new DecodeError('a pull has an offset of 0');
    return offset;
  },
});
const pageFields = trailing(
  tagged<PageFields>({
    release: [1, count],
    ahead: [2, positionsLayout],
    collected: [3, stamp],
    sentDigests: [4, flag],
    untraced: [5, untracedLayout],
  }),
);
const proof = trailing(
  tagged<Proof>({
    context: [1, context],
    mark: [2, markLayout],
    source: [3, record<NonNullable<Proof['source']>>({ region, positions: logPositions })],
  }),
);
const reservedStamp = reserved(stamp, stampZero);

/** Codes 4, 11, 12, 13 and 25 are retired. Do not reuse them. */
const layout: Field<LinkMessage> = union<LinkMessage>('kind of link message', {
  heartbeat: [
    0,
    {
      origin: replica,
      positions: positionListLayout,
      digest,
      wallMs: followedBy(
        uint48,
        reservedStamp,
        reserved(optional(stamp), null),
        reserved(list(record({ region, stage: stageLayout })), []),
      ),
      nodes: nodesLayout,
      regions: reportedRegionsLayout,
    },
  ],
  pull: [1, { origin: replica, from: count, again: bool, offset: pullOffset }],
  entries: [2, { origin: replica, region, first: count, entries: list(bytes) }],
  trimmed: [3, { origin: replica, first: count }],
  digestsAsk: [5, { exchange: followedBy(exchange, reserved(uint48, 0), reservedStamp) }],
  digests: [
    6,
    {
      exchange,
      sums: bytes,
      positions: positionListLayout,
      context,
      takenAway: followedBy(unseenRemovalsLayout, reservedStamp),
      collected: followedBy(stamp, reservedStamp, reserved(outLayout, [])),
      global: trailing(summaryLayout),
    },
  ],
  keysAsk: [7, { exchange, after: text, buckets: list(count) }],
  keys: [
    8,
    {
      exchange,
      positions: positionListLayout,
      after: text,
      keys: list(record<{ readonly key: string; readonly digest: Digest }>({ key: text, digest })),
      next,
      fields: pageFields,
    },
  ],
  valuesAsk: [9, { exchange, keys: list(text) }],
  values: [
    10,
    {
      exchange,
      positions: positionListLayout,
      values: list(
        record<{ readonly key: string; readonly value: Uint8Array | null }>({ key: text, value: optional(bytes) }),
      ),
      fields: pageFields,
    },
  ],
  back: [14, { evictedAt: stamp }],
  ended: [15, { origin: replica }],
  clockAsk: [24, { requester: replica, sentMs: count }],
  purgesAsk: [30, { exchange, after: text }],
  purges: [31, { exchange, after: text, purges: purgedKeysLayout }],
  announcement: [32, { fields: announcementLayout }],
  beat: [33, beatFields],
  parcels: [parcelsCode, { parcels: parcelsLayout }],
  beatAsk: [35, {}],
  entryPart: [36, { origin: replica, sequence: count, checksum: count, ...partFields }],
  pagePart: [37, { transfer: replica, attempt: count, ...partFields }],
  pageAck: [38, { transfer: replica, length: count, gapIn: optional(count) }],
  outcomesAsk: [39, { exchange, era: replica, after: count }],
  outcomes: [
    40,
    {
      exchange,
      era: replica,
      after: count,
      outcomes: list(decidedOutcomeLayout),
      horizon: horizonLayout,
      positions: positionListLayout,
      fields: pageFields,
    },
  ],
  voters: [voterCodes.first, { record: voterRecordLayout }],
  positionsAsk: [17, { ...roundFields, after: logPositions, proof }],
  positions: [18, { ...roundFields, counts: bool, positions: logPositions, proof }],
  eraAsk: [19, {}],
  accepted: [voterCodes.last, { version: count, mark: markLayout }],
});

export function encodeLinkFrame(partition: PartitionId, message: LinkMessage): Uint8Array {
  const writer = new ByteWriter(256);
  layout.write(writer.u8(version).u16(partition), message);
  return writer.finish();
}

/**
 * Returns the partition that a frame is for, so that the frame can be forwarded without decoding it. Returns null for
 * an invalid frame.
 */
export function partitionOfFrame(frame: Uint8Array): PartitionId | null {
  if (frame.length < 4 || frame[0] !== version) return null;
  return partitionId((frame[1] as number) * 256 + (frame[2] as number));
}

/** True if the frame claims to hold a {@link VoterMessage}. */
export function isVoterFrame(frame: Uint8Array): boolean {
  const code = frame[3] ?? 0;
  return frame[0] === version && code >= voterCodes.first && code <= voterCodes.last;
}

/** The codes of `digests`, `keys`, `values`, `purges` and `outcomes`. */
const pageCodes: ReadonlySet<number | undefined> = new Set([6, 8, 10, 31, 40]);
/** Those, and the codes of `entries`, `entryPart`, `pagePart` and `parcels`. */
const dataCodes: ReadonlySet<number | undefined> = new Set([...pageCodes, 2, 36, 37, parcelsCode]);

/** True if the frame claims to hold a response of anti-entropy. */
export function isPageFrame(frame: Uint8Array): boolean {
  return pageCodes.has(frame[3]);
}

/** True for the kinds of frames that can fill a link, and so delay the beats behind them. */
export function isDataFrame(frame: Uint8Array): boolean {
  return dataCodes.has(frame[3]);
}

/** The codes of `heartbeat`, `pull`, `clockAsk`, `announcement`, `beat` and `voters`. */
const periodicCodes: ReadonlySet<number | undefined> = new Set([0, 1, 24, 32, 33, voterCodes.first]);

/** True for the kinds of frames that idle regions exchange too. */
export function isPeriodicFrame(frame: Uint8Array): boolean {
  return periodicCodes.has(frame[3]);
}

/** Like {@link decodeLinkFrame}, but returns null for a malformed frame. */
export function tryDecodeLinkFrame(frame: Uint8Array): LinkMessage | null {
  try {
    return decodeLinkFrame(frame);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    return null;
  }
}

/**
 * Throws `DecodeError` for anything that {@link encodeLinkFrame} does not produce. Byte arrays in the result are views
 * into `frame`.
 */
export function decodeLinkFrame(frame: Uint8Array): LinkMessage {
  const reader = new ByteReader(plainBytes(frame));
  const found = reader.u8();
  if (found !== version) throw new DecodeError(`unsupported link frame version ${found}`);
  reader.u16();
  const message = layout.read(reader);
  reader.end();
  return message;
}
