import type { Replica } from '../replica.ts';
import { keyedOutcomeBytes } from '../requests/outcome-budgets.ts';
import { plainOutcomeBytes } from '../global/retention.ts';

/** Sums the metrics of a node's partitions. See `CoreStatus.metrics`. */
export function partitionMetrics(
  replicas: readonly Replica[],
): Readonly<Record<string, number>> & { readonly region_frames_malformed_total: number } {
  const sum = (of: (replica: Replica) => number): number => replicas.reduce((total, replica) => total + of(replica), 0);
  const maxSeconds = (ms: readonly number[]): number => Math.max(0, ...ms) / 1_000;
  const { idempotencyBytesMax = 1, globalOutcomeBytesMax = 1 } = replicas[0]?.nodeContext.options.limits ?? {};
  const monitors = replicas.map(({ proposals }) => proposals.housekeeping);
  return {
    pending_writes: sum(({ pending }) => pending.count),
    writes_waiting: sum(({ writes }) => writes.waitingCount),
    reads_waiting: sum(({ counts }) => counts.readsWaiting),
    leader_partitions: sum(({ isLeader }) => (isLeader ? 1 : 0)),
    partitions_without_leader: sum(({ leader }) => (leader === null ? 1 : 0)),
    partitions_quiet: sum(({ quiet }) => (quiet.isQuiet ? 1 : 0)),
    replicas_halted: sum(({ outOfService }) => (outOfService?.kind === 'halted' ? 1 : 0)),
    replicas_diverged: sum(({ outOfService }) => (outOfService?.kind === 'diverged' ? 1 : 0)),
    replicas_conflicting: sum(({ outOfService }) => (outOfService?.kind === 'conflicting' ? 1 : 0)),
    // A configuration that is not durable yet counts too, because after a restart the node would still need a majority
    // of the outgoing voters.
    joint_configurations: sum(({ config, isConfigDurable }) =>
      config.votersOutgoing.length > 0 || !isConfigDurable ? 1 : 0,
    ),
    raft_log_bytes: sum(({ counts }) => counts.logBytes),
    idempotency_bytes: keyedOutcomeBytes(replicas),
    global_outcome_bytes: plainOutcomeBytes(replicas),
    outcome_budget_used_ratio: Math.max(
      keyedOutcomeBytes(replicas) / idempotencyBytesMax,
      plainOutcomeBytes(replicas) / globalOutcomeBytesMax,
    ),
    history_bytes: sum(({ state }) => state.header.history.bytes),
    lease_overdue_seconds: maxSeconds(monitors.map(({ leaseOverdueMs }) => leaseOverdueMs)),
    expiry_lag_seconds: maxSeconds(
      replicas.map(({ isLeader, deadlineSweep }) => (isLeader ? -deadlineSweep.dueInMs : 0)),
    ),
    housekeeping_stalled_seconds: maxSeconds(monitors.flatMap(({ stalls }) => stalls.map(({ forMs }) => forMs))),
    applied_entries_total: sum(({ state }) => state.applied),
    conflicts_total: sum(({ state }) => state.header.conflicts.next),
    receipts_settled_total: sum(({ state }) => state.header.receipts.next),
    snapshots_sending: sum(({ counts }) => counts.snapshotsUnderWay),
    region_entries_total: sum(({ state }) => state.regions.applied(state.header.origin)),
    region_log_bytes: sum(({ state }) =>
      [...state.header.origins.values()].reduce((total, { bytes }) => total + bytes, 0),
    ),
    region_gaps_total: sum(({ linkCounters }) => linkCounters.gaps),
    region_digest_mismatches_total: sum(({ linkCounters }) => linkCounters.mismatches),
    region_set_back_total: sum(({ linkCounters }) => linkCounters.logRestarts),
    region_exchanges_total: sum(({ linkCounters }) => linkCounters.exchanges),
    region_exchanged_values_total: sum(({ linkCounters }) => linkCounters.exchangedValues),
    region_frames_malformed_total: sum(({ linkCounters }) => linkCounters.malformed),
    session_reads_waiting: sum(({ causality }) => causality.count),
  };
}
