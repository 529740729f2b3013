import type { RegionCount } from '@skerry/client';

/** Only `kv get`, `set`, `del`, `swap` and `txn` accept `'global'`. */
export type Regions = RegionCount | 'global';

/** The client's options as a command's flags set them. Every call returns its timeout, which the command prints, and can be interrupted. */
export interface CallOptions<R extends Regions = RegionCount> {
  readonly blocking: false;
  readonly timeoutMs?: number;
  readonly regions?: R;
  readonly signal: AbortSignal;
}

export interface ReadOptions<R extends Regions = RegionCount> extends CallOptions<R> {
  readonly consistent: boolean;
  /** The number of local views to merge. */
  readonly r?: number;
  readonly revision?: number;
  readonly time?: Date;
}

/** The deadline that a write gives its value. At most one field is set. */
export interface ExpiryOptions {
  /** Null means no deadline. */
  readonly expiresInMs?: number | null;
  readonly expiresAtMs?: number;
}

export interface WriteOptions<R extends Regions = RegionCount> extends CallOptions<R>, ExpiryOptions {
  readonly consistent: boolean;
  /** The number of replicas that must store the write before the response. */
  readonly w?: number;
  /** The message that the history records. */
  readonly message?: string;
  /** Writes the value although it may violate a schema. */
  readonly skipSchema?: boolean;
  /** The reason for writing despite protections and freezes. */
  readonly bypass?: string;
}
