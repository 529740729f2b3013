import type { PartitionId } from '@skerry/base';
import type { ClientRequest, WriteId, WriteOperation } from '@skerry/api';
import type { ReplicaContext } from '../group/replica-context.ts';
import { commandIdOf } from '../state/retries/command-id.ts';
import type { CommandId } from '../state/command.ts';
import { planOf, type CrossPartitionTxn } from '../state/transactions/cross-partition-txn.ts';
import type { AppliedBatch } from '../state/state-machine.ts';
import { needsSpace } from '../writes/needs-space.ts';
import type { WriteWaiter } from '../writes/waiting-writes.ts';
import { RemoteTransactions } from './remote-transactions.ts';
import { TransactionRelay, type PartitionLocator } from './transaction-relay.ts';
import { TicketResolver, type ReadParticipant } from './ticket-resolver.ts';
import { CrossPartitionCalls } from './cross-partition-calls.ts';

/**
 * The entry point for a node's work on cross-partition transactions: client calls, tickets, two-phase commit messages,
 * and transactions from other regions.
 */
export class Transactions {
  readonly #replicas: readonly ReadParticipant[];
  readonly #relay: TransactionRelay;
  readonly #calls: CrossPartitionCalls;
  readonly #resolver: TicketResolver;
  readonly #remote: RemoteTransactions;

  constructor(replicas: readonly ReadParticipant[], places: PartitionLocator) {
    this.#replicas = replicas;
    this.#relay = new TransactionRelay(replicas, places);
    this.#calls = new CrossPartitionCalls(replicas, this.#relay, places);
    this.#resolver = new TicketResolver(replicas, places);
    this.#remote = new RemoteTransactions(replicas, this.#relay, places);
  }

  /**
   * Reports the outcome of the write `id` once it is known and visible through this node. `home` is the partition under
   * which the client numbered the write.
   */
  resolve(id: CommandId, home: PartitionId, waiter: WriteWaiter, timeoutMs: number | null): void {
    this.#resolver.resolve(id, home, waiter, timeoutMs);
  }

  /** Returns false, and does nothing, if the operation is not a cross-partition transaction. */
  submit(
    operation: WriteOperation,
    {
      id,
      timeoutMs,
      waiter,
    }: { readonly id: WriteId; readonly timeoutMs: number | null; readonly waiter: WriteWaiter },
  ): boolean {
    const txn = this.#toCrossPartition(operation, id);
    if (txn === null) return false;
    const submission = { retry: id.retry, timeoutMs, needsSpace: needsSpace(operation) };
    if (id.retry && this.#replicas[0]?.nodeContext.slices.isSplit === true) {
      // The first attempt may have been decided before a split, with different participants. The current ones would
      // never learn of it.
      const visibleWaiter = this.#resolver.afterVisible(waiter, txn.home, timeoutMs);
      this.#calls.submit(txn, { ...submission, waiter: visibleWaiter, skipsVisibilityWait: true });
    } else this.#calls.submit(txn, { ...submission, waiter, skipsVisibilityWait: false });
    return true;
  }

  onApplied(replica: ReplicaContext, batch: AppliedBatch): void {
    this.#relay.onApplied(replica, batch);
    this.#remote.onApplied(replica);
  }

  /** Called in each turn before the partitions do their work. */
  beginTurn(): void {
    this.#resolver.flush();
    this.#calls.flush();
    this.#remote.flush();
  }

  /**
   * Called in each turn after the partitions have done their work. Returns the partitions that have new commands to
   * propose.
   */
  finishTurn(): Iterable<ReplicaContext> {
    this.#calls.reportVisible();
    return this.#relay.flush();
  }

  /** Builds the cross-partition transaction, or returns null if the operation does not span several partitions. */
  #toCrossPartition(operation: ClientRequest['operation'], id: WriteId): CrossPartitionTxn | null {
    if (operation.kind !== 'txn') return null;
    const { compares, then, otherwise } = operation;
    const { slices, options } = (this.#replicas[0] as ReadParticipant).nodeContext;
    const places = [...compares, ...then, ...otherwise].map(({ key }) => slices.partitionOf(key));
    const home = places[0] as PartitionId;
    if (places.every((place) => place === home)) return null;
    const { txnReadBytesMax: readBytesMax } = options.limits;
    const plan = planOf(places, slices.roots);
    return { id: commandIdOf(id), home, plan, compares, then, otherwise, places, readBytesMax };
  }
}
