import type { NodeId, PartitionId } from '@skerry/base';
import type { HybridClock, CausalContext } from '@skerry/crdt';
import type { ConfigState, Raft } from '@skerry/raft';
import type { ClusterTime } from './cluster-time.ts';
import type { Command } from '../state/command.ts';
import type { StateMachine } from '../state/state-machine.ts';
import type { OutOfService } from '../node/out-of-service.ts';
import type { NodeContext } from '../node/node-context.ts';
import type { Slice } from '../state/splits/slice.ts';
import type { RegionState } from './region-state.ts';
import type { WaitingRead } from './reads.ts';

/** The members of `Raft` that only read it. */
export type RaftState = Pick<
  Raft,
  'status' | 'isQuiet' | 'quorumActive' | 'lastPosition' | 'historyMarks' | 'conflictWith' | 'isCurrent' | 'electors'
>;

/**
 * The view of a replica that its components share: its status in the Raft group, and its applied state.
 * `replica.ts` creates the components and keeps this up to date. A component only reads it, and knows other
 * components only if they are passed to it.
 */
export interface ReplicaContext {
  readonly id: PartitionId;
  readonly nodeContext: NodeContext;
  readonly regionState: RegionState;
  readonly clock: HybridClock;
  readonly clusterTime: ClusterTime;
  readonly raft: RaftState;
  /** Returns Raft for a call that may produce output, and schedules the flush that takes this output. */
  driveRaft(): Raft;
  /** Replaced when a snapshot is installed. */
  readonly state: StateMachine;
  /** The hash range that `state` covers. */
  readonly slice: Slice;
  readonly leader: NodeId | null;
  readonly isLeader: boolean;
  /** Null while the replica is in service. */
  readonly outOfService: OutOfService | null;
  readonly currentTerm: number;
  readonly config: ConfigState;
  /** True if commands can be sent to a leader that is likely to commit them. */
  readonly canPropose: boolean;
  /** False if the partition is only a placeholder on this node, or is still joining. */
  readonly hasState: boolean;
  /** The dots of the writes whose outcome the applied state has decided. */
  readonly context: CausalContext;
  /** Runs `read` once this node has applied everything that was committed at the time of the call. */
  linearize(read: WaitingRead): void;
  /** Makes the next batch record that a restart must apply the log as far as it is applied now. */
  persistCommit(): void;
  /** Transfers leadership to `to`, or to the most up-to-date voter. Returns false if there is none, or this node does not lead. */
  transferLeadership(to: NodeId | null): boolean;
  readonly proposals: ProposalQueue;
  readonly linkCounters: LinkCounters;
}

/** Metrics of a partition's replication with other regions since the node started. */
export class LinkCounters {
  /** Batches that did not follow the entries received before. */
  gaps = 0;
  /** Frames and batches that could not be decoded. */
  malformed = 0;
  /** Digests that differed at equal positions. */
  mismatches = 0;
  /** The number of times that this region proposed a new log because its own was set back, as after a restore. */
  logRestarts = 0;
  exchanges = 0;
  exchangedValues = 0;
}

/** The queue through which the leader appends commands to the log. */
export interface ProposalQueue {
  /**
   * Queues an encoded command, or returns false if the queue is full. `write` is the local request behind the command,
   * if any; its `sends` is decremented if the command is dropped. `cost` gives the number of writes in the command, and
   * the bytes that nodes must decode to apply it.
   */
  add(
    command: Uint8Array,
    write: { sends: number } | null,
    cost?: { readonly operations?: number; readonly decodeBytes?: number },
  ): boolean;
  /** Proposes a command that the leader itself originates. */
  proposeOwn(command: Command): void;
  /** Proposes several of the leader's own commands in one entry. Returns false if Raft rejected the entry. */
  proposeTogether(commands: readonly Command[]): boolean;
  /** The time that the next entry will carry. */
  clusterMs(): number;
  /** True if writes are blocked until the region has started a new region log. */
  readonly isLogRestored: boolean;
}
