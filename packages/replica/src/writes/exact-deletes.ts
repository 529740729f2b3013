import { randomHex, replicaId, type ClientId, type ReplicaId } from '@skerry/base';
import { prepareOperation, stampAfter, valueStamp, type Value } from '@skerry/crdt';
import { commandBytes } from '../state/command.ts';
import { ownClient, type IdSource } from './own-client.ts';

/**
 * Makes deletes that remove one write and nothing later, in any region. An ordinary delete gets the current time, and so also removes a
 * lock that was taken since in a region that is out of reach. These get the lowest timestamp after the write's. They are promotions,
 * because no other command brings its own timestamp.
 *
 * One leader uses one instance for one term, and proposes its commands in order, so that their dots have no gaps.
 */
export class ExactDeletes {
  readonly #client: ClientId;
  readonly #writer: ReplicaId;
  /** Of the last command. To reuse the numbers of commands that were not proposed, set it back. */
  sequence = 0;

  constructor(partition: IdSource) {
    this.#client = ownClient(partition);
    this.#writer = replicaId(Number.parseInt(randomHex(partition.turn.options.random, 6), 16));
  }

  /** Null if there is nothing to delete. */
  command(key: string, value: Value): Uint8Array | null {
    const sequence = this.sequence + 1;
    const base = valueStamp(value);
    const stamp = stampAfter(base, 0, replicaId(0));
    const op = prepareOperation(value, { type: 'delete' }, { dot: { replica: this.#writer, sequence }, stamp });
    if (op === null) return null;
    this.sequence = sequence;
    const id = { client: this.#client, sequence, answeredBelow: sequence };
    return commandBytes({ kind: 'promote', id, write: { key, op, base } });
  }
}
