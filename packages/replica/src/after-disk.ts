import type { ConfigState, Message, Raft } from '@skerry/raft';
import type { Departure, LifeBegun } from './group/departure.ts';
import type { ChunkStaged, SnapshotReceiver } from './group/snapshot-receiver.ts';
import type { CausalityWaits } from './offline/causality.ts';
import type { Acknowledgement, PackWritten } from './offline/pending.ts';
import { acknowledge, acknowledgeRetry, type Holder } from './offline/quorumless.ts';

/**
 * All that a partition does only once its disk has what was written before: the order of effects is the one contract between a replica
 * and its owner. Each is carried out when the batch of its turn is durable, in the order in which they were asked for.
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

/** The parts of a partition that wait for its disk. */
interface Waiting extends Holder {
  readonly departure: Departure;
  readonly receiver: SnapshotReceiver;
  readonly causality: CausalityWaits;
  isConfigDurable: boolean;
  appliedDurable: number;
}

export function carryOut(partition: Waiting, effect: AfterDisk): void {
  const { turn } = partition;
  switch (effect.kind) {
    // This node counts towards a majority (I2, I4).
    case 'logWritten':
      return partition.raft.persisted(effect.id);
    // Votes and acknowledgements, which vouch for the disk (I1, I4).
    case 'raftMessages':
      for (const message of effect.messages) turn.send(message.to, partition.departure.signed(message));
      return;
    // A restart would find these members.
    case 'configWritten':
      if (partition.config === effect.config) partition.isConfigDurable = true;
      return;
    // The log up to there may go.
    case 'stateSaved':
      partition.appliedDurable = Math.max(partition.appliedDurable, effect.applied);
      return;
    // The node may ask to leave: a restart would not speak in its earlier life.
    case 'lifeBegun':
      return partition.departure.begun(effect);
    // The sender may go on, and after the last chunk raft may take the snapshot.
    case 'chunkStaged':
      return partition.receiver.staged(effect);
    // Writes without a quorum may go to others, and be acknowledged (I5).
    case 'packWritten':
      for (const held of effect.writes) held.durable = true;
      partition.promotions.durable(effect.writes);
      for (const acknowledgement of effect.acknowledgements) carryOut(partition, acknowledgement);
      return;
    case 'writeHeld':
      return acknowledge(partition, effect);
    case 'pushHeld':
      partition.causality.applied();
      return turn.send(effect.from, { kind: 'pushed', partition: partition.id, dots: effect.dots });
    // The sender counts this replica for `w`, or drops its hints.
    case 'commitHeld':
      return turn.send(effect.from, { kind: 'settled', partition: partition.id, dots: effect.dots });
    // Local reads show the pending writes that a read repair brought.
    case 'repairHeld':
      return effect.done();
    // A retry hears that its write was promoted.
    case 'writeSettled':
      return acknowledgeRetry(partition, effect);
  }
}
