import { mkdirSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../support/directories.mjs';
import { test, type PlantedBug } from './lib/bug.ts';
import { MutationTester } from './lib/mutation-tester.ts';
import { describeResult } from './lib/report.ts';
import { Runner } from './lib/runner.ts';
import { typeErrors } from './lib/type-check.ts';
import { WorkingCopy } from './lib/working-copy.ts';

const source = 'packages/sum/src/sum.ts';

/** A built repository with one package. */
const files = {
  'package.json': '{ "type": "module" }',
  'packages/sum/package.json': '{ "type": "module", "exports": "./dist/sum.js" }',
  'packages/sum/tsconfig.json': JSON.stringify({
    compilerOptions: { strict: true, lib: ['ES5'], types: [], rootDir: 'src', outDir: 'dist' },
  }),
  [source]: 'export const sum = (a: number, b: number): number => a + b;',
  'packages/sum/dist/sum.js': 'export const sum = (a, b) => a + b;',
  // In CI's configuration too, Node loads the compiled modules without vitest's cache.
  'vitest.config.mjs': 'export default { test: { server: { deps: { external: [/sum.js$/] } } } };',
  'test/sum.test.ts': `
    import { expect, it } from 'vitest';
    import { sum } from '@skerry/sum';
    it.each([2])('adds (%i + 3)', (a) => expect(sum(a, 3)).toBe(5));
    it('always fails', () => expect(sum(2, 3)).toBe(7));
    it('waits', () => (sum(2, 3) === 5 ? undefined : new Promise(() => {})), 50);`,
};

let root: string;
let copy: WorkingCopy;
let runner: Runner;

beforeAll(() => {
  root = createTestDirectory('repository');
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  mkdirSync(join(root, 'node_modules', '@skerry'), { recursive: true });
  symlinkSync('../../packages/sum', join(root, 'node_modules', '@skerry', 'sum'));
  for (const name of ['typescript', 'vitest'])
    symlinkSync(realpathSync(new URL(`../../node_modules/${name}`, import.meta.url)), join(root, 'node_modules', name));
  copy = new WorkingCopy(root, ['package.json', 'vitest.config.mjs', 'packages', 'test']);
  runner = new Runner(copy, { folder: copy.folder, names: new Set() });
});

afterAll(() => {
  runner.stop();
  copy.remove();
  removeTestDirectory(root);
});

function mutationOf(replace: string, title = ''): PlantedBug {
  const edits = [{ file: source, find: 'a + b', replace }];
  return { name: replace, what: '', edits, caughtBy: test('test/sum.test.ts', title) };
}

describe('the mutation runner', () => {
  it.each([
    ['a failed assertion as a catch', 'a - b', 'adds (%i + 3)', /^caught by "adds \(2 \+ 3\)": AssertionError/],
    ['a mutation that passes its test as a survivor', 'b + a', 'adds (%i + 3)', /^SURVIVED/],
    ['a test that always fails as an error', 'a - b', 'always fails', /^ERROR: .* also fails without the mutation/],
    ['a timeout as an error', 'a - b', 'waits', /^ERROR: .* does not show the bug/],
    ['a missing test as an error', 'a - b', 'adds', /^ERROR: vitest ran no test/],
  ])('reports %s', async (...[, replace, title, expected]) => {
    expect(describeResult(await new MutationTester().test(mutationOf(replace, title), runner))).toMatch(expected);
  });

  it('names the mutations that do not compile', async () => {
    const errors = await typeErrors([mutationOf('a - b'), mutationOf('a + b.size')], copy);
    expect([...errors]).toEqual([['a + b.size', expect.stringContaining('TS2339')]]);
  });
});
