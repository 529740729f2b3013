import { readFileSync, realpathSync } from 'node:fs';
import { relative } from 'node:path';
import { test, type PlantedBug, type TestDetector } from './bug.ts';
import type { Runner } from './runner.ts';
import { testTitles, titlePattern } from './test-titles.ts';

/** Returns the first test in these files or directories that fails with the mutation, or null. It runs no control. */
export async function findTest(
  mutation: PlantedBug,
  paths: readonly string[],
  runner: Runner,
): Promise<TestDetector | null> {
  const failure = await runner.runTests({ paths, pattern: '' }, mutation);
  if (failure === null) return null;
  const titles = testTitles(readFileSync(failure.file, 'utf8'));
  const title = titles.includes(failure.by)
    ? failure.by
    : titles.find((one) => new RegExp(`^${titlePattern(one)}$`).test(failure.by));
  const file = relative(realpathSync(runner.copy.folder), failure.file);
  if (title === undefined) throw new Error(`"${failure.by}" fails, but ${file} does not declare that title itself`);
  return test(file, title);
}
