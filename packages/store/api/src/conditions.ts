import { globalCallProblem } from './global.ts';
import type { ClientRequest, Operation } from './operations.ts';
import { isReadStep } from './txn-steps.ts';

/* Conditional writes, which have one winner in the whole cluster unless their caller names the scope `'region'` (I38). */

/** Where a condition or a lock has one winner: in the whole cluster, or in one region. */
export type Scope = 'global' | 'region';

export type ConditionalWrite = Extract<Operation, { readonly kind: 'swap' | 'txn' }>;

/** True for a swap, and for a transaction that has both a condition and a write. */
export function isConditionalWrite(operation: ClientRequest['operation']): operation is ConditionalWrite {
  if (operation.kind !== 'txn') return operation.kind === 'swap';
  const { compares, then, otherwise } = operation;
  return compares.length > 0 && !(then.every(isReadStep) && otherwise.every(isReadStep));
}

/** The detail of `SCOPE_REQUIRED` for a write that only a region can decide. `subject` says what makes it so. */
export function scopeRequiredDetail(subject: string, risk = 'find the condition true and write'): string {
  return (
    `only a region can decide ${subject}, so two regions could both ${risk}. If that is acceptable, pass scope: 'region' ` +
    '(?scope=region over HTTP, --scope region in the CLI); otherwise keep the state in one plain value, and swap that'
  );
}

export const leasedConditionDetail: string = scopeRequiredDetail('a condition with a lease', 'claim the key');
export const mergedConditionDetail: string = scopeRequiredDetail('a condition on a merging type');

/** Why a region that has other regions does not decide this write by itself. */
export function whyScopeIsRequired(write: ConditionalWrite): string {
  if (globalCallProblem(write) === null) return 'the cluster has gained a region, so repeat the write as a global call';
  if (write.kind === 'swap') return leasedConditionDetail;
  const steps = [...write.then, ...write.otherwise];
  if (new Set([...write.compares, ...steps].map(({ key }) => key)).size > 1)
    return scopeRequiredDetail('a conditional transaction on several keys');
  if (steps.some((step) => step.kind === 'set' && step.lease !== undefined)) return leasedConditionDetail;
  return scopeRequiredDetail(
    'a conditional transaction that does more than set or delete one plain value without flags',
  );
}

/** Follows the name of a region that lacks a majority because it does not work itself. */
export const lacksQuorum = 'has no quorum of its own nodes';

/** What a global call that timed out has waited for. Suggest the regional scope only if the write certainly has no effect. */
export function missingMajorityText(missing: string, { suggestsRegion }: { readonly suggestsRegion: boolean }): string {
  const isCutOff = !missing.endsWith(lacksQuorum);
  const remedy = "; with scope: 'region', one region decides by itself, but another region can then win too";
  return `a majority of the voting regions, but ${missing}${suggestsRegion && isCutOff ? remedy : ''}`;
}

/** A global lock is acquired by a create, renewed by a swap of its value for itself, and released by a swap that deletes it. */
export type GlobalLockStep = 'acquire' | 'renew' | 'release';

export function lockStepOf(operation: ClientRequest['operation']): GlobalLockStep | null {
  if (operation.kind !== 'swap' || operation.lockTtlMs === undefined) return null;
  return operation.oldValue === null ? 'acquire' : operation.newValue === null ? 'release' : 'renew';
}

/** Matches the keys on which the clients of 0.8 vote for a global lock. */
export const lockVoteKey: RegExp = /^skerry\/(?:lock|election)\/.*@global\/vote\//s;

/** True for a renewal or a release, which no limit may refuse. */
export function continuesLock(operation: ClientRequest['operation']): boolean {
  return (lockStepOf(operation) ?? 'acquire') !== 'acquire';
}
