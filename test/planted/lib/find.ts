import { readFileSync, realpathSync } from 'node:fs';
import { relative } from 'node:path';
import { allCiSeeds, isCiSeed } from '../../support/simulator-seeds.ts';
import { seed, test, type Detector, type PlantedBug, type SeedDetector, type TestDetector } from './bug.ts';
import type { Runner } from './runner.ts';
import { testTitles, titlePattern } from './test-titles.ts';

export interface Search {
  /** Test files or directories. If there are none, the search stays in the file or mode that the mutation names. */
  readonly paths: readonly string[];
  /** The number of further seeds to try after those of CI. */
  readonly seedCount: number;
}

/** Returns the first seed or test that fails with the mutation, or null. It runs no control. */
export async function findDetector(mutation: PlantedBug, search: Search, runner: Runner): Promise<Detector | null> {
  const { caughtBy } = mutation;
  if (search.paths.length > 0) return findTest(mutation, search.paths, runner);
  if (caughtBy.kind === 'test') return findTest(mutation, [caughtBy.file], runner);
  return (await runner.runSeeds(seedsToTry(caughtBy, search), mutation))?.detector ?? null;
}

/** CI's seeds come first, because they add no time to CI. Those of combined modes count too. */
function seedsToTry({ flags }: SeedDetector, search: Search): SeedDetector[] {
  const exact = allCiSeeds.filter((one) => one.flags === flags);
  const combined = allCiSeeds.filter((one) => one.flags !== flags && one.flags.includes(flags));
  const further = Array.from({ length: search.seedCount }, (_, index) => seed(index + 1, flags));
  return [
    ...[...exact, ...combined].map((one) => seed(one.seed, one.flags)),
    ...further.filter((one) => !isCiSeed(one)),
  ];
}

async function findTest(mutation: PlantedBug, paths: readonly string[], runner: Runner): Promise<TestDetector | null> {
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
