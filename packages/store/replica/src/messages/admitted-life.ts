import type { RegionId, ReplicaId } from '@skerry/base';
import type { RegionCaller } from '../ports/link.ts';
import {
  bool,
  bytes,
  count,
  list,
  optional,
  record,
  region,
  replica,
  text,
  type Field,
} from '../state/encoding/record.ts';

/* What nodes and regions tell each other about the lives that they admit (`regions/lives`). */

/** The life that a region admits under another region's name. */
export interface AdmittedLife {
  readonly region: RegionId;
  readonly life: ReplicaId;
  /** Rises with each replacement. If two regions hear different lives of one name, the higher rank wins in both. */
  readonly rank: number;
  /** True if the sender receives this life's heartbeats. */
  readonly isHeard: boolean;
}

export const admittedLivesLayout: Field<readonly AdmittedLife[]> = list(
  record<AdmittedLife>({ region, life: replica, rank: count, isHeard: bool }),
);

export const callerLayout: Field<RegionCaller> = record<RegionCaller>({
  region,
  introduction: optional(bytes),
  address: text,
  remembersUs: bool,
});
