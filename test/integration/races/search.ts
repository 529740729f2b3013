import { expect } from 'vitest';
import { blocksOf } from '../packages/readme.ts';

/** Runs `search.mjs` in a new process, and resolves to its output. */
export type Search = (...args: string[]) => Promise<string>;

interface Result {
  readonly name: string;
  readonly failure: {
    readonly seed: number;
    readonly faults: string[];
    readonly code?: string;
    message: string;
  } | null;
}

const recipes = blocksOf('js', 'docs/recipes.md')
  .filter((block) => !block.includes('await connect('))
  .join('\n')
  .replaceAll(/^import .*/gm, '');

async function resultsOf(search: Search, ...args: (string | number)[]): Promise<Result[]> {
  const lines = (await search(...args.map(String), '--recipes', recipes)).trim().split('\n');
  return lines.map((line) => JSON.parse(line) as Result);
}

/** Each wrong application must fail its own assertion within 200 runs, from nine in ten seeds, and again in a replay. */
export async function expectRacesFound(search: Search, seeds: readonly number[]): Promise<void> {
  const results = await resultsOf(search, 'wrong', 200, ...seeds);
  const names = new Set(results.map(({ name }) => name));
  expect(names.size).toBe(10);
  for (const name of names) {
    const failures = results.flatMap((result) => (result.name === name ? (result.failure ?? []) : []));
    expect(failures.length, name).toBeGreaterThanOrEqual(0.9 * seeds.length);
    for (const { code, message } of failures) expect(code, message).toBe('ERR_ASSERTION');
    const { seed, faults, message } = failures.at(-1)!;
    const [replay] = await resultsOf(search, 'wrong', 1, seed, '--only', name);
    expect(replay!.failure).toMatchObject({ seed, faults, message: message.replace(/^Run \d+ of 200/, 'Run 1 of 1') });
  }
}

export async function expectNoRaces(search: Search, runs: number): Promise<void> {
  const results = await resultsOf(search, 'right', runs, 1);
  expect(results).toHaveLength(2);
  for (const { name, failure } of results) expect(failure, name).toBeNull();
}
