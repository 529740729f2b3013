import { utf8Encode } from '@skerry/base';
import {
  rangeOperation,
  type ChangeEvent,
  type ChangesAnswer,
  type ChangesOperation,
  type IntervalRead,
  type Operation,
  type RangeOperation,
  type RangeOptions,
  type TxnOperation,
} from '@skerry/api';
import { textOf, withHistory } from './history.ts';
import type { Call, WorldOptions } from './world.ts';

/* Helpers for tests of `range` with a selection, `changes` and `compact`. */

export const allKeys = { key: '', end: '' } as const;

/** A region whose nodes have all applied the start of its history. */
export function withRevisions(options: WorldOptions = {}): ReturnType<typeof withHistory> {
  const region = withHistory(options);
  region.world.run(100);
  return region;
}

export function select(read: IntervalRead, options: Partial<RangeOptions> = {}): RangeOperation {
  return rangeOperation(read, { consistent: true, staleReadPrefixes: [], ...options });
}

export function changes(options: Omit<ChangesOperation, 'kind'>): ChangesOperation {
  return { kind: 'changes', ...options };
}

export function compact(revision: number): Operation {
  return { kind: 'compact', key: '', revision };
}

/** A transaction that sets keys, and deletes those whose value is null. */
export function writeAll(writes: Iterable<readonly [key: string, value: string | null]>): Operation {
  const then = Array.from(writes, ([key, value]): TxnOperation =>
    value === null ? { kind: 'delete', key } : { kind: 'set', key, value: utf8Encode(value) },
  );
  return { kind: 'txn', compares: [], then, otherwise: [] };
}

export function pagesOf({ answers }: Call): ChangesAnswer[] {
  return answers.filter((answer) => answer.kind === 'changes');
}

export function eventsOf(call: Call): ChangeEvent[] {
  return pagesOf(call).flatMap(({ events }) => events);
}

/** Each event as `REVISION KEY=VALUE`. */
export function seenBy(call: Call): string[] {
  return eventsOf(call).map((event) => `${event.modRevision} ${event.key}=${textOf(event)}`);
}
