import { partitionOf, type Answer, type Operation, type TxnOperation } from '@skerry/api';
import { utf8Decode, utf8Encode } from '@skerry/base';
import { World, type WorldOptions } from './world.ts';

/* Helpers for tests of cross-partition transactions. */

export const partitionCount = 3;

/** One key in each partition. */
export const [k0, k1, k2] = [0, 1, 2].map((partition) => {
  for (let number = 0; ; number++) if (partitionOf(`k${number}`, partitionCount) === partition) return `k${number}`;
}) as [string, string, string];

export function region(options: WorldOptions = {}): World {
  const world = new World({ partitionCount, ...options });
  for (let partition = 0; partition < partitionCount; partition++) world.awaitLeader(partition);
  return world;
}

export function txn(
  then: readonly TxnOperation[],
  parts: Partial<Extract<Operation, { kind: 'txn' }>> = {},
): Operation {
  return { kind: 'txn', compares: [], otherwise: [], ...parts, then };
}

export function put(key: string, value: string): TxnOperation {
  return { kind: 'set', key, value: utf8Encode(value) };
}

export function read(...keys: readonly string[]): Operation {
  return txn(keys.map((key) => ({ kind: 'get', key })));
}

export function valuesOf(answer: Answer): (string | null)[] {
  if (answer.kind !== 'txn') throw new Error(`not of a transaction: ${JSON.stringify(answer)}`);
  return answer.results.map(({ value }) => (value === null ? null : utf8Decode(value)));
}
