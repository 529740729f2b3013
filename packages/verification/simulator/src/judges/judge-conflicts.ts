import {
  checkCommitted,
  checkCommittedOnce,
  checkDiscarded,
  checkLosers,
  checkRefused,
  type Dump,
  type RecordedWrite,
  type RefusedCall,
  type Sighting,
} from '@skerry/checkers';
import type { Entry, Journal } from '../clients/journal.ts';
import { isTyped, type Conflict } from './judge-merges.ts';
import type { Committed } from '../observer.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';

/**
 * Checks I7 and I8 in the region that accepted each write. In a restored region, only writes after the restore count.
 */
export function judgeCommitted(journal: Journal, { observer, index, firstLife }: World): RunViolation[] {
  const committed = observer.committed.slice(firstLife?.committedCount);
  const written = journal.entries.flatMap((entry) => {
    const value = entry.region === index && entry.invokedAt >= (firstLife?.position ?? 0) ? writtenBy(entry) : null;
    return value === null ? [] : [{ entry, key: entry.input.key, value }];
  });
  const writes = written.map(({ entry: { receipt }, key, value }) => ({
    key,
    value,
    // The version is unknown for the duplicate of a retried write once the original's result has been forgotten.
    version: receipt?.state === 'promoted' ? receipt.version : null,
  }));
  const applied = written.filter(({ entry }) => isApplied(entry));
  return [...checkCommittedOnce(writes, committed), ...checkCommitted(applied, committed)];
}

/** The keys for which an operator has requested a purge, which erases their records from the conflict ledgers. */
export function purgedKeys({ worlds }: { readonly worlds: readonly World[] }): ReadonlySet<string> {
  return new Set(worlds.flatMap(({ writers }) => [...(writers?.purges.keys() ?? [])]));
}

/** I12: an acknowledged quorum-less write that did not become the value is in the conflict ledger. */
export function judgeLosers(
  journal: Journal,
  conflicts: readonly Conflict[],
  purged: ReadonlySet<string>,
): RunViolation[] {
  const losers = journal.entries.flatMap(({ input, receipt, forsaken, process }) => {
    if (purged.has(input.key)) return [];
    if (receipt === null || forsaken || receipt.state === 'promoted' || receipt.state === 'merged') return [];
    return [{ key: input.key, value: input.op === 'set' ? input.value : null, process, state: receipt.state }];
  });
  return checkLosers(losers, conflicts);
}

/**
 * Checks I12 across regions: each acknowledged register write is visible, was overwritten by a writer that had seen it,
 * or is in a conflict ledger.
 */
export function judgeDiscarded(
  journal: Journal,
  { worlds, conflicts, dumps }: { worlds: readonly World[]; conflicts: readonly Conflict[]; dumps: readonly Dump[] },
): RunViolation[] {
  const visible = dumps.flatMap(({ entries }) => Array.from(entries, ([key, { value }]) => ({ key, value })));
  const replaced = worlds.flatMap(({ observer: { committed }, index }) => {
    const last = new Map<string, Committed>();
    return committed.flatMap((change) => {
      if (isTyped(change.key)) return [];
      const before = last.get(change.key);
      last.set(change.key, change);
      return before !== undefined && change.home === index ? [{ key: change.key, value: before.value }] : [];
    });
  });
  const purged = purgedKeys({ worlds });
  const applied = journal.entries.flatMap((entry): RecordedWrite[] => {
    const { forsaken, input, process } = entry;
    return forsaken || !isApplied(entry) || purged.has(input.key)
      ? []
      : [{ key: input.key, value: writtenBy(entry), process }];
  });
  return checkDiscarded(applied, { visible, replaced, ledger: conflicts });
}

/** Checks I14: the value of a refused swap must not appear in any log. */
export function judgeRefused(journal: Journal, sightings: readonly Sighting[]): RunViolation[] {
  const refused = journal.entries.flatMap(({ input, end, process }): RefusedCall[] =>
    input.op === 'swap' && end?.output?.outcome === 'refused' && input.newValue !== null
      ? [{ process, key: input.key, value: input.newValue }]
      : [],
  );
  return checkRefused(refused, sightings);
}

function isApplied({ end }: Entry): boolean {
  return end?.kind === 'ok' && end.output?.outcome === 'applied';
}

function writtenBy({ input }: Entry): string | null {
  return input.op === 'set' ? input.value : input.op === 'swap' ? input.newValue : null;
}
