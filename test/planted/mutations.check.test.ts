import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { options } from '../../packages/verification/simulator/src/options.ts';
import { pathOf, PlanStore, planTiers } from '../support/stored-plans.ts';
import { plantedBugs } from './bugs.ts';
import { plant, type TestDetector } from './lib/bug.ts';
import { unneededPlans } from './lib/entries.ts';
import { isDeterministicCiFile, testTitles } from './lib/test-titles.ts';

const root = new URL('../..', import.meta.url);
const store = new PlanStore(fileURLToPath(root));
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

  it('edit only files that the build compiles', () => {
    const files = plantedBugs.flatMap(({ edits }) => edits.map(({ file }) => file));
    const isBuilt = (file: string): boolean =>
      /^packages\/[^/]+\/[^/]+\/src\//.test(file) && !/\/testing\/|\.test\.ts$/.test(file);
    expect(files.filter((file) => !isBuilt(file))).toEqual([]);
  });

  it('name plans that CI runs', () => {
    const names = new Set(store.listInCi().map(({ name }) => name));
    const others = plantedBugs.filter(({ caughtBy }) => caughtBy.kind === 'plan' && !names.has(caughtBy.name));
    expect(others.map(({ name }) => name)).toEqual([]);
  });

  it('name deterministic tests that CI runs', () => {
    const isRun = ({ file, title }: TestDetector): boolean =>
      isDeterministicCiFile(file) && existsSync(new URL(file, root)) && testTitles(read(file)).includes(title);
    const others = plantedBugs.filter(({ caughtBy }) => caughtBy.kind === 'test' && !isRun(caughtBy));
    expect(others.map(({ name }) => name)).toEqual([]);
  });
});

describe('the stored plans', () => {
  it('are all in the directory of a tier', () => {
    expect(planTiers).toEqual(expect.arrayContaining(readdirSync(new URL('test/plans', root))));
  });

  it('have unique names', () => {
    const names = store.list().map(({ name }) => name);
    expect(names.filter((name, at) => names.indexOf(name) !== at)).toEqual([]);
  });

  it('are all needed', () => {
    expect(unneededPlans(store.list(), plantedBugs).map(pathOf), 'Run npm run planted -- --prune').toEqual([]);
  });

  it('include every option in CI', () => {
    const used = store.listInCi().flatMap(({ plan }) => plan.options);
    expect(options.map(({ name }) => name).filter((name) => !used.includes(name))).toEqual([]);
  });
});
