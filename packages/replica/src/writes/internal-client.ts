import { clientId, randomHex, type ClientId } from '@skerry/base';
import type { CommandId } from '../state/command.ts';
import { hex } from '../store/keys.ts';
import type { PartitionCore } from '../group/core.ts';

export type IdSource = Pick<PartitionCore, 'turn' | 'regionState'>;

/** A new client ID for commands that a node issues itself. Like any client ID, it starts with its creation time. */
export function newInternalClientId({ turn, regionState }: IdSource): ClientId {
  return clientId(hex(Math.floor(regionState.clusterMs()), 12) + randomHex(turn.options.random, 10));
}

/** A client ID is replaced at this age, before the region could expire its session. */
const clientAgeMsMax = 3_600_000;

/** Generates IDs for the internal commands that this node adds to one partition while it serves a client's request. */
export class InternalCommandIds {
  #client: { readonly id: ClientId; readonly bornMs: number; last: number } | null = null;
  readonly #partition: IdSource;

  constructor(partition: IdSource) {
    this.#partition = partition;
  }

  /** No result is kept, so a command that reaches the log after a later one fails with `SEQUENCE_ANSWERED`. */
  next(): CommandId {
    const { turn } = this.#partition;
    if (this.#client === null || turn.now.monoMs - this.#client.bornMs > clientAgeMsMax)
      this.#client = { id: newInternalClientId(this.#partition), bornMs: turn.now.monoMs, last: 0 };
    const sequence = ++this.#client.last;
    return { client: this.#client.id, sequence, answeredBelow: sequence };
  }
}
