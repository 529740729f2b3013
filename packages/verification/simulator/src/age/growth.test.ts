import { expect, it } from 'vitest';
import { headerBytes } from './census.ts';
import { GrowthChecker } from './growth.ts';

function afterSeasons(name: string, series: readonly number[]): GrowthChecker {
  const checker = new GrowthChecker();
  for (const size of series) {
    expect(checker.record(new Map([[name, size]]))).toBeNull();
    checker.endSeason();
  }
  return checker;
}

it('the growth checker reports a table that grows in every load cycle, but not a table that levels off', () => {
  expect(afterSeasons('Table', [3, 4, 5, 6]).rising).toEqual(['Table (3, 4, 5, 6)']);
  expect(afterSeasons('Table', [3, 4, 5, 5]).rising).toEqual([]);
});

it('the growth checker reports a state header that gains a writer ID in every load cycle, but not one whose integers merely get longer', () => {
  expect(afterSeasons(headerBytes, [570, 585, 600, 615]).rising).toHaveLength(1);
  expect(afterSeasons(headerBytes, [570, 573, 574, 576]).rising).toEqual([]);
});

it('the growth checker immediately reports a size that is far above its peak in the first load cycle', () => {
  expect(afterSeasons('Table', [10]).record(new Map([['Table', 1_000]]))).toContain('Table is 1000');
});
