import { isUnawareOfExpiry, type Dot } from '@skerry/crdt';
import { storedValueAt, type Machine, type ChangeDefinitions } from '../machine.ts';
import { commandId, type CommandId } from '../retries/command-id.ts';
import { mayDropRepeated, type FirstAttempt } from '../retries/idempotency.ts';
import { promotionLayout, type Promotion } from './promotion.ts';
import { deleteIfHidden } from '../expiry/expired-values.ts';

/** A promotion: commits a quorum-less write, which one node has accepted and stored as pending. */
export interface PromoteCommand {
  readonly kind: 'promote';
  readonly id: CommandId;
  readonly write: Promotion;
}

export const promoteCommands: ChangeDefinitions<PromoteCommand> = {
  promote: {
    code: 8,
    fields: { id: commandId, write: promotionLayout },
    read: (r) => ({ kind: 'promote', id: commandId.read(r), write: promotionLayout.read(r) }),
    apply: promote,
  },
};

/** Applies a pending write at most once per dot (write ID). The merge rule of the key's type decides the outcome. */
function promote(machine: Machine, { id, write }: PromoteCommand): void {
  const { header, outcome, retries, receipts, values } = machine;
  const { key, op } = write;
  const { dot } = op;
  // During a legacy re-seeding, writes stay pending.
  if (header.context.has(dot) || header.reseeding !== null) return;
  outcome.settled.push({ dot, key });
  // The write was accepted before a split. Both halves record its dot, so that neither has a gap in its causal context.
  if (!machine.owns(key)) return values.settle(dot);
  const retryRecord = machine.retryRecordOf(id, header.quorumlessRetryHorizonMs);
  if (retryRecord === null) return reject(machine, write, 'SESSION_EXPIRED');
  retries.setQuorumless(id.client, retryRecord);
  const priorOutcome = retries.outcomeOf(id);
  if (priorOutcome !== null) {
    // A fence has already reported the write as not applied, so it must not take effect. It was also acknowledged, so
    // it goes to the conflict ledger.
    if (priorOutcome === 'done') return reject(machine, write, 'FENCED');
    // Two nodes accepted the same write because the client retried. The other duplicate was promoted first, and this
    // one gets the same receipt.
    const first = receipts.findByWriteId(id);
    settleDuplicate(machine, write, first?.dot ?? null);
    receipts.add(
      { dot, receipt: first?.receipt ?? { state: priorOutcome, stamp: null, reason: null }, write: null },
      key,
    );
    return;
  }
  const { idempotency } = id;
  const earlier = idempotency === undefined ? null : machine.idempotency.find(idempotency);
  if (earlier !== null && mayDropRepeated(op))
    return earlier.fingerprint === idempotency?.fingerprint
      ? settleIdempotentRetry(machine, write, earlier)
      : reject(machine, write, 'IDEMPOTENCY_KEY_REUSED');
  const renamed = machine.duplicates.resolveAliases(op);
  // The accepting node did not know the expired value, so its update could not remove it.
  if (header.expiry !== undefined && isUnawareOfExpiry(op, storedValueAt(machine, key))) deleteIfHidden(machine, key);
  const receipt = values.promote(renamed === op ? write : { ...write, op: renamed });
  receipts.add({ dot, receipt, write: id }, key);
  retries.recordPromotion(id.client, retryRecord, {
    sequence: id.sequence,
    superseded: receipt.state === 'superseded',
  });
  const result = { kind: 'promoted', stamp: receipt.stamp, dot } as const;
  if (idempotency !== undefined && earlier === null) machine.idempotency.add(idempotency, result, dot);
  outcome.results.push({ id, result });
}

/**
 * Settles a duplicate of a write that has already taken effect under the dot `first`, which is null if it is not known.
 */
function settleDuplicate({ duplicates: copies, values }: Machine, write: Promotion, first: Dot | null): void {
  if (first !== null) copies.add(write.op, first, values.read(write.key)?.value ?? null);
  if (first === null || !values.replaceOriginal(write, first)) values.settle(write.op.dot);
}

/** An earlier attempt with the same idempotency key has taken effect, so this one reports its outcome. */
function settleIdempotentRetry(machine: Machine, write: Promotion, { dot, result }: FirstAttempt): void {
  const { receipts } = machine;
  const { type } = write.op.body;
  settleDuplicate(machine, write, dot);
  const receipt = (result.kind === 'promoted' ? receipts.find(result.dot) : null) ?? {
    state: type === 'register' || type === 'delete' ? 'promoted' : 'merged',
    stamp: 'stamp' in result ? result.stamp : null,
    reason: null,
  };
  receipts.add({ dot: write.op.dot, receipt, write: null }, write.key);
}

function reject({ values, receipts }: Machine, write: Promotion, reason: string): void {
  values.reject(write);
  receipts.add({ dot: write.op.dot, receipt: { state: 'rejected', stamp: null, reason }, write: null }, write.key);
}
