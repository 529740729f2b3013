import { clientId, randomHex, type ClientId } from '@skerry/base';
import type { CommandId } from '../state/command.ts';
import { clientCreatedMs } from '../state/retries/retry-table.ts';
import { hex } from '../store/keys.ts';
import type { ReplicaContext } from '../group/replica-context.ts';

type IdSource = Pick<ReplicaContext, 'nodeContext' | 'regionState' | 'state'>;

/** A new client ID for commands that a node issues itself. Like any client ID, it starts with its creation time. */
export function newInternalClientId({ nodeContext, regionState }: IdSource): ClientId {
  return clientId(hex(regionState.time.nowMs(), 12) + randomHex(nodeContext.options.random, 10));
}

/** A client ID is replaced at this age, or after a quarter of the retention of retry records if that is shorter. */
const clientAgeMsMax = 3_600_000;

/**
 * Generates IDs for the commands that this node adds to one partition. It replaces its client ID before the partition
 * could expire the retry record, so it can be kept for any time.
 */
export class InternalCommandIds {
  #client: { readonly id: ClientId; readonly createdMs: number; last: number } | null = null;
  readonly #replica: IdSource;

  constructor(replica: IdSource) {
    this.#replica = replica;
  }

  /** No result is kept, so a command that reaches the log after a later one fails with `SEQUENCE_ANSWERED`. */
  next(): CommandId {
    if (this.#client === null || this.#client.createdMs < this.#oldestUsableMs()) {
      const id = newInternalClientId(this.#replica);
      this.#client = { id, createdMs: clientCreatedMs(id), last: 0 };
    }
    const sequence = ++this.#client.last;
    return { client: this.#client.id, sequence, answeredBelow: sequence };
  }

  /** The horizons count too, because they come from the leader's settings, which may differ from this node's. */
  #oldestUsableMs(): number {
    const { nodeContext, regionState, state } = this.#replica;
    const { sessionIdleMs, sessionIdleQuorumlessMs } = nodeContext.options.timing;
    const ageMsMax = Math.min(clientAgeMsMax, sessionIdleMs / 4, sessionIdleQuorumlessMs / 4);
    const { retryHorizonMs, quorumlessRetryHorizonMs } = state.header;
    return Math.max(regionState.time.nowMs() - ageMsMax, retryHorizonMs, quorumlessRetryHorizonMs);
  }
}
