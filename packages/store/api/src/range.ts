import type { RangeOperation } from './history.ts';
import { intersection, prefixInterval, type IntervalRead, type KeyInterval } from './intervals.ts';

export interface RangeOptions {
  /** True: linearizable. False: from the node's committed state. */
  readonly consistent: boolean;
  /** A linearizable read that lies under one of these prefixes falls back to the node's committed state when there is no quorum. */
  readonly staleReadPrefixes: readonly string[];
  /** See {@link RangeOperation.filtered}. */
  readonly filtered?: boolean;
  /** See {@link RangeOperation.lastChange}. */
  readonly lastChange?: boolean;
}

type Writable<T> = { -readonly [Name in keyof T]: T[Name] };

/** The operation with which a front end reads an interval. Its response has a `summary`, unless it timed out. */
export function rangeOperation(read: IntervalRead, options: RangeOptions): RangeOperation {
  const { key, end, revision, ...select } = read;
  const { consistent, staleReadPrefixes } = options;
  const operation: Writable<RangeOperation> = {
    kind: 'range',
    key,
    prefix: false,
    after: '',
    limit: 1,
    consistent,
    changedOnly: false,
    select,
  };
  if (end !== undefined) operation.end = end;
  if (revision !== undefined) operation.revision = revision;
  if (options.filtered === true) operation.filtered = true;
  if (options.lastChange === true) operation.lastChange = true;
  if (consistent && staleReadPrefixes.some((prefix) => liesUnder(read, prefix))) operation.orStale = true;
  return operation;
}

function liesUnder(interval: KeyInterval, prefix: string): boolean {
  const common = intersection(interval, prefixInterval(prefix));
  return common?.key === interval.key && common.end === interval.end;
}
