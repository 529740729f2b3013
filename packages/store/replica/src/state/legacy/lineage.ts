import type { Release } from '../upgrades/cluster-version.ts';

/** The stored form dates from 0.4, which had two lineages: `upgraded` is 0.3, and `new` is 0.4 unless `laterLineage` names a later release. */
export interface EncodedLineage {
  readonly lineage?: 'new' | 'upgraded' | undefined;
  readonly laterLineage?: Release | undefined;
}

export function lineageFields(lineage: Release | undefined): EncodedLineage {
  if (lineage === undefined) return {};
  return { lineage: lineage < 4 ? 'upgraded' : 'new', laterLineage: lineage > 4 ? lineage : undefined };
}

export function lineageOf({ lineage, laterLineage = 4 }: EncodedLineage): Release {
  return lineage === 'new' ? laterLineage : 3;
}
