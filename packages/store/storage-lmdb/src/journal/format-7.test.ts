import { expect, it } from 'vitest';
import { ByteWriter } from '@skerry/base';
import type { Environment } from '../environment.ts';
import { decodeKey, encodeKey, encodeOwnKey, encodeValue } from '../record.ts';
import { emptyRuns } from './format-7.ts';

it('the runs of format 7 are deleted only in the last transaction, so a crash before it loses none of their changes', async () => {
  const key = encodeKey('j/000000000001');
  const run = new ByteWriter();
  run.text('s/written').u8(2).bytes(Uint8Array.of(7));
  run.text('s/deleted').u8(0);
  const [identityKey, payload] = [encodeOwnKey('identity'), run.finish()];
  const transactions: string[][] = [];
  const environment = {
    getRange: ({ start, reverse }: { start?: Buffer; reverse?: boolean }) =>
      (reverse === true ? [key, identityKey] : [identityKey, key])
        .filter((one) => start === undefined || one.compare(start) !== (reverse === true ? 1 : -1))
        .map((one) => ({ key: one, value: encodeValue(one, payload) })),
    batch: (write: () => void) => {
      transactions.push([]);
      write();
    },
    put: (stored: Uint8Array) => transactions.at(-1)?.push(`put ${decodeKey(stored)}`),
    remove: (stored: Uint8Array) => transactions.at(-1)?.push(`remove ${decodeKey(stored)}`),
  };

  await emptyRuns(environment as unknown as Environment);

  expect(transactions).toEqual([['remove s/deleted', 'put s/written'], ['remove j/000000000001']]);
});
