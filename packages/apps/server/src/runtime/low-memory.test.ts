import { expect, test } from 'vitest';
import { lowMemoryWarnings } from './low-memory.ts';

test('a node warns of a memory limit below 512 MiB', () => {
  const warningsAt = (mebibytes: number): string[] =>
    lowMemoryWarnings('n1', mebibytes * 2 ** 20).map(({ what }) => what);
  expect(warningsAt(511)).toEqual([expect.stringContaining('Node n1 has only 511 MiB')]);
  expect([512, Infinity].flatMap(warningsAt)).toEqual([]);
});
