import type { Idempotency } from '@skerry/api';
import { DecodeError } from '@skerry/base';
import {
  DotAliases,
  equalDots,
  counterGenerationOf,
  type CausalContext,
  type Dot,
  type DotAlias,
  type Operation,
  type Value,
} from '@skerry/crdt';
import type { StateKeys } from '../../store/keys.ts';
import type { Promotion } from './promotion.ts';
import type { StagedStore } from '../../store/staged-store.ts';
import type { WriteRequest } from '@skerry/crdt';
import { record, count, optional, encoded, decoded, dot as dotField } from '../encoding/record.ts';
import type { Receipts, ClientWriteId } from './receipts.ts';
import { mayDropRepeated, type FirstAttempt, type IdempotencyRecords } from '../retries/idempotency.ts';
import type { RetryTable } from '../retries/retry-table.ts';

interface Pending extends ClientWriteId {
  readonly write: Promotion;
  readonly idempotency?: Idempotency | undefined;
}

/** The deduplication key of a pending write. Among the writes with the same key, only one takes effect. */
export function deduplicationKey(pending: Pending): string {
  return deduplicatedBy(pending)?.name ?? `${pending.client}:${pending.sequence}`;
}

function deduplicatedBy({ idempotency, write }: Pending): Idempotency | null {
  return idempotency !== undefined && mayDropRepeated(write.op) ? idempotency : null;
}

const aliasLayout = record<DotAlias>({
  from: dotField,
  to: dotField,
  amount: { write: (w, amount) => w.text(amount.toString()), read: (r) => parseAmount(r.text()) },
  generations: record<DotAlias['generations']>({ from: count, to: optional(count) }),
});

/**
 * Tracks duplicates of quorum-less writes. If a client retries a write at a second node, each node assigns its own dot
 * (unique write ID), and only the first to be promoted (committed through Raft) takes effect. Later writes at the
 * second node refer to the other dot, so this class maps it to the promoted one. Otherwise an acknowledged removal
 * would leave its element in the set (I7, I11).
 */
export class DuplicateWrites {
  readonly #keys: StateKeys;
  readonly #store: StagedStore;
  readonly #retries: RetryTable;
  readonly #receipts: Receipts;
  readonly #idempotency: IdempotencyRecords;
  readonly #aliases: DotAliases = new DotAliases();

  constructor(
    keys: StateKeys,
    store: StagedStore,
    {
      retries,
      receipts,
      idempotency,
    }: { readonly retries: RetryTable; readonly receipts: Receipts; readonly idempotency: IdempotencyRecords },
  ) {
    this.#keys = keys;
    this.#store = store;
    this.#retries = retries;
    this.#receipts = receipts;
    this.#idempotency = idempotency;
    for (const { value } of store.scan(keys.range('a'))) this.#aliases.add(decoded(aliasLayout, value));
  }

  /**
   * Records that `duplicate` duplicates the write that was promoted under the dot `first`. `committed` is the key's
   * committed value.
   */
  add(duplicate: Operation, first: Dot, committed: Value | null): void {
    const alias = aliasOf(duplicate, first, counterGenerationOf(committed, first));
    this.#aliases.add(alias);
    this.#store.defer(this.#keys.alias(duplicate.dot.replica, duplicate.dot.sequence), encoded(aliasLayout, alias));
  }

  /** Drops the alias of a dot whose receipt is being dropped. */
  forget(dot: Dot): void {
    if (!this.#aliases.has(dot)) return;
    this.#aliases.delete(dot);
    this.#store.deferDelete(this.#keys.alias(dot.replica, dot.sequence));
  }

  resolveAliases(op: Operation): Operation {
    return this.#aliases.rename(op);
  }

  resolveContext<R extends WriteRequest>(request: R): R {
    if (this.#aliases.isEmpty || !('context' in request) || request.context === null) return request;
    const context: CausalContext = this.#aliases.renameContext(request.context);
    return { ...request, context };
  }

  /** True if a pending write can be used unchanged: no duplicate of it has been settled, and no dot has an alias. */
  needsNoRewrite(pending: Pending): boolean {
    return this.#aliases.isEmpty && this.#retries.outcomeOf(pending) === null && this.#firstAttempt(pending) === null;
  }

  #firstAttempt(pending: Pending): FirstAttempt | null {
    const idempotency = deduplicatedBy(pending);
    return idempotency === null ? null : this.#idempotency.find(idempotency);
  }

  /**
   * The operations to apply on top of `committed` for the pending writes of one key, in order and without duplicates.
   */
  distinctOperations(pendingWrites: readonly Pending[], committed: Value | null): readonly Operation[] {
    if (pendingWrites.length === 0) return [];
    const firstByKey: Map<string, Operation> = new Map();
    const aliases = new DotAliases();
    const ops: Operation[] = [];
    for (const pending of pendingWrites) {
      const { write } = pending;
      const name = deduplicationKey(pending);
      const attempt = this.#firstAttempt(pending);
      const isDone = attempt !== null || this.#retries.outcomeOf(pending) !== null;
      const original = firstByKey.get(name);
      const first =
        original?.dot ?? attempt?.dot ?? (isDone ? (this.#receipts.findByWriteId(pending)?.dot ?? null) : null);
      if (first !== null && !equalDots(first, write.op.dot))
        aliases.add(
          original
            ? aliasOfAttempt(write.op, original)
            : aliasOf(write.op, first, counterGenerationOf(committed, first)),
        );
      // This also skips writes that were fenced.
      if (first !== null || isDone) continue;
      firstByKey.set(name, write.op);
      ops.push(write.op);
    }
    return ops.map((op) => aliases.rename(this.resolveAliases(op)));
  }
}

/** Maps a duplicate to an earlier attempt that is pending too. */
export function aliasOfAttempt(duplicate: Operation, first: Operation): DotAlias {
  return aliasOf(duplicate, first.dot, incrementOf(first).generation);
}

function aliasOf(duplicate: Operation, first: Dot, generation: number | null): DotAlias {
  const { amount, generation: from } = incrementOf(duplicate);
  return { from: duplicate.dot, to: first, amount, generations: { from, to: generation } };
}

function incrementOf({ body }: Operation): { readonly amount: bigint; readonly generation: number } {
  return body.type === 'counter' && body.action === 'add' ? body : { amount: 0n, generation: 0 };
}

function parseAmount(text: string): bigint {
  if (!/^-?\d+$/.test(text)) throw new DecodeError('not an amount');
  return BigInt(text);
}
