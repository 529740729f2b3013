import type { Message } from '@skerry/raft';
import { admittedKey } from '../../store/keys.ts';
import type { ReplicaContext } from '../replica-context.ts';
import { isJoining } from '../membership.ts';

/** Longer than a heartbeat is delayed, and than a deposed leader keeps leading. */
const claimMsMin = 5_000;
/** Heartbeats that are further apart than this do not count as one claim. */
const gapMsMax = 2_000;

/**
 * Detects a data directory that is older than its replica of a partition: the node has no state, but the leader keeps
 * counting on entries that the node has acknowledged. Raft cannot see that, because `ReplicaRemoval` hides the commit
 * index from it. A single heartbeat proves nothing, because it may be meant for a replica that the node has deleted.
 */
export class ForgottenReplica {
  readonly #replica: ReplicaContext;
  /** The times of the first and the last of the consecutive heartbeats that count on entries. */
  #claim: { readonly firstMs: number; lastMs: number } | null = null;

  constructor(replica: ReplicaContext) {
    this.#replica = replica;
  }

  isShownBy(message: Message): boolean {
    if (message.kind !== 'heartbeat') return false;
    const { nodeContext, config, currentTerm } = this.#replica;
    // Until all groups have admitted this node, a leader may still count on the node that it replaces.
    if (!isJoining(config) || message.commit === 0 || nodeContext.store.get(admittedKey) === undefined) {
      this.#claim = null;
      return false;
    }
    if (message.term < currentTerm) return false;
    const { monoMs } = nodeContext.now;
    if (this.#claim === null || monoMs - this.#claim.lastMs > gapMsMax)
      this.#claim = { firstMs: monoMs, lastMs: monoMs };
    this.#claim.lastMs = monoMs;
    return monoMs - this.#claim.firstMs >= claimMsMin;
  }
}
