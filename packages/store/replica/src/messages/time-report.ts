import type { PartitionId } from '@skerry/base';
import { count, list, record, type Fields } from '../state/encoding/record.ts';
import { partition } from './placement-message.ts';

/** A node's estimate of a partition's cluster time, after it had applied the log up to `index`. */
export interface PartitionTime {
  readonly partition: PartitionId;
  readonly index: number;
  readonly clusterMs: number;
}

/** The cluster times that a node knows. It stores them and sends them to its peers; see `group/region-time.ts`. */
export interface TimeReport {
  /** How far the region's time is ahead of the cluster time of partition 0. */
  readonly leadMs: number;
  readonly partitions: readonly PartitionTime[];
}

export const timeReportFields: Fields<TimeReport> = {
  leadMs: count,
  partitions: list(record<PartitionTime>({ partition, index: count, clusterMs: count })),
};
