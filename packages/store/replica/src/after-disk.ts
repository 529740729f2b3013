import type { ConfigState, Message, Raft } from '@skerry/raft';
import type { ReplicaRemoval, LifeBegun } from './group/replica-removal.ts';
import type { ChunkStaged, SnapshotReceiver } from './group/snapshots/snapshot-receiver.ts';
import type { CausalityWaits } from './offline/causality.ts';
import type { Acknowledgement, PackWritten } from './offline/pending.ts';
import { acknowledge, acknowledgeRetry, type QuorumlessReplica } from './offline/quorumless.ts';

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

/** The members of `Replica` that these effects use. */
interface AfterDiskTarget extends QuorumlessReplica {
  readonly removal: ReplicaRemoval;
  readonly receiver: SnapshotReceiver;
  readonly causality: CausalityWaits;
  isConfigDurable: boolean;
  appliedDurable: number;
}

export function runAfterDisk(replica: AfterDiskTarget, effect: AfterDisk): void {
  const { nodeContext } = replica;
  switch (effect.kind) {
    // This node may count itself toward a majority (I2, I4).
    case 'logWritten':
      return replica.driveRaft().persisted(effect.id);
    // Votes and acknowledgements guarantee that the data is on disk (I1, I4).
    case 'raftMessages':
      for (const message of effect.messages) nodeContext.send(message.to, replica.removal.wrapOutgoing(message));
      return;
    // This membership configuration survives a restart.
    case 'configWritten':
      if (replica.config === effect.config) replica.isConfigDurable = true;
      return;
    // The log may be compacted up to this index.
    case 'stateSaved':
      replica.appliedDurable = Math.max(replica.appliedDurable, effect.applied);
      return;
    // The node may request its removal, because a restart can no longer reuse its previous membership generation.
    case 'lifeBegun':
      return replica.removal.onGenerationStored(effect);
    // The sender may send the next chunk. After the last chunk, Raft may install the snapshot.
    case 'chunkStaged':
      return replica.receiver.onChunkStaged(effect);
    // Quorum-less writes may be pushed to other nodes and acknowledged (I5).
    case 'packWritten':
      for (const pendingWrite of effect.writes) pendingWrite.durable = true;
      replica.promotions.onDurable(effect.writes);
      for (const acknowledgement of effect.acknowledgements) runAfterDisk(replica, acknowledgement);
      return;
    case 'writeHeld':
      return acknowledge(replica, effect);
    case 'pushHeld':
      replica.causality.wakeSatisfied();
      return nodeContext.send(effect.from, { kind: 'pushed', partition: replica.id, dots: effect.dots });
    // The sender counts this replica for `w`, or drops its hints.
    case 'commitHeld':
      return nodeContext.send(effect.from, { kind: 'settled', partition: replica.id, dots: effect.dots });
    // Local reads show the pending writes that a read repair brought.
    case 'repairHeld':
      return effect.done();
    // A retried request learns that its write was promoted.
    case 'writeSettled':
      return acknowledgeRetry(replica, effect);
  }
}
