import type { PartitionId, RegionId, ReplicaId } from '@skerry/base';
import type { StateKeys } from '../store/keys.ts';
import type { StagedStore } from '../store/staged-store.ts';
import type { StateHeader } from './header.ts';

/** The dependencies that the state machine passes to each of its components. */
export interface MachineParts {
  readonly keys: StateKeys;
  readonly store: StagedStore;
  readonly header: StateHeader;
  readonly region: RegionId;
  readonly partition: PartitionId;
  /** False for a key that a split has moved to another partition. */
  readonly owns: (key: string) => boolean;
}

/**
 * The leader's clock readings and settings, which all commands of an entry share so that applying them is
 * deterministic.
 */
export interface BatchHeader {
  /** The leader's wall clock. */
  readonly wallMs: number;
  /**
   * The upper limit for the time of the entry's timestamps, including those of the quorum-less writes that it commits. It is
   * `wallMs` plus the leader's `maxClockSkewMs`, or from cluster version 0.9 less than `wallMs` while that clock is in doubt.
   */
  readonly clampMs: number;
  /**
   * The partition's cluster time, which advances only with the leaders' monotonic clocks (Raft thesis, section 6.3).
   */
  readonly clusterMs: number;
  /** The leader that proposed the entry. The timestamps of consistent writes carry this ID. */
  readonly replica: ReplicaId;
  /** The leader's limit on a value's size, so that every replica uses the same limit. */
  readonly valueBytesMax: number;
}
