import type { NodeId, PartitionId } from '@skerry/base';
import type { HybridClock } from '@skerry/crdt';
import type { ConfigState, Raft } from '@skerry/raft';
import type { ClusterTime } from './cluster-time.ts';
import type { Command } from '../state/command.ts';
import type { StateMachine } from '../state/state-machine.ts';
import type { Turn } from '../turn/turn.ts';
import type { Slice } from '../state/slice.ts';
import type { RegionState } from './region-state.ts';

/**
 * What the parts of a partition share: where it stands in its raft group, and the state that it has applied. `partition.ts` makes the
 * parts and keeps this up to date. A part reads it, and of other parts it knows only what it was given.
 */
export interface PartitionCore {
  readonly id: PartitionId;
  readonly turn: Turn;
  readonly regionState: RegionState;
  readonly clock: HybridClock;
  readonly clusterTime: ClusterTime;
  readonly raft: Raft;
  /** Another one after a snapshot. */
  readonly state: StateMachine;
  /** The keys of that state. */
  readonly slice: Slice;
  readonly leader: NodeId | null;
  readonly isLeader: boolean;
  readonly currentTerm: number;
  readonly config: ConfigState;
  /** Commands can be handed to a leader that is likely to commit them. */
  readonly canPropose: boolean;
  readonly proposals: ProposalQueue;
  readonly linkCounters: LinkCounters;
}

/** What has happened between a partition and other regions since the start, for the metrics. */
export class LinkCounters {
  /** Batches that did not follow the entries received before. */
  gaps = 0;
  /** Frames and batches that could not be decoded. */
  malformed = 0;
  /** Digests that differed at equal positions. */
  mismatches = 0;
  /** Times that another region knew this region's log differently. */
  setBacks = 0;
  exchanges = 0;
  exchangedValues = 0;
}

/** The leader's way into the log. */
export interface ProposalQueue {
  /**
   * An encoded command. False: too much waits already. `write`: the call of this node behind it, whose `sends` are told if it comes back.
   * `operations`, `decodes`: how many writes it brings, and what it makes nodes decode in bytes.
   */
  add(
    command: Uint8Array,
    write: { sends: number } | null,
    cost?: { readonly operations?: number; readonly decodes?: number },
  ): boolean;
  /** A command of the leader itself. */
  proposeOwn(command: Command): void;
  /** Several of them, in one entry. False: raft did not take it. */
  proposeTogether(commands: readonly Command[]): boolean;
  /** Nothing may be written until the region has begun another log. */
  readonly isLogOver: boolean;
}
