import type { PartitionId } from '@skerry/base';
import type { ClientRequest, WriteId, WriteOperation } from '@skerry/api';
import type { PartitionCore } from '../group/core.ts';
import { commandIdOf } from '../state/command-id.ts';
import type { CommandId } from '../state/command.ts';
import { planOf, type SpanningTxn } from '../state/transactions/spanning-txn.ts';
import type { AppliedBatch } from '../state/state-machine.ts';
import type { Asker } from '../writes/waiting-writes.ts';
import { Arriving } from './arriving.ts';
import { Passing, type Whereabouts } from './passing.ts';
import { Resolved, type ReadParticipant } from './resolved.ts';
import { SpanningCalls } from './spanning-calls.ts';

/**
 * The entry point for a node's work on cross-partition transactions: client calls, tickets, two-phase commit messages,
 * and transactions from other regions.
 */
export class Transactions {
  readonly #partitions: readonly ReadParticipant[];
  readonly #passing: Passing;
  readonly #calls: SpanningCalls;
  readonly #resolved: Resolved;
  readonly #arriving: Arriving;

  constructor(partitions: readonly ReadParticipant[], places: Whereabouts) {
    this.#partitions = partitions;
    this.#passing = new Passing(partitions, places);
    this.#calls = new SpanningCalls(partitions, this.#passing, places);
    this.#resolved = new Resolved(partitions, places);
    this.#arriving = new Arriving(partitions, this.#passing, places);
  }

  /**
   * Reports the outcome of the write `id` once it is known and visible through this node. `home` is the partition under
   * which the client numbered the write.
   */
  resolve(id: CommandId, home: PartitionId, asker: Asker, timeoutMs: number | null): void {
    this.#resolved.resolve(id, home, asker, timeoutMs);
  }

  /** Returns false, and does nothing, if the operation is not a cross-partition transaction. */
  submit(
    operation: WriteOperation,
    { id, timeoutMs, asker }: { readonly id: WriteId; readonly timeoutMs: number | null; readonly asker: Asker },
  ): boolean {
    const txn = this.#spanning(operation, id);
    if (txn === null) return false;
    if (id.retry && this.#partitions[0]?.turn.slices.isSplit === true) {
      // The first attempt may have been decided before a split, with different participants. The current ones would
      // never learn of it.
      const shown = this.#resolved.before(asker, txn.home, timeoutMs);
      this.#calls.submit(txn, { retry: true, timeoutMs, asker: shown, tellsAtOnce: true });
    } else this.#calls.submit(txn, { retry: id.retry, timeoutMs, asker, tellsAtOnce: false });
    return true;
  }

  applied(partition: PartitionCore, batch: AppliedBatch): void {
    this.#passing.applied(partition, batch);
  }

  /** Called in each turn before the partitions do their work. */
  begin(): void {
    this.#resolved.flush();
    this.#calls.flush();
    this.#arriving.flush();
  }

  /**
   * Called in each turn after the partitions have done their work. Returns the partitions that have new commands to
   * propose.
   */
  passOn(): Iterable<PartitionCore> {
    this.#calls.tellLate();
    return this.#passing.flush();
  }

  /** Builds the cross-partition transaction, or returns null if the operation does not span several partitions. */
  #spanning(operation: ClientRequest['operation'], id: WriteId): SpanningTxn | null {
    if (operation.kind !== 'txn') return null;
    const { compares, then, otherwise } = operation;
    const { slices, options } = (this.#partitions[0] as ReadParticipant).turn;
    const places = [...compares, ...then, ...otherwise].map(({ key }) => slices.partitionOf(key));
    const home = places[0] as PartitionId;
    if (places.every((place) => place === home)) return null;
    const { txnReadBytesMax: readBytesMax } = options.limits;
    const plan = planOf(places, slices.roots);
    return { id: commandIdOf(id), home, plan, compares, then, otherwise, places, readBytesMax };
  }
}
