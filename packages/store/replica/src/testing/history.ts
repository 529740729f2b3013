import { utf8Decode } from '@skerry/base';
import type {
  Answer,
  ControlOperation,
  HistoryEntry,
  HistoryOperation,
  Operation,
  RangeEntry,
  RangeOperation,
} from '@skerry/api';
import { World, type WorldOptions } from './world.ts';

/* Sends an operation to a node and runs the simulation until the node responds. */

export type Ask = (operation: Operation | ControlOperation, options?: Parameters<World['call']>[2]) => Answer;

/** A new region with history, and a function that waits for the response of its node `at`. */
export function withHistory(options: WorldOptions = {}, at = 'n1'): { world: World; ask: Ask } {
  const world = new World({ history: true, ...options });
  world.awaitLeader();
  const ask: Ask = (operation, how) => world.settle(world.call(at, operation, how), 30_000);
  ask({ kind: 'historyStatus' });
  return { world, ask };
}

export function historyQuery(key: string, options: Partial<HistoryOperation> = {}): HistoryOperation {
  return { kind: 'history', key, prefix: false, limit: 1_000, consistent: true, ...options };
}

export function rangeQuery(key: string, options: Partial<RangeOperation>): RangeOperation {
  return {
    kind: 'range',
    key,
    prefix: false,
    after: '',
    limit: 1_000,
    consistent: true,
    changedOnly: false,
    ...options,
  };
}

export function answerOf<K extends Answer['kind']>(answer: Answer, kind: K): Extract<Answer, { kind: K }> {
  if (answer.kind !== kind) throw new Error(`expected ${kind}, got ${JSON.stringify(answer)}`);
  return answer as Extract<Answer, { kind: K }>;
}

/** Reads all pages of a history. */
export function changesOf(ask: Ask, key: string, options: Partial<HistoryOperation> = {}): HistoryEntry[] {
  const entries: HistoryEntry[] = [];
  for (let query = historyQuery(key, options); ;) {
    const page = answerOf(ask(query), 'history');
    entries.push(...page.entries);
    if (page.next === null) return entries;
    query = { ...query, before: page.next };
  }
}

/** Reads all pages of a range. */
export function rangeOf(ask: Ask, key: string, options: Partial<RangeOperation>): RangeEntry[] {
  const entries: RangeEntry[] = [];
  for (let query = rangeQuery(key, options); ;) {
    const page = answerOf(ask(query), 'range');
    entries.push(...page.entries);
    if (page.next === null) return entries;
    query = { ...query, after: page.next };
  }
}

export function textOf({ value }: { readonly value: Uint8Array | null }): string | null {
  return value === null ? null : utf8Decode(value);
}

/** True if a durable record of the node's history contains the ASCII text. */
export function isInStoredHistory(world: World, node: string, text: string): boolean {
  return world.backup(node).some(
    ({ key, value }) =>
      /^s\/\w+\/\d\/H\//.test(key) &&
      Array.from(value, (byte) => String.fromCharCode(byte))
        .join('')
        .includes(text),
  );
}
