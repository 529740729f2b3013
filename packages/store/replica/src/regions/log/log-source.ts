import type { RegionId, ReplicaId } from '@skerry/base';
import type { Positions } from '../../state/regions/region-record.ts';
import type { Reassembly } from '../frames/reassembly.ts';

/** A received entry that waits to be proposed. */
export interface QueuedEntry {
  readonly entry: Uint8Array;
  /** The keys whose values must be decoded to apply the entry; see `DecodeBudget`. */
  readonly keys: readonly string[];
  /** A global call waits for the entry. */
  readonly isGlobal: boolean;
  /** The entry waits until this partition has applied other logs this far. */
  readonly requires: Positions | undefined;
}

/** The progress of receiving one region log. */
export interface Source {
  readonly origin: ReplicaId;
  readonly region: RegionId;
  /** The ID under which the entries are read from the link's durable log, or null if they are not. */
  subscription: ReplicaId | null;
  /**
   * `gap`: the link's log has skipped entries, so its later ones are useless for now. `bypassed`: it is therefore not read until
   * pulls have caught up.
   */
  linkLog: 'intact' | 'gap' | 'bypassed';
  /** The region from which entries are pulled. Null if they come from the link's log, or no region is chosen yet. */
  from: RegionId | null;
  chosenMs: number;
  /** The region that was chosen last. Unlike `from`, it outlasts a reconnect, after which that region's stream may still be intact. */
  lastFrom: RegionId | null;
  /** The region from which new entries arrive soonest, as of the last tick. Null if none is expected to send any. */
  preferred: RegionId | null;
  /** The last entry received. `proposed` is the last entry proposed. */
  received: number;
  proposed: number;
  /** A call waits for the entries up to this one, so they do not wait for a batch. */
  awaited: number;
  /** The parts of entry `received + 1` that have arrived. */
  partial: { readonly checksum: number; readonly parts: Reassembly } | null;
  /** The last time that a part arrived here, or at the relay from which this region pulls. */
  partMs: number;
  readonly waiting: QueuedEntry[];
  waitingBytes: number;
  /** The commands that are proposed but not applied, each with its last entry and its size. */
  readonly inFlight: { readonly last: number; readonly bytes: number }[];
  inFlightBytes: number;
  /** The last time that entries arrived, or that none were missing. */
  progressMs: number;
  /** The last time that proposed entries were applied, or that none were outstanding. */
  appliedMs: number;
  pulledMs: number;
  /** The last time that `from` reported the stream as open. */
  confirmedMs: number;
  /** An acknowledgement is due. */
  needsAck: boolean;
  /**
   * The last gap detected: after which place in the log, and when. All messages in flight behind a gap reveal the same gap, which
   * needs only one pull.
   */
  gap: { readonly after: number; readonly atMs: number } | null;
}
