import type { ClientRequest, WriteOperation } from '@skerry/api';
import { isExpired } from '@skerry/crdt';
import { expiryTimeMs, missingMajority } from '../global/majority.ts';
import type { Refusal } from '../node/refusals.ts';
import type { VoterView } from '../regions/voters/voter-view.ts';
import type { Replica } from '../replica.ts';
import { blockedDetail } from '../state/global/dependent-commands.ts';
import { dependenciesOfTxn } from '../state/global/txn-dependencies.ts';
import { withRemainingTime } from './forwarding/scope.ts';
import type { OpenRequest } from './open-request.ts';

/* The calls that depend on a key with an open global write, and that no partition's log can hold back for it (I3). */

const checkEveryMs = 50;

/** A consistent read that finds its value expired would wait in vain without a majority. */
export function refusalOfExpiredRead(replica: Replica, view: VoterView, key: string): Refusal | null {
  const { state } = replica;
  if (!state.values.global.open.has(key) || !isExpired(state.read(key)?.value ?? null, expiryTimeMs(replica)))
    return null;
  const missing = missingMajority(replica, view);
  return missing === null ? null : { code: 'NO_MAJORITY', detail: blockedDetail(key, missing) };
}

interface TxnWait {
  readonly replicaOf: (key: string) => Replica;
  readonly view: VoterView;
  readonly serve: (request: ClientRequest) => void;
}

/**
 * Holds back the first attempt of a transaction across partitions, which would otherwise lock its other keys against blind writes while it
 * waits. Returns false if the transaction can begin.
 */
export function holdsBackTxn(
  open: OpenRequest,
  request: ClientRequest & { readonly operation: Extract<WriteOperation, { kind: 'txn' }> },
  { replicaOf, view, serve }: TxnWait,
): boolean {
  const { operation: txn, timeoutMs } = request;
  if (request.id?.retry !== false) return false;
  const key = dependenciesOfTxn(txn).find((one) => replicaOf(one.key).state.values.global.open.has(one.key))?.key;
  if (key === undefined) return false;
  const replica = replicaOf(key);
  if ([...txn.compares, ...txn.then, ...txn.otherwise].every((one) => replicaOf(one.key) === replica)) return false;
  const missing = missingMajority(replica, view);
  const { nodeContext } = replica;
  const sinceMs = nodeContext.now.monoMs;
  const again = (): void => {
    if (open.open) serve(withRemainingTime(request, nodeContext.now.monoMs - sinceMs));
  };
  if (missing !== null) open.tell({ kind: 'noMajority', detail: blockedDetail(key, missing) });
  else if (timeoutMs === 0) open.tell({ kind: 'timedOut' });
  else nodeContext.at(sinceMs + Math.min(checkEveryMs, timeoutMs ?? checkEveryMs), again);
  return true;
}
