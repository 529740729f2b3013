import { expect, it } from 'vitest';
import { KeyFilter } from './key-filter.ts';
import { crc32, encodeKey } from './record.ts';

it('a key filter that has grown has every added key, and few others', () => {
  const hashes = (prefix: string, length: number): number[] =>
    Array.from({ length }, (_, i) => crc32(encodeKey(`${prefix}${i}`)));
  const filter = new KeyFilter(0);
  const added = hashes('added/', 100_000);
  for (const hash of added) filter.add(hash);
  expect(added.filter((hash) => !filter.mayHave(hash))).toEqual([]);
  expect(hashes('other/', 10_000).filter((hash) => filter.mayHave(hash)).length).toBeLessThan(200);
});
