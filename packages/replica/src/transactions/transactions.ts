import type { PartitionId } from '@skerry/base';
import type { ClientRequest, WriteId, WriteOperation } from '@skerry/api';
import type { PartitionCore } from '../group/core.ts';
import { commandIdOf } from '../state/command-id.ts';
import type { CommandId } from '../state/command.ts';
import { abroadFeature, spanningFeature } from '../state/features.ts';
import { planOf, type SpanningTxn } from '../state/transactions/spanning-txn.ts';
import type { AppliedBatch } from '../state/state-machine.ts';
import type { Refusal } from '../turn/validate.ts';
import type { Asker } from '../writes/waiting-writes.ts';
import { Arriving } from './arriving.ts';
import { Passing, type Whereabouts } from './passing.ts';
import { Resolved, type ReadParticipant } from './resolved.ts';
import { isAbroad, SpanningCalls } from './spanning-calls.ts';

/** One node's part in transactions over several partitions. */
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

  /** Blocks until it is known what became of the write `id`, and shown here. `home`: where its client counts it. */
  resolve(id: CommandId, home: PartitionId, asker: Asker, timeoutMs: number | null): void {
    this.#resolved.resolve(id, home, asker, timeoutMs);
  }

  /** Why the request cannot be served; null: it can, or another node may have begun it. */
  refusalOf({ operation, id }: Pick<ClientRequest, 'operation' | 'id'>): Refusal | null {
    const txn = id === undefined || id.retry ? null : this.#spanning(operation, id);
    return txn === null ? null : this.#refusalOf(txn);
  }

  /** False: it is no transaction over several partitions. */
  submit(
    operation: WriteOperation,
    { id, timeoutMs, asker }: { readonly id: WriteId; readonly timeoutMs: number | null; readonly asker: Asker },
  ): boolean {
    const txn = this.#spanning(operation, id);
    if (txn === null) return false;
    // It may have been begun when it was still possible. If not, it never will be.
    if (this.#refusalOf(txn) !== null) this.resolve(txn.id, txn.home, asker, timeoutMs);
    else if (id.retry && this.#partitions[0]?.turn.slices.isSplit === true) {
      // It may have been decided before a split, with other participants: those of now would never hear of it.
      const shown = this.#resolved.before(asker, txn.home, timeoutMs);
      this.#calls.submit(txn, { retry: true, timeoutMs, asker: shown, tellsAtOnce: true });
    } else this.#calls.submit(txn, { retry: id.retry, timeoutMs, asker, tellsAtOnce: false });
    return true;
  }

  applied(partition: PartitionCore, batch: AppliedBatch): void {
    this.#passing.applied(partition, batch);
  }

  /** Before the partitions do their work of a turn. */
  begin(): void {
    this.#resolved.flush();
    this.#calls.flush();
    this.#arriving.flush();
  }

  /** After it. Answers those that have more to do because of it. */
  passOn(): Iterable<PartitionCore> {
    this.#calls.tellLate();
    return this.#passing.flush();
  }

  /** The transaction if its keys lie in several partitions. */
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

  #refusalOf(txn: SpanningTxn): Refusal | null {
    const isKnown = this.#partitions.some(
      ({ state, turn }) => state.header.features.has(spanningFeature) || turn.regionKnows(spanningFeature),
    );
    if (!isKnown)
      return {
        code: 'CROSS_PARTITION',
        detail: 'cross-partition transactions are unavailable until every node in the region is known to support them',
      };
    // Every node has the first partition.
    if (!isAbroad(txn, this.#partitions) || this.#partitions[0]?.links.agreements.has(abroadFeature) === true)
      return null;
    return {
      code: 'CROSS_PARTITION',
      detail:
        'transactions that write to several partitions are unavailable until every node in every region is known to support them',
    };
  }
}
