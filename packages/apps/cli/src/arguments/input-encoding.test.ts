import { describe, expect, test } from 'vitest';
import { inputEncodingProblem, type RawProcessInput } from './input-encoding.ts';

const latin1 = (...texts: readonly string[]): Uint8Array[] => texts.map((text) => Buffer.from(text, 'latin1'));
const utf8 = (...texts: readonly string[]): Uint8Array[] => texts.map((text) => Buffer.from(text));

describe('the arguments and environment of a command', () => {
  const problem = (
    args: readonly string[],
    handed: Partial<RawProcessInput>,
    env: Record<string, string> = {},
  ): string | null => inputEncodingProblem(args, env, () => ({ args: null, environment: null, ...handed }));

  test('are accepted if they are valid UTF-8, even with a literal U+FFFD', () => {
    expect(problem(['kv', 'get', 'café'], {})).toBeNull();
    expect(problem(['kv', 'get', 'caf\uFFFD'], { args: utf8('node', 'x', 'kv', 'get', 'caf\uFFFD') })).toBeNull();
  });

  test('are rejected if Node.js has replaced invalid bytes with U+FFFD', () => {
    const args = ['kv', 'get', 'caf\uFFFD'];
    expect(problem(args, { args: latin1('node', 'x', 'kv', 'get', 'café') })).toBe('argument 3 is not UTF-8: caf\\xE9');
    expect(problem(args, {})).toContain('argument 3 is not UTF-8');
    const env = { SKERRY_DATA: '/caf\uFFFD', OTHER: '\uFFFD' };
    expect(problem([], { environment: latin1('OTHER=é', 'SKERRY_DATA=/café') }, env)).toBe(
      'SKERRY_DATA is not UTF-8: SKERRY_DATA=/caf\\xE9',
    );
  });
});
