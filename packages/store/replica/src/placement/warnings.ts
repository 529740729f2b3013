import type { MemberRecord } from '../state/members/member-record.ts';
import type { PlacementTable } from '../state/placement/placement.ts';
import { eligibleMembers } from './traits.ts';

/**
 * The region is available, but less fault-tolerant than configured. `what` describes the problem, and `todo` the
 * remedy.
 */
export interface PlacementWarning {
  readonly what: string;
  readonly todo: string;
}

export function placementWarnings(
  table: Pick<PlacementTable, 'copies' | 'drained' | 'traits'> | null,
  members: readonly Pick<MemberRecord, 'node' | 'learner'>[],
): PlacementWarning[] {
  if (table === null) return [];
  const { copies, traits } = table;
  const nodes = eligibleMembers(table, members);
  const warnings: PlacementWarning[] = [];
  if (nodes.length < copies)
    warnings.push({
      what: `The replication factor is ${copies}, but each partition can have only ${nodes.length} ${nodes.length === 1 ? 'replica' : 'replicas'}.`,
      todo: `Add ${copies - nodes.length} more ${copies - nodes.length === 1 ? 'node' : 'nodes'} with skerry member add.`,
    });
  const withoutZone = nodes.filter((node) => (traits.get(node)?.zone ?? '') === '');
  if (withoutZone.length > 0 && withoutZone.length < nodes.length)
    warnings.push({
      what: `No zone is known for ${withoutZone.join(', ')}, but other nodes have one.`,
      todo: 'Set zone on every node, so that replicas do not share a failure domain.',
    });
  return warnings;
}
