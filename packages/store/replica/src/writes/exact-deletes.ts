import { replicaId, type ReplicaId } from '@skerry/base';
import { prepareOperation, stampAfter, valueStamp, type Value } from '@skerry/crdt';
import { isAtLeast } from '../state/cluster-version.ts';
import { commandBytes } from '../state/command.ts';
import { randomWriter } from '../node-records/restored.ts';
import { InternalCommandIds, type IdSource } from './internal-client.ts';

/**
 * Builds deletes that remove one specific write, but no later write from any region. An ordinary delete gets the
 * current time, so it would also remove a lock that was since acquired in an unreachable region. An exact delete gets
 * the lowest timestamp after the write's.
 *
 * From cluster version 0.5, the state machine gives it a dot of the region's log. Before that, it is encoded as a
 * promotion, the only older command with its own timestamp, and needs a writer ID that stays in every state header for
 * good. A leader therefore uses one instance per term, and proposes its commands in order, so that their dots have no gaps.
 */
export class ExactDeletes {
  readonly #replica: IdSource;
  readonly #ids: InternalCommandIds;
  readonly #writer: ReplicaId;
  /** The sequence number of the last dot. Decrease it to reuse the numbers of commands that were not proposed. */
  sequence = 0;

  constructor(replica: IdSource) {
    this.#replica = replica;
    this.#ids = new InternalCommandIds(replica);
    this.#writer = randomWriter(replica.nodeContext.options.random);
  }

  /** The encoded command that deletes `value`, or null if there is nothing to delete. */
  command(key: string, value: Value): Uint8Array | null {
    const sequence = this.sequence + 1;
    const base = valueStamp(value);
    const stamp = stampAfter(base, 0, replicaId(0));
    const op = prepareOperation(value, { type: 'delete' }, { dot: { replica: this.#writer, sequence }, stamp });
    if (op === null) return null;
    this.sequence = sequence;
    const write = { key, op, base };
    if (isAtLeast(this.#replica.state.header.clusterVersion, 5)) return commandBytes({ kind: 'exactDelete', write });
    return commandBytes({ kind: 'promote', id: this.#ids.next(), write });
  }
}
