import { clusterOf } from '@skerry/diagnosis/testing';
import { expect, test } from 'vitest';
import { isCutOff, nameOf, targetsOf } from './sides.ts';

const shape = { a: 3, b: 1, c: 1 };

function cutOffIn(change: Parameters<typeof clusterOf>[1]): string[] {
  const cluster = clusterOf(shape, change);
  return targetsOf(cluster)
    .filter((target) => isCutOff(target, cluster))
    .map(nameOf);
}

test('a region that blocks all other regions is shown as isolated, and the others are not', () => {
  const [others, it] = [{ cutRegions: ['b', 'c'] }, { cutRegions: ['a'] }];
  expect(cutOffIn({ 'a-1': others, 'a-2': others, 'a-3': others, 'b-1': it, 'c-1': it })).toEqual(['a']);
});

test('a node that blocks the rest of its region is shown as isolated, and its peers are not', () => {
  expect(cutOffIn({ 'a-1': { cut: ['a-2'] }, 'a-2': { cut: ['a-1', 'a-3'] }, 'a-3': { cut: ['a-2'] } })).toEqual([
    'a-2',
  ]);
});

test('no region is shown as isolated when only one link among three regions is cut', () => {
  expect(cutOffIn({ 'a-1': { cutRegions: ['b'] }, 'b-1': { cutRegions: ['a'] } })).toEqual([]);
  expect(cutOffIn({})).toEqual([]);
});
