/* The results that commands print. Values are bytes, because a key can hold anything. */
import type { Conflict, DocumentHistory, Page } from '@skerry/client';
import type { Outcome, ReceiptState } from '@skerry/protocol';
import type { Shown } from '../output/shown.ts';

export type ListPage = Page<Uint8Array>;
export type ConflictRecord = Conflict<Uint8Array>;

/** The response to a call on one key; see docs/client.md. */
export interface Answered {
  /** The version's parts, for display. */
  readonly stamp?: object | null;
  /** The response may be older than one that this client has already seen, for example in another region. */
  readonly behind?: true;
  readonly valid: boolean;
  readonly timeout: boolean;
  readonly version: string | null;
  readonly expiresAtMs?: number;
  readonly outcome?: Outcome;
  readonly receipt?: string;
  readonly ticket?: string;
  readonly replicatedTo?: readonly string[];
  /** The region that responded, or null if none did in time. */
  readonly region?: string | null | undefined;
}

/** The response for a register. */
export interface KeyResult extends Answered {
  readonly value: Uint8Array | null;
}

/** The response for any other type. */
export interface ViewResult extends Answered {
  /** Null if the key does not exist, or if the response omits the value. */
  readonly view: Shown | null;
  /** Present in the read of a document. */
  readonly history?: DocumentHistory;
}

export interface DeleteResult extends KeyResult {
  readonly existed?: boolean;
}

export interface ReceiptResult {
  readonly region?: string | null | undefined;
  readonly state: ReceiptState;
  readonly reason?: string;
  readonly replicatedTo?: readonly string[];
  readonly version: string | null;
  readonly timeout: boolean;
}
