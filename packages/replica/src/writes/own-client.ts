import { clientId, randomHex, type ClientId } from '@skerry/base';
import type { CommandId } from '../state/command.ts';
import { hex } from '../store/keys.ts';
import type { PartitionCore } from '../group/core.ts';

export type IdSource = Pick<PartitionCore, 'turn' | 'regionState'>;

/** A client id for what a leader writes by itself, born now like any other. */
export function ownClient({ turn, regionState }: IdSource): ClientId {
  return clientId(hex(Math.floor(regionState.clusterMs()), 12) + randomHex(turn.options.random, 10));
}

/** A client id that is this old is not used any more, so that the region has not forgotten it. */
const ageMsMax = 3_600_000;

/** Names the commands that this node adds to one partition for a client's request. */
export class OwnIds {
  #client: { readonly id: ClientId; readonly bornMs: number; last: number } | null = null;
  readonly #partition: IdSource;

  constructor(partition: IdSource) {
    this.#partition = partition;
  }

  /** No result is kept, so a command that reaches the log after a later one ends with `SEQUENCE_ANSWERED`. */
  next(): CommandId {
    const { turn } = this.#partition;
    if (this.#client === null || turn.now.monoMs - this.#client.bornMs > ageMsMax)
      this.#client = { id: ownClient(this.#partition), bornMs: turn.now.monoMs, last: 0 };
    const sequence = ++this.#client.last;
    return { client: this.#client.id, sequence, answeredBelow: sequence };
  }
}
