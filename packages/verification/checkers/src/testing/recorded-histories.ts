import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import { checkHistory } from '../check-history.ts';

/** The file names and known verdicts of the recorded etcd histories in `directory`. */
export function verdictsIn(directory: URL): [file: string, verdict: string][] {
  const lines = readFileSync(new URL('verdicts.txt', directory), 'utf8').trim().split('\n');
  return lines.map((line) => line.split(' ') as [string, string]);
}

/** The checker must reach the known verdict, and shrink a violation to a short counterexample. */
export function expectVerdict(file: URL, verdict: string): void {
  const result = checkHistory(readFileSync(file, 'utf8'));
  expect(result.verdict, file.pathname).toBe(verdict);
  expect(result.verdict === 'violated' ? result.counterexample.operations.length : 0).toBeLessThan(30);
}
