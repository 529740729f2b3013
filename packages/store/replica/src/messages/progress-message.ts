import type { PartitionId, RegionId } from '@skerry/base';
import {
  bool,
  count,
  list,
  optional,
  record,
  region,
  type Alternatives,
  type Field,
} from '../state/encoding/record.ts';
import { partition } from './placement-message.ts';

/** One partition's replication to one other region. Null means unknown. */
export interface RegionProgress {
  readonly region: RegionId;
  /** The writes that the region has not confirmed, and the age of the oldest. */
  readonly writes: number | null;
  readonly oldestMs: number | null;
  /** Only the leader of partition 0 measures it. */
  readonly clockOffsetMs: number | null;
}

export type ProgressMessage =
  /** From a partition's leader. `isCaughtUp`: the partition has the cluster's data; see `CatchUp`. */
  | {
      readonly kind: 'progress';
      readonly partition: PartitionId;
      readonly isCaughtUp: boolean;
      readonly regions: readonly RegionProgress[];
    }
  /** The sender knows that the region is synchronized. */
  | { readonly kind: 'synchronized' }
  /** At this index of partition 0, the receiver is not a member. */
  | { readonly kind: 'removed'; readonly index: number };

const signed: Field<number> = {
  write: (w, value) => w.bool(value < 0).varint(Math.abs(value)),
  read: (r) => (r.bool() ? -r.varint() : r.varint()),
};

const progress = record<RegionProgress>({
  region,
  writes: optional(count),
  oldestMs: optional(count),
  clockOffsetMs: optional(signed),
});

export const progressMessages: Alternatives<ProgressMessage> = {
  progress: [40, { partition, isCaughtUp: bool, regions: list(progress) }],
  synchronized: [41, {}],
  removed: [42, { index: count }],
};
