import { expect, test } from 'vitest';
import { jsonExpectation, jsonProblem } from './json-syntax.ts';

test.each([
  ['{"timeoutMs": 2000,, ', 1],
  ['{\n  "a": fast\n}', 2],
  ['{\r\n  "a": 1,\r\n}', 3],
  ['{\n  "a": 1\n\n', 2],
  ['', 1],
  ['['.repeat(60_000), null],
])('invalid JSON %# is reported with the line of its error', (text, line) => {
  expect(jsonProblem(text)).toEqual({ line, message: expect.any(String) });
});

test.each(['\ufeff{"a": 1}', '12', ' null\n'])('%j is valid JSON', (text) => {
  expect(jsonProblem(text)).toBeNull();
});

test.each([
  ['app', '\ufeff{"a": 1}', 'replaces'],
  ['app', '12', null],
  ['app', '[section]', null],
  ['app.json', '12', 'replaces'],
  ['app.json', 'broken', 'named'],
  ['app.JSON', null, 'named'],
])('jsonExpectation for the key %s with the previous value %j is %s', (key, previous, expected) => {
  expect(jsonExpectation(key, previous)).toBe(expected);
});
