import type { ConfigState, Message, Raft } from '@skerry/raft';
import type { ReplicaRemoval, LifeBegun } from './group/replica-removal.ts';
import type { ChunkStaged, SnapshotReceiver } from './group/snapshot-receiver.ts';
import type { CausalityWaits } from './offline/causality.ts';
import type { Acknowledgement, PackWritten } from './offline/pending.ts';
import { acknowledge, acknowledgeRetry, type QuorumlessPartition } from './offline/quorumless.ts';

/**
 * Every effect that a partition must delay until its earlier writes are durable. This ordering is the only contract
 * between the node and the event loop that drives it. Effects run when the storage batch of their turn is durable, in
 * the order in which they were requested.
 */
export type AfterDisk =
  | { readonly kind: 'logWritten'; readonly id: Parameters<Raft['persisted']>[0] }
  | { readonly kind: 'raftMessages'; readonly messages: readonly Message[] }
  | { readonly kind: 'configWritten'; readonly config: ConfigState }
  | { readonly kind: 'stateSaved'; readonly applied: number }
  | LifeBegun
  | ChunkStaged
  | PackWritten
  | Acknowledgement;

/** The members of `Partition` that these effects use. */
interface AfterDiskTarget extends QuorumlessPartition {
  readonly removal: ReplicaRemoval;
  readonly receiver: SnapshotReceiver;
  readonly causality: CausalityWaits;
  isConfigDurable: boolean;
  appliedDurable: number;
}

export function runAfterDisk(partition: AfterDiskTarget, effect: AfterDisk): void {
  const { turn } = partition;
  switch (effect.kind) {
    // This node may count itself toward a majority (I2, I4).
    case 'logWritten':
      return partition.driveRaft().persisted(effect.id);
    // Votes and acknowledgements guarantee that the data is on disk (I1, I4).
    case 'raftMessages':
      for (const message of effect.messages) turn.send(message.to, partition.removal.wrapOutgoing(message));
      return;
    // This membership configuration survives a restart.
    case 'configWritten':
      if (partition.config === effect.config) partition.isConfigDurable = true;
      return;
    // The log may be compacted up to this index.
    case 'stateSaved':
      partition.appliedDurable = Math.max(partition.appliedDurable, effect.applied);
      return;
    // The node may request its removal, because a restart can no longer reuse its previous membership generation.
    case 'lifeBegun':
      return partition.removal.onGenerationStored(effect);
    // The sender may send the next chunk. After the last chunk, Raft may install the snapshot.
    case 'chunkStaged':
      return partition.receiver.onChunkStaged(effect);
    // Quorum-less writes may be pushed to other nodes and acknowledged (I5).
    case 'packWritten':
      for (const pendingWrite of effect.writes) pendingWrite.durable = true;
      partition.promotions.onDurable(effect.writes);
      for (const acknowledgement of effect.acknowledgements) runAfterDisk(partition, acknowledgement);
      return;
    case 'writeHeld':
      return acknowledge(partition, effect);
    case 'pushHeld':
      partition.causality.wakeSatisfied();
      return turn.send(effect.from, { kind: 'pushed', partition: partition.id, dots: effect.dots });
    // The sender counts this replica for `w`, or drops its hints.
    case 'commitHeld':
      return turn.send(effect.from, { kind: 'settled', partition: partition.id, dots: effect.dots });
    // Local reads show the pending writes that a read repair brought.
    case 'repairHeld':
      return effect.done();
    // A retried request learns that its write was promoted.
    case 'writeSettled':
      return acknowledgeRetry(partition, effect);
  }
}
