import { equalBytes, groupBy } from '@skerry/base';
import {
  readArchivedChanges,
  readCurrentRollout,
  rolloutKeys,
  timeOfVersion,
  type CandidateChange,
  type Protection,
} from '@skerry/delivery-records';
import { isReadStep, type Compare, type TxnOperation } from '@skerry/protocol';
import type { ClientRequest } from '@skerry/replica';
import { bytesOfChange } from '../schemas/candidate-values.ts';
import type { RecordReader, Stored } from './record-reader.ts';
import { secondsText, type Objection } from './refusals.ts';

/*
 * The only form in which a protected key changes. The node reads the rollout's start before it passes the transaction on, so it also
 * replaces the condition that the start exists by one on the version that it has read.
 */

type Operation = ClientRequest['operation'];
type Txn = Extract<Operation, { kind: 'txn' }>;

export interface Promotion {
  readonly operation: Operation;
  readonly prefix: string;
  readonly id: string;
  readonly start: Stored | null;
  /** The protected keys that any branch writes. */
  readonly protectedKeys: readonly string[];
  /** The protection with the longest minimum among those that cover these keys, or those of the candidate. */
  readonly rule: Protection;
}

/** Reads only `changes`, because each release requires other fields of a start. */
export function changesOfStart(value: Uint8Array | null | undefined): readonly CandidateChange[] {
  return readArchivedChanges(value ?? null)?.changes ?? [];
}

/** Returns the objection, or the conditions with which the transaction may run. */
export async function checkPromotion(
  promotion: Promotion,
  reader: RecordReader,
  nowMs: () => number,
): Promise<Objection | readonly Compare[]> {
  const { operation: txn, prefix, id, start, rule } = promotion;
  if (txn.kind !== 'txn') return malformed('it is not a transaction');
  const keys = rolloutKeys(prefix);
  const problem = conditionsProblem(txn, promotion);
  if (problem !== null) return malformed(problem);
  const withStart = (relation: '=' | '<', version: string | null): Compare[] =>
    txn.compares.map((one) =>
      requiresKey(one, keys.start(id)) ? { kind: 'version', key: one.key, relation, version } : one,
    );
  // A controller that has lost a race expects a failed condition. No version is below null.
  const failing = withStart('<', null);
  if (start === null) return failing;
  const compared = comparedChanges(txn, promotion);
  if (typeof compared === 'string') return malformed(compared);
  const [failure, stored] = await Promise.all([
    reader.firstUnder(keys.failure(id, '')),
    Promise.all(compared.map(({ change }) => reader.get(change.key))),
  ]);
  if (failure !== null) {
    const instance = JSON.stringify(failure.slice(keys.failure(id, '').length));
    return { reason: 'failed', why: `and the rollout has failed on the instance ${instance}; abort it` };
  }
  const remainingMs = timeOfVersion(start.version) + rule.minRolloutMs - nowMs();
  // The start's version can be ahead of this node's clock.
  if (rule.minRolloutMs > 0 && remainingMs > 0) {
    const why = `so a rollout must last ${secondsText(rule.minRolloutMs)}; promote it in ${secondsText(remainingMs)}`;
    return { reason: 'too-early', why, remainingMs };
  }
  if (compared.some(({ version }, at) => stored[at]?.version !== version)) return failing;
  const other = compared.find(({ change }, at) => stored[at]?.value == null || !hasValue(change, stored[at].value));
  return other === undefined ? withStart('=', start.version) : malformed(otherValue(other.change));
}

/** Returns why the transaction could write while the rollout is not open, or null. */
function conditionsProblem({ compares, otherwise }: Txn, { prefix, id, protectedKeys }: Promotion): string | null {
  const keys = rolloutKeys(prefix);
  const isCurrent = (one: Compare): boolean =>
    one.kind === 'value' && one.key === keys.current && readCurrentRollout(one.equals)?.id === id;
  const isOpen =
    compares.some(isCurrent) &&
    compares.some((one) => requiresKey(one, keys.start(id))) &&
    [keys.abort(id), keys.promotion(id)].every((key) => compares.some((one) => excludesKey(one, key)));
  if (!isOpen) return 'it is not conditional on the rollout being open';
  const guarded = new Set([...protectedKeys, keys.promotion(id)]);
  return otherwise.some((step) => !isReadStep(step) && guarded.has(step.key))
    ? 'it also writes if the rollout is not open'
    : null;
}

/**
 * Matches the transaction with the candidate. Returns the mismatch, or the changes that the transaction only compares with a version.
 * The stored value of each such key must still be checked.
 */
function comparedChanges(
  { compares, then }: Txn,
  { prefix, start, protectedKeys }: Promotion,
): string | { readonly change: CandidateChange; readonly version: string }[] {
  const changes = changesOfStart(start?.value);
  const candidateKeys = new Set(changes.map(({ key }) => key));
  const foreign = protectedKeys.find((key) => !candidateKeys.has(key));
  if (foreign !== undefined) return `the candidate does not change ${quoted(foreign)}`;
  const [writesByKey, comparesByKey] = [byKey(then.filter((step) => !isReadStep(step))), byKey(compares)];
  const compared = [];
  for (const change of changes) {
    const { key } = change;
    if (!key.startsWith(prefix)) return `the candidate changes ${quoted(key)}, which is outside of its prefix`;
    const [writes, conditions = []] = [writesByKey.get(key), comparesByKey.get(key)];
    if (writes?.every((step) => writesChange(step, change)) === false) return otherValue(change);
    if (writes !== undefined) continue;
    if (
      conditions.some((one) =>
        change.value === null ? excludesKey(one, key) : one.kind === 'value' && hasValue(change, one.equals),
      )
    )
      continue;
    const [version] = conditions.flatMap((one) =>
      one.kind === 'version' && one.relation === '=' ? (one.version ?? []) : [],
    );
    if (version === undefined || change.value === null)
      return `it neither writes ${quoted(key)} nor compares it with the candidate`;
    compared.push({ change, version });
  }
  return compared;
}

function byKey<T extends { readonly key: string }>(items: readonly T[]): ReadonlyMap<string, readonly T[]> {
  return groupBy(items, ({ key }) => key);
}

function writesChange(step: TxnOperation, change: CandidateChange & { readonly flags?: unknown }): boolean {
  if (step.kind !== 'set') return step.kind === 'delete' && change.value === null;
  // The end of a lease, or a deadline, would remove the key without a rollout.
  if (step.lease !== undefined || step.expiry !== undefined) return false;
  return (step.flags ?? '0') === (change.flags ?? '0') && hasValue(change, step.value);
}

function hasValue(change: CandidateChange, value: Uint8Array | null): boolean {
  const wanted = bytesOfChange(change);
  return wanted !== null && value !== null && equalBytes(wanted, value);
}

function requiresKey(compare: Compare, key: string): boolean {
  return compare.key === key && compare.kind === 'version' && compare.relation === '>' && compare.version === null;
}

function excludesKey(compare: Compare, key: string): boolean {
  return compare.key === key && compare.kind === 'version' && compare.relation === '=' && compare.version === null;
}

function otherValue({ key }: CandidateChange): string {
  return `it gives ${quoted(key)} another value, lease, deadline or flags than the candidate`;
}

function quoted(key: string): string {
  return JSON.stringify(key.slice(0, 1_024));
}

export function malformed(problem: string): Objection {
  return { reason: 'not-a-promotion', why: `and the write is no valid promotion: ${problem}` };
}
