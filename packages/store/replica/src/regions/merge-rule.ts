import type { PartitionCore } from '../group/core.ts';
import { usesCausalMerge, causalMergeFeature } from '../state/features.ts';

/*
 * Decides when a partition's leader switches from the legacy merge rule of 0.1 to causal-context merge.
 *
 * The switch is always the `enableCausalMerge` command in the Raft log, and never a default of the initial state. A replica of any release starts
 * from an empty state on the legacy rule, so any other default would give two replicas different states for the same log.
 */

/** True if the partition has applied no command yet, so that a new leader makes the switch its first entry. */
export function startsOnCausalMerge(partition: PartitionCore): boolean {
  return partition.state.header.origin === 0 && needsCausalMergeSwitch(partition);
}

/**
 * True if the partition is on the legacy rule and should switch. It does not wait for other regions. Every peer that
 * can connect announces the feature; only the simulator withholds it, to test the rule by which the logs of 0.1 are
 * replayed.
 */
export function needsCausalMergeSwitch({ state, turn }: PartitionCore): boolean {
  return (
    !usesCausalMerge(state.header) && [...turn.featuresOf.values()].every((known) => known.has(causalMergeFeature))
  );
}
