import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { modeNames } from '../../packages/verification/simulator/src/modes.ts';
import { allCiSeeds, ciSeeds, isCiSeed } from '../support/simulator-seeds.ts';
import { plantedBugs } from './bugs.ts';
import { plant, type TestDetector } from './lib/bug.ts';
import { isDeterministicCiFile, testTitles } from './lib/test-titles.ts';

const root = new URL('../..', import.meta.url);
const read = (file: string): string => readFileSync(new URL(file, root), 'utf8');

describe('mutations', () => {
  it.each(plantedBugs.map((mutation) => [mutation.name, mutation] as const))('%s still applies', (_, { edits }) => {
    expect(edits.length).toBeGreaterThan(0);
    for (const file of new Set(edits.map((edit) => edit.file))) {
      const original = read(file);
      expect(edits.filter((edit) => edit.file === file).reduce(plant, original)).not.toBe(original);
    }
  });

  it('have unique names', () => {
    expect(new Set(plantedBugs.map(({ name }) => name)).size).toBe(plantedBugs.length);
  });

  it('edit only files that the build type-checks', () => {
    const files = plantedBugs.flatMap(({ edits }) => edits.map(({ file }) => file));
    const isBuilt = (file: string): boolean =>
      /^packages\/[^/]+\/[^/]+\/src\//.test(file) && !/\/testing\/|\.test\.ts$/.test(file);
    expect(files.filter((file) => !isBuilt(file))).toEqual([]);
  });

  it('name seeds that CI runs', () => {
    const others = plantedBugs.filter(({ caughtBy }) => caughtBy.kind === 'seed' && !isCiSeed(caughtBy));
    expect(others.map(({ name }) => name)).toEqual([]);
  });

  it('name deterministic tests that CI runs', () => {
    const isRun = ({ file, title }: TestDetector): boolean =>
      isDeterministicCiFile(file) && existsSync(new URL(file, root)) && testTitles(read(file)).includes(title);
    const others = plantedBugs.filter(({ caughtBy }) => caughtBy.kind === 'test' && !isRun(caughtBy));
    expect(others.map(({ name }) => name)).toEqual([]);
  });
});

describe("CI's simulator seeds", () => {
  it.each(Object.keys(ciSeeds))('of the group %s have a test file in CI', (group) => {
    const directory = 'packages/verification/simulator/src';
    const files = readdirSync(new URL(directory, root)).filter(isDeterministicCiFile);
    const lines = files.flatMap((file) => read(`${directory}/${file}`).split('\n'));
    expect(lines).toContain(`testSeeds(ciSeeds.${group});`);
  });

  it('include every mode', () => {
    const flags = allCiSeeds.flatMap((seed) => seed.flags.split(' '));
    expect(modeNames.filter((name) => !flags.includes(`--${name}`))).toEqual([]);
  });
});
