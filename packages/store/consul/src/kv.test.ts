import type { RangeOperation } from '@skerry/api';
import { expect, test } from 'vitest';
import type { ConsulRequest } from './endpoint.ts';
import { getKeys } from './kv.ts';

/** The read that the node gets for `GET /v1/kv/app/?QUERY`. */
async function readFor(query: string): Promise<RangeOperation | undefined> {
  const reads: RangeOperation[] = [];
  const read = async (_: string, operation: RangeOperation): Promise<object> => {
    reads.push(operation);
    return { entries: [], summary: { revision: 1, hasLeader: true } };
  };
  const host = { limits: () => ({ keyBytesMax: 512 }), staleReadPrefixes: () => [] };
  await getKeys({ query: new URLSearchParams(query), rest: 'app/', host, node: { read } } as unknown as ConsulRequest);
  return reads[0];
}

test.each([
  ['keys&separator=/', '/'],
  ['keys&seperator=::', '::'],
  ['keys&separator=', undefined],
  ['recurse&separator=/', undefined],
])('?%s lets the node skip the keys below the separator %s', async (query, separator) => {
  const operation = await readFor(query);
  expect([operation?.key, operation?.separator]).toEqual(['app/', separator]);
});
