import { expect, test } from 'vitest';
import { layersProblem, prefixesOf, splitLayers } from './layers.ts';

test('the names in a list of layers may have surrounding spaces and trailing slashes', () => {
  const layers = splitLayers(' default/ , regions/{region}//');
  expect(layersProblem(layers)).toBeNull();
  expect(prefixesOf({ prefix: 'shop/', layers, home: 'north' })).toEqual(['shop/default/', 'shop/regions/north/']);
});

test.each([
  ['', 'not a relative path'],
  ['a,,b', 'not a relative path'],
  ['/a', 'not a relative path'],
  ['/', 'not a relative path'],
  ['a/../b', 'not a relative path'],
  ['./a', 'not a relative path'],
  ['a,b,a/', 'lists "a" twice'],
  ['{zone}', 'only the variable {region}'],
])('the layers %j are refused', (text, problem) => {
  expect(layersProblem(splitLayers(text))).toContain(problem);
});
