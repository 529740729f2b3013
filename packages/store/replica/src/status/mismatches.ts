import type { NodeId, PartitionId, RegionId } from '@skerry/base';
import type { Replica } from '../replica.ts';

/** A difference that the hashes of one of this node's replicas have shown (I36). It does not say which side is wrong. */
export type Mismatch =
  /** The replicas on `peers` have another state. The first difference that is still known is at or before `index`. */
  | {
      readonly kind: 'replicas';
      readonly partition: PartitionId;
      readonly index: number;
      readonly peers: readonly NodeId[];
      /** The nodes whose replica has stopped as diverged, which may include this node. */
      readonly diverged: readonly NodeId[];
    }
  /** These regions have the same writes with other bytes. */
  | { readonly kind: 'regions'; readonly partition: PartitionId; readonly regions: readonly RegionId[] };

export function mismatchesOf({ id: partition, divergence, links, nodeContext }: Replica): Mismatch[] {
  const { mismatch } = divergence;
  const diverged = (): NodeId[] =>
    divergence.replicas.filter((node) => nodeContext.outOfService.kindOf(node, partition) === 'diverged');
  const regions = links.payloads.differingRegions;
  return [
    ...(mismatch === null ? [] : [{ kind: 'replicas', partition, ...mismatch, diverged: diverged() } as const]),
    ...(regions.length === 0 ? [] : [{ kind: 'regions', partition, regions } as const]),
  ];
}

export function mismatchMetrics(mismatches: readonly Mismatch[]): Record<string, number> {
  const countOf = (kind: Mismatch['kind']): number => mismatches.filter((one) => one.kind === kind).length;
  return { replicas_mismatched: countOf('replicas'), region_values_mismatched: countOf('regions') };
}
