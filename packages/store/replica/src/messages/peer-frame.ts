import { ByteReader, ByteWriter, DecodeError, plainBytes, Slab, type ClientId } from '@skerry/base';
import type { Value } from '@skerry/crdt';
import { decodeMessage, decodeSnapshotMeta, encodeMessage, encodeSnapshotMeta, type Message } from '@skerry/raft';
import { decodeGossip, encodeGossip } from './gossip-message.ts';
import { decodePending, encodePending } from '../state/offline/pending-write.ts';
import {
  bool,
  bytes,
  client,
  count,
  deadline,
  dot,
  list,
  node,
  oneOf,
  optional,
  record,
  region,
  text,
  union,
  valuesLayout,
  decoded,
  encoded,
  keyValue,
  map,
  replica,
  type Alternatives,
  type Field,
} from '../state/encoding/record.ts';
import { positionsLayout } from '../state/regions/region-record.ts';
import { taggedUnion } from '../state/encoding/tagged.ts';
import { admittedLivesLayout, callerLayout } from './admitted-life.ts';
import { clockNotices } from './clock-notices.ts';
import { historyNotices } from './history-notices.ts';
import { hashReportsLayout, type HashReport } from './hash-report.ts';
import { outOfServiceKinds, type Notice, type OutOfServiceReport } from './notice.ts';
import type { ReplicaValue, PeerMessage } from './peer-message.ts';
import { partition, placementMessages } from './placement-message.ts';
import { progressMessages } from './progress-message.ts';
import { timeReportFields } from './time-report.ts';
import { announcementLayout } from './announcement.ts';

const message: Field<Message> = { write: encodeMessage, read: decodeMessage };
const writes = list({ write: encodePending, read: decodePending });
const dots = list(dot);
const ids = list(record<{ readonly client: ClientId; readonly sequence: number }>({ client, sequence: count }));
const fromMinusOne: Field<number> = { write: (w, number) => w.varint(number + 1), read: (r) => r.varint() - 1 };

/** Decodes to a copy, because the requester retains the value, whereas the message is only a view of the frame. */
const value: Field<Value> = {
  write: (w, given) => w.bytes(encoded(keyValue, given, 128)),
  read: (r) => decoded(keyValue, r.bytes()),
};

const replicaValue = record<ReplicaValue>({ value: optional(value), applied: count, positions: positionsLayout });

const outOfServiceReport = list(
  record<OutOfServiceReport[number]>({ partition, kind: oneOf('reason to be out of service', outOfServiceKinds) }),
);

const announcementCode = 51;

/** The `hashes` of a `times` message. They follow it as a notice, because that message cannot take new fields. */
interface TrailingHashes {
  readonly kind: 'hashes';
  readonly hashes: readonly HashReport[];
}

type CodedMessage =
  | Exclude<PeerMessage, Notice | { readonly kind: 'times' }>
  | Omit<Extract<PeerMessage, { readonly kind: 'times' }>, 'hashes'>;
type WireMessage = CodedMessage | Notice | TrailingHashes;

const codedMessage = union<CodedMessage>('kind of peer message', {
  raft: [0, { partition, message }],
  forward: [1, { partition, number: count, commands: list(bytes) }],
  forwardRefused: [2, { partition, number: count, ids }],
  push: [3, { partition, writes }],
  pushed: [4, { partition, dots }],
  viewAsk: [5, { partition, ask: count, key: text }],
  // Code 6 is retired. Do not reuse it.
  chunk: [
    7,
    {
      partition,
      term: count,
      meta: { write: encodeSnapshotMeta, read: decodeSnapshotMeta },
      transfer: count,
      number: count,
      last: bool,
      records: valuesLayout,
    },
  ],
  chunked: [8, { partition, transfer: count, number: fromMinusOne }],
  transfer: [9, { partition, to: optional(node) }],
  peerState: [10, { storageFull: bool }],
  relay: [11, { partition, region, frame: bytes, note: bool }],
  clockAsk: [12, { sentMs: count }],
  clock: [13, { sentMs: count, wallMs: count }],
  replicaView: [60, { partition, ask: count, writes, copy: replicaValue }],
  repair: [61, { partition, ask: count, key: text, copy: replicaValue }],
  repaired: [62, { partition, ask: count }],
  readAsk: [14, { partition, ask: count, key: text }],
  read: [15, { partition, ask: count, applied: count, timeMs: deadline, value: optional(value) }],
  raftOf: [16, { partition, life: count, message }],
  leave: [17, { partition, life: count }],
  left: [18, { partition, life: count, term: count }],
  ...placementMessages,
  ...progressMessages,
  settledAsk: [23, { partition, dots }],
  settled: [24, { partition, dots }],
  epoch: [50, { epoch: count }],
  announcement: [announcementCode, { fields: announcementLayout }],
  times: [52, { epoch: count, ...timeReportFields }],
  gossip: [25, { message: { write: encodeGossip, read: decodeGossip } }],
  unreached: [26, { members: list(node) }],
});

