import type { Outcome } from '@skerry/protocol';
import type { Blocking, IfNonBlocking, InTime } from '../responses.ts';
import type { ExpiryOptions, View } from '../types.ts';

/**
 * A condition on a key's value or version. Null means that the key does not exist. `relation` compares the key's
 * current version with `version`, and defaults to `'='`. A missing key sorts below every version, so
 * `{ key, version: null, relation: '>' }` holds if the key exists.
 */
export type TxnCompare =
  | { readonly key: string; readonly value: string | Uint8Array | null }
  | { readonly key: string; readonly version: string | null; readonly relation?: '<' | '=' | '>' | undefined };

/** A step on a register, or a delete. `TxnStep` adds the other data types. The `get`, `set` or `delete` field holds the key. */
export type TxnAction =
  | { readonly get: string }
  | ({
      readonly set: string;
      readonly value: string | Uint8Array;
      readonly lease?: string | undefined;
      /** Consul's flags: an unsigned 64-bit integer in decimal. A write without them resets them to 0. */
      readonly flags?: string | undefined;
    } & ExpiryOptions)
  | { readonly delete: string };

/**
 * An atomic transaction over keys in any partitions. It is atomic and linearizable within the region that runs it, and
 * its writes replicate to other regions afterwards.
 */
export interface Txn {
  /** The conditions, all of which must hold. */
  readonly if?: readonly TxnCompare[] | undefined;
  /** The operations to run if all conditions hold. */
  readonly then?: readonly TxnAction[] | undefined;
  /** The operations to run otherwise. */
  readonly else?: readonly TxnAction[] | undefined;
}

/** The response `R` to a transaction, which is `applied` unless the call has `blocking: false`. */
export type Committed<R, B extends Blocking = undefined> = R &
  (
    | (InTime & { readonly valid: true; readonly outcome: 'applied' })
    | IfNonBlocking<B, { readonly valid: false; readonly timeout: true }>
  );

/** The response to a transaction. */
export interface TxnResponse<V = string> {
  /** True if the transaction was applied, whichever branch it took. */
  readonly valid: boolean;
  /** True if the deadline passed before the transaction completed. Check `outcome`. */
  readonly timeout: boolean;
  /** Whether the transaction was applied. */
  readonly outcome: Outcome;
  /** True if all conditions held and `then` ran. Otherwise `else` ran, provided that `valid` is true. */
  readonly succeeded: boolean;
  /** One result for each operation that ran, in order. */
  readonly results: readonly {
    readonly key: string;
    readonly value: V | null;
    readonly version: string | null;
    /** When the value expires, in milliseconds since the Unix epoch. It is absent if the value has no deadline. */
    readonly expiresAtMs?: number;
    /** Holds a value that is not UTF-8, for `notText()`. Reading `value` then throws `VALUE_NOT_TEXT`. */
    readonly view?: View<V>;
  }[];
  /** Identifies an `undecided` transaction. Pass it to `db.resolve()` to learn the outcome. */
  readonly ticket?: string;
  /** The region that responded, or null if none responded in time. */
  readonly region?: string | null | undefined;
  /** Set if the values that were compared or read may be older than what this session has already seen. */
  readonly behind?: true;
  /** With `regions`, the regions that are known to have the transaction's writes. */
  readonly replicatedTo?: readonly string[];
}
