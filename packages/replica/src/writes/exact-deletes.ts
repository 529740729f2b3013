import { randomHex, replicaId, type ClientId, type ReplicaId } from '@skerry/base';
import { prepareOperation, stampAfter, valueStamp, type Value } from '@skerry/crdt';
import { commandBytes } from '../state/command.ts';
import { newInternalClientId, type IdSource } from './internal-client.ts';

/**
 * Builds deletes that remove one specific write, but no later write from any region. An ordinary delete gets the
 * current time, so it would also remove a lock that was since acquired in an unreachable region. An exact delete gets
 * the lowest timestamp after the write's. It is encoded as a promotion, because no other command carries its own
 * timestamp.
 * A leader uses one instance per term and proposes its commands in order, so that their dots have no gaps.
 */
export class ExactDeletes {
  readonly #client: ClientId;
  readonly #writer: ReplicaId;
  /** The sequence number of the last command. Decrease it to reuse the numbers of commands that were not proposed. */
  sequence = 0;

  constructor(partition: IdSource) {
    this.#client = newInternalClientId(partition);
    this.#writer = replicaId(Number.parseInt(randomHex(partition.turn.options.random, 6), 16));
  }

  /** The encoded command that deletes `value`, or null if there is nothing to delete. */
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
