import { ByteReader, type RegionId } from '@skerry/base';
import { partView, stampToText, deadlineOf, type Stamp, type Value } from '@skerry/crdt';
import type { ConflictEntry } from '@skerry/api';
import {
  record,
  uint48,
  text,
  stamp,
  optional,
  marked,
  region,
  keyValue,
  encoded,
  decoded,
} from '../encoding/record.ts';

/**
 * A record of the conflict ledger (docs/offline.md): the value that a merge discarded, the winning value, and the
 * time.
 */
export interface ConflictRecord {
  readonly key: string;
  /** The field of a map that was written concurrently. Both values then hold only this field. */
  readonly field?: string;
  /** The deadline of the value from which a field or a sibling was discarded. */
  readonly expiresAtMs?: number | undefined;
  readonly reason: ConflictEntry['reason'];
  /** The discarded value, which has exactly one part. */
  readonly loser: Value;
  readonly loserStamp: Stamp;
  readonly loserRegion: RegionId | null;
  /**
   * The winning value, which has exactly one part. Null if there is none, or if it is a document, which is not stored
   * twice.
   */
  readonly winner: Value | null;
  readonly winnerStamp: Stamp;
  readonly winnerRegion: RegionId | null;
  /** The leader's wall-clock time, for display. */
  readonly timeMs: number;
  /** The cluster time, which decides when the record expires, so that a wrong wall clock cannot empty the ledger. */
  readonly clusterMs: number;
}

const reasons = [
  'superseded',
  'overwrote',
  'rejected',
  'otherType',
  'siblingLimit',
  'documentDeleted',
] as const satisfies readonly ConflictEntry['reason'][];

const layout = record<ConflictRecord>({
  timeMs: uint48,
  clusterMs: uint48,
  // A later version may have added a reason.
  reason: { write: (w, reason) => w.u8(reasons.indexOf(reason)), read: (r) => reasons[r.u8()] ?? 'rejected' },
  key: text,
  loserStamp: stamp,
  winnerStamp: stamp,
  field: marked(0x40, text),
  expiresAtMs: marked(0x41, uint48),
  loserRegion: optional(region),
  winnerRegion: optional(region),
  loser: keyValue,
  winner: optional(keyValue),
});

export function encodeConflict(conflict: ConflictRecord): Uint8Array {
  return encoded(layout, conflict, 192);
}

export function decodeConflict(bytes: Uint8Array): ConflictRecord {
  return decoded(layout, bytes);
}

/** The key of an encoded record, without decoding its values. */
export function conflictKey(bytes: Uint8Array): string {
  // The two times and the reason precede it.
  return new ByteReader(bytes).skip(13).text();
}

/** Converts a record to its API form. `number` is the record's sequence number within its partition. */
export function conflictEntry(conflict: ConflictRecord, partition: number, number: number): ConflictEntry {
  const view = (value: Value | null): ConflictEntry['loser'] => {
    const part = value?.parts[0];
    return part === undefined ? null : partView(part);
  };
  const loserExpiresAtMs = conflict.expiresAtMs ?? deadlineOf(conflict.loser);
  return {
    id: `${partition}:${number}`,
    key: conflict.key,
    ...(conflict.field !== undefined && { field: conflict.field }),
    reason: conflict.reason,
    loser: view(conflict.loser),
    ...(loserExpiresAtMs !== undefined && { loserExpiresAtMs }),
    loserVersion: stampToText(conflict.loserStamp),
    loserRegion: conflict.loserRegion,
    winner: view(conflict.winner),
    winnerVersion: stampToText(conflict.winnerStamp),
    winnerRegion: conflict.winnerRegion,
    timeMs: conflict.timeMs,
  };
}
