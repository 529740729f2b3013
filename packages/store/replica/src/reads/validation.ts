import { compareText, isWellFormed } from '@skerry/base';
import { intervalOf, prefixInterval, type ChangesOperation, type RangeOperation } from '@skerry/api';
import { type Refusal, refusalOfBound } from '../node/refusals.ts';

/*
 * Validates the operations that read an *interval*: the keys from `key` up to but excluding `end`, like a range in
 * etcd. `changes` watches an interval by revision. `range` with `select` reads one, with a limit, filters and a sort
 * order. `within` restricts either operation to the prefixes that the caller may read.
 */

/** The most prefixes in `within`. This is as many as one caller's access rules can list in practice. */
const withinMax = 10_000;

/**
 * True if the operation sets a field that is valid only together with `select`. {@link RangeOperation} defines them.
 */
export function usesSelectFields({ end, orStale, lastChange, filtered, within, separator }: RangeOperation): boolean {
  return (end ?? orStale ?? lastChange ?? filtered ?? within ?? separator) !== undefined;
}

/**
 * Validates a `changes`, or a `range` with `select`. If the operation names a single key, the caller validates that
 * key.
 */
export function refusalOfIntervalOperation(operation: RangeOperation | ChangesOperation): Refusal | null {
  const { key, end, within } = operation;
  const isPrefix = operation.kind === 'range' && operation.prefix;
  if (isPrefix && end !== undefined) return badRequest('give either prefix or end');
  const problem = operation.kind === 'range' ? problemOfRange(operation) : problemOfChanges(operation);
  if (problem !== null) return badRequest(problem);
  const bounds = isPrefix || end !== undefined ? (refusalOfBound(key) ?? refusalOfBound(end ?? '')) : null;
  return bounds ?? (within === undefined ? null : refusalOfWithin(within));
}

function problemOfRange(operation: RangeOperation): string | null {
  const { revision, timeMs, changedOnly, after, select, separator, key } = operation;
  if (separator !== undefined && (separator === '' || !isWellFormed(separator)))
    return 'the separator must be text, and not empty';
  if (separator !== undefined && intervalOf(operation).end !== prefixInterval(key).end)
    return 'a separator needs an interval that is a prefix';
  if (timeMs !== undefined || changedOnly || after !== '') return 'select takes no timeMs, changedOnly or after';
  if (!isAtLeast(select?.limit, 1)) return 'the limit must be a positive integer';
  return isAtLeast(revision, 0) ? null : 'the revision must be an integer of at least 0';
}

function problemOfChanges({ fromRevision, progressEveryMs }: ChangesOperation): string | null {
  if (!isAtLeast(progressEveryMs, 1)) return 'progressEveryMs must be a positive integer';
  return isAtLeast(fromRevision, 0) ? null : 'fromRevision must be an integer of at least 0';
}

function refusalOfWithin(prefixes: readonly string[]): Refusal | null {
  if (prefixes.length > withinMax) return badRequest(`within has more than ${withinMax} prefixes`);
  for (const [at, prefix] of prefixes.entries()) {
    const before = prefixes[at - 1];
    if (before !== undefined && (compareText(before, prefix) > 0 || prefix.startsWith(before)))
      return badRequest('the prefixes in within must be sorted, and none may contain another');
    const refusal = refusalOfBound(prefix);
    if (refusal !== null) return refusal;
  }
  return null;
}

function isAtLeast(value: number | undefined, min: number): boolean {
  return value === undefined || (Number.isInteger(value) && value >= min);
}

function badRequest(detail: string): Refusal {
  return { code: 'BAD_REQUEST', detail };
}
