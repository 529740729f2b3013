import { utf8Length } from '@skerry/base';
import { contentBytes } from './contents.ts';
import type { Expiry } from './expiry.ts';
import type { ValueChange } from './value-types.ts';

/**
 * Applies several changes of one type to a key, all or none (I33). For a caller that may
 * operate, the limits of a value do not apply, so that it can write whatever merges have produced.
 *
 * Changes that exceed a frame travel in several requests with the same `upload`. All but the last have the mode `stage`.
 * The changes of a document are joined into one, so its bytes can be divided anywhere. An upload needs the right to
 * operate, unless it is the compaction of a document.
 */
export interface RestoreOperation {
  readonly kind: 'restore';
  readonly key: string;
  readonly changes: readonly ValueChange[];
  /** `stage` only stores the changes for a later request of the same session. */
  readonly mode: RestoreMode | 'stage';
  readonly upload?: Upload;
  /** Without it, an existing value keeps its deadline. */
  readonly expiry?: Expiry;
  /** The limits of a value apply. The server sets it for a caller that may not operate. */
  readonly limited?: true;
  readonly skipSchema?: true;
  readonly bypass?: string;
}

/**
 * - `create`: the key must be missing. Otherwise the outcome is `refused`.
 * - `update`: the key must exist, because the changes are only a difference. Otherwise the outcome is `refused`.
 * - `replace`: any existing value is deleted in the same step.
 */
export type RestoreMode = 'create' | 'update' | 'replace';

export interface Upload {
  /** Distinguishes the uploads of one session. */
  readonly id: number;
  /** The number of earlier requests of this upload. */
  readonly part: number;
}

export const restoreLimits: { readonly bytesMax: number; readonly partsMax: number; readonly changesMax: number } = {
  /** Each replica holds the whole value in memory, and other regions receive it as one entry of the region log. */
  bytesMax: 256 * 1_024 * 1_024,
  partsMax: 65_536,
  /** For every type except the set, because the cost of a change may grow with the earlier ones. */
  changesMax: 1_024,
};

/** The approximate size of the changes in a request. */
export function changesBytes(changes: readonly ValueChange[]): number {
  return changes.reduce((sum, change) => sum + contentBytes(change), 0);
}

/** The size that counts toward `restoreLimits.bytesMax`. In the region log, each change names its key. */
export function restoredBytes(key: string, changes: { readonly count: number; readonly bytes: number }): number {
  return changes.bytes + changes.count * utf8Length(key);
}
