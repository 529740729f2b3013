import { expect, test } from 'vitest';
import { isJson, jsonExpectation } from './json-syntax.ts';
import { jsonMistake } from './value-warnings.ts';

test.each([
  ['{"timeoutMs": 2000,, ', 1],
  ['{\n  "a": fast\n}', 2],
  ['{\r\n  "a": 1,\r\n}', 3],
  ['{\n  "a": 1\n\n', 2],
  ['', null],
  ['['.repeat(60_000), null],
])('invalid JSON %# is reported with the line of its error', (text, line) => {
  expect([isJson(text), jsonMistake(text, false)]).toEqual([false, { line, message: expect.any(String) }]);
});

test('the error for a secret has its place, but not the reason, which quotes the value', () => {
  expect(jsonMistake('[1 x]', false)?.message).toMatch(/^The value is not valid JSON in column 4: .*'x'/);
  expect(jsonMistake('[1 x]', true)?.message).toBe('The value is not valid JSON in column 4');
});

test.each(['\ufeff{"a": 1}', '12', ' null\n'])('%j is valid JSON', (text) => {
  expect([isJson(text), jsonMistake(text, false)]).toEqual([true, null]);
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
