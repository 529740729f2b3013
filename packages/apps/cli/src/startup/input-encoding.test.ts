import { describe, expect, test } from 'vitest';
import { keyFromArgument, keyLine } from '../shared/output/key-text.ts';
import { inputEncodingProblem } from './input-encoding.ts';

describe('the arguments and environment of a command', () => {
  test('are accepted in UTF-8, whatever the variables of other programs hold', () => {
    expect(inputEncodingProblem(['kv', 'get', 'café'], { SKERRY_DATA: '/café', OTHER: '\uFFFD' })).toBeNull();
  });

  test('are rejected if Node.js has replaced invalid bytes with U+FFFD', () => {
    expect(inputEncodingProblem(['kv', 'get', 'caf\uFFFD'], {})).toMatch(/^argument 3 is not UTF-8/);
    expect(inputEncodingProblem([], { SKERRY_DATA: '/caf\uFFFD' })).toMatch(/^SKERRY_DATA is not UTF-8/);
  });

  test('can name a key that contains U+FFFD in the form that kv ls prints', () => {
    const printed = keyLine('caf\uFFFD');
    expect([inputEncodingProblem([printed], {}), keyFromArgument(printed)]).toEqual([null, 'caf\uFFFD']);
  });
});
