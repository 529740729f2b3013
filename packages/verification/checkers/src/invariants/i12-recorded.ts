import type { Violation } from './facts.ts';

/** An entry of the conflict ledger, which records a write that a merge discarded. */
export interface LedgerEntry {
  readonly key: string;
  /** The discarded value. It is null for a delete, and for types other than register. */
  readonly loser: string | null;
}

/** An acknowledged write of a unique value. */
export interface RecordedWrite {
  readonly key: string;
  readonly value: string | null;
  readonly process: string;
}

/** Checks I12 for quorum-less writes: each write whose receipt reports that it lost must be in the conflict ledger. */
export function checkLosers(
  losers: readonly (RecordedWrite & { readonly state: string })[],
  ledger: readonly LedgerEntry[],
): Violation[] {
  const recorded = new Set(ledger.map(({ key, loser }) => `${key}=${loser}`));
  return losers
    .filter(({ key, value }) => !recorded.has(`${key}=${value}`))
    .map(({ key, value, state }) => ({
      invariant: 'I12',
      key,
      message: `${key}=${value} was ${state} and is not in the conflict ledger`,
    }));
}

/**
 * Checks I12 across regions: no acknowledged write disappears without a record. Each write must be visible at the end,
 * have been overwritten in a region where it was visible (`replaced`), or be in some region's conflict ledger.
 */
export function checkDiscarded(
  applied: readonly RecordedWrite[],
  evidence: {
    readonly visible: readonly Omit<RecordedWrite, 'process'>[];
    readonly replaced: readonly Omit<RecordedWrite, 'process'>[];
    readonly ledger: readonly LedgerEntry[];
  },
): Violation[] {
  const explained = new Set([
    ...evidence.ledger.map(({ key, loser }) => `${key}=${loser}`),
    ...[...evidence.visible, ...evidence.replaced].map(({ key, value }) => `${key}=${value}`),
  ]);
  return applied
    .filter(({ key, value }) => value !== null && !explained.has(`${key}=${value}`))
    .map(({ key, value, process }) => ({
      invariant: 'I12',
      key,
      message: `${key}=${value} of ${process} is missing: no write that observed it replaced it, and it is in no conflict ledger`,
    }));
}
