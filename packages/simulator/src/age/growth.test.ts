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

it('the growth checker reports a table that grows in every season, but not one that levels off', () => {
  expect(afterSeasons('Table', [3, 4, 5, 6]).rising).toEqual(['Table (3, 4, 5, 6)']);
  expect(afterSeasons('Table', [3, 4, 5, 5]).rising).toEqual([]);
});

it('the growth checker reports a state header that gains a writer each season, but not longer integers', () => {
  expect(afterSeasons(headerBytes, [570, 585, 600, 615]).rising).toHaveLength(1);
  expect(afterSeasons(headerBytes, [570, 573, 574, 576]).rising).toEqual([]);
});

it('the growth checker immediately reports a size far above its peak in the first season', () => {
  expect(afterSeasons('Table', [10]).record(new Map([['Table', 1_000]]))).toContain('Table is 1000');
});
