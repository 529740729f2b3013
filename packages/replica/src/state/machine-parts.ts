import type { PartitionId, RegionId, ReplicaId } from '@skerry/base';
import type { StateKeys } from '../store/keys.ts';
import type { StagedStore } from '../store/staged-store.ts';
import type { StateHeader } from './header.ts';

/** What the state machine gives to each of its parts. */
export interface MachineParts {
  readonly keys: StateKeys;
  readonly store: StagedStore;
  readonly header: StateHeader;
  readonly region: RegionId;
  readonly partition: PartitionId;
  /** False: the key has gone to another partition by a split. */
  readonly owns: (key: string) => boolean;
}

/** The leader's readings that all commands of an entry share, which make applying them deterministic. */
export interface BatchHeader {
  /** The leader's wall clock. */
  readonly wallMs: number;
  /** Stamps of promoted writes may not lie beyond this: wallMs + the leader's maxClockSkewMs. */
  readonly clampMs: number;
  /** The partition's cluster time (thesis 6.3): advances with the leaders' monotonic clocks alone. */
  readonly clusterMs: number;
  /** The leader that proposed it; consistent writes carry stamps of this replica. */
  readonly replica: ReplicaId;
  /** The leader's limit of a value's size: every replica uses the same. */
  readonly valueBytesMax: number;
}
