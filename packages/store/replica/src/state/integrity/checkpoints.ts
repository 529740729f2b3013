import { mixHash } from '@skerry/base';
import type { Digest } from '@skerry/crdt';
import type { WriteHash } from '../../store/write-hash.ts';
import type { StateHeader } from '../header.ts';
import type { ValueSums } from './value-sums.ts';

export const hashScopes = ['writes', 'values', 'records'] as const;

/** A replica's hash at one place in the log. Sound replicas have the same `hash` if all other fields are equal. */
export interface StateHash {
  /** The `writes` of a range of entries, all `values` in the state, or its other `records`. */
  readonly covers: (typeof hashScopes)[number];
  /** The range of entries begins after this index. It is 0 for a hash of the state. */
  readonly after: number;
  /** The last entry that the hash covers. */
  readonly index: number;
  readonly term: number;
  readonly hash: number;
}

interface Sources {
  readonly header: StateHeader;
  readonly writeHash: WriteHash;
  readonly sums: ValueSums;
  readonly digests: { readonly root: Digest };
}

/** A checkpoint precedes the first entry in each period of this much cluster time, so it needs no entry of its own. */
const periodMs = 5_000;
/** Hashes are kept for this long, for replicas that lag. Each checkpoint has at most two. */
const keepMs = 300_000;

/** The running hash of one replica's writes, cut at checkpoints that all replicas derive from the log (I36). */
export class Checkpoints {
  readonly #sources: Sources;
  /** Oldest first. */
  #kept: readonly { readonly clusterMs: number; readonly hash: StateHash }[] = [];
  /**
   * The index at which the running hash began. After a restart or a snapshot, this is usually no checkpoint. The partial
   * hash then covers a range of entries that no other replica reports, so it is never compared.
   */
  #after: number;
  #running = 0;

  constructor(sources: Sources) {
    this.#sources = sources;
    this.#after = sources.header.applied;
  }

  /** Call it before the state changes. `clusterMs` is the time in the entry. */
  beginEntry(clusterMs: number): void {
    const { header, writeHash } = this.#sources;
    if (Math.floor(clusterMs / periodMs) > Math.floor(header.clusterMs / periodMs)) {
      this.#kept = [
        ...this.#kept.filter((kept) => clusterMs - kept.clusterMs < keepMs),
        ...this.#current().map((hash) => ({ clusterMs, hash })),
      ];
      this.#after = header.applied;
      this.#running = 0;
    }
    writeHash.begin();
  }

  endEntry(): void {
    const { header, writeHash, digests } = this.#sources;
    // The header and the digests are encoded only when they are saved.
    const ofHeader = mixHash(mixHash(header.lastDot, header.clock.counter), digests.root.low);
    this.#running = mixHash(mixHash(this.#running, writeHash.end()), ofHeader);
  }

  /** The last `countMax` hashes at checkpoints, and those at the applied index, at which idle replicas meet. Oldest first. */
  latest(countMax: number = this.#kept.length): StateHash[] {
    return [...this.#kept.slice(-countMax).map(({ hash }) => hash), ...this.#current()];
  }

  #current(): StateHash[] {
    const { header, sums, digests } = this.#sources;
    const { applied: index, term } = header;
    const after = this.#after;
    const ofValues = sums.ofReplica(digests.root);
    return [
      ...(after === index ? [] : [{ covers: 'writes', after, index, term, hash: this.#running >>> 0 } as const]),
      ...(ofValues === null ? [] : [{ covers: 'values', after: 0, index, term, hash: ofValues } as const]),
    ];
  }
}

/** True if the two hashes cover the same entries or the same state. */
export function isSamePlace(a: StateHash, b: StateHash): boolean {
  return a.index === b.index && a.covers === b.covers && a.after === b.after && a.term === b.term;
}