/**
 * A notice travels as the only tagged field of an announcement, because a peer rejects an unknown message code, but skips an
 * unknown field. These tags must therefore differ from those of `announcementLayout`.
 */
const notices: Alternatives<Notice | TrailingHashes> = {
  hashes: [50, { hashes: hashReportsLayout }],
  rememberedBy: [12, { region }],
  applicant: [13, { caller: callerLayout }],
  admitted: [14, { lives: admittedLivesLayout }],
  standing: [15, { standing: count }],
  lastDotsAsk: [16, { writer: replica }],
  lastDots: [17, { sequences: map(count, count) }],
  doubts: [60, { partitions: list(partition), applied: list(count), isCopy: bool }],
  slowDisk: [18, { syncMs: count }],
  room: [19, { reserveBytes: count, spareBytes: count }],
  receivingFrom: [21, { region }],
  outOfService: [30, { replicas: outOfServiceReport }],
  snapshotAsk: [31, { partition }],
  progressAsk: [32, { ask: count }],
  ...historyNotices,
  ...clockNotices,
};
const notice = taggedUnion<Notice | TrailingHashes>(notices);

function isNotice(one: WireMessage): one is Notice | TrailingHashes {
  return one.kind in notices;
}

const layout = list<WireMessage>({
  write: (w, one) => (isNotice(one) ? notice.write(w.u8(announcementCode), one) : codedMessage.write(w, one)),
  read(r) {
    if (!r.skipU8(announcementCode)) return codedMessage.read(r);
    const start = r.offset;
    return notice.read(r) ?? { kind: 'announcement', fields: decoded(announcementLayout, r.since(start)) };
  },
});

function hasHashes(one: PeerMessage): boolean {
  return one.kind === 'times' && one.hashes !== undefined;
}

function detachHashes(one: PeerMessage): WireMessage[] {
  return one.kind === 'times' && one.hashes !== undefined ? [one, { kind: 'hashes', hashes: one.hashes }] : [one];
}

function isPeerMessage(one: WireMessage): one is Exclude<WireMessage, TrailingHashes> {
  return one.kind !== 'hashes';
}

function attachHashes(messages: readonly WireMessage[]): PeerMessage[] {
  return messages.flatMap((one, at): PeerMessage[] => {
    const next = messages[at + 1];
    if (one.kind === 'times' && next?.kind === 'hashes') return [{ ...one, hashes: next.hashes }];
    if (isPeerMessage(one)) return [one];
    if (messages[at - 1]?.kind !== 'times') throw new DecodeError('hashes follow a message other than `times`');
    return [];
  });
}

const slab = new Slab();

/** An upper bound for entries and commands, so that they are copied only once, into the frame itself. */
function payloadBytes(one: PeerMessage): number {
  if (one.kind === 'forward') return one.commands.reduce((sum, { length }) => sum + length + 4, 0);
  if ((one.kind !== 'raft' && one.kind !== 'raftOf') || one.message.kind !== 'append') return 0;
  return one.message.entries.reduce((sum, { data }) => sum + data.length + 16, 0);
}

/** Encodes all of a turn's messages for one peer into a single frame. */
export function encodePeerFrame(messages: readonly PeerMessage[]): Uint8Array {
  let bytes = 0;
  for (const one of messages) bytes += 192 + payloadBytes(one);
  const writer = new ByteWriter(bytes, slab);
  layout.write(writer, messages.some(hasHashes) ? messages.flatMap(detachHashes) : messages);
  return writer.finish();
}

/**
 * Throws `DecodeError` for input that {@link encodePeerFrame} could not have produced. Decoded byte arrays are views
 * into `frame`.
 */
export function decodePeerFrame(frame: Uint8Array): readonly PeerMessage[] {
  const reader = new ByteReader(plainBytes(frame));
  const messages = layout.read(reader);
  reader.end();
  return messages.every(isPeerMessage) ? messages : attachHashes(messages);
}
