import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ReleaseProgress } from '../../infra/lib/release-progress.mjs';
import { createTestDirectory, removeTestDirectory } from '../support/directories.mjs';

const passed = { passed: 2, failed: 0, skipped: 0 };
const failed = { passed: 1, failed: 1, skipped: 0 };
const items = ['a', 'b', 'c'];
const parts = new Map(Object.entries({ faults: items, fleet: ['d'] }));

function progressFile(): string {
  const directory = createTestDirectory('progress');
  onTestFinished(() => removeTestDirectory(directory));
  return join(directory, 'progress.json');
}

test('a resumed release run repeats only what has not passed, and names the commits of its results', () => {
  const file = progressFile();
  new ReleaseProgress(file, 'first').record('faults', new Map(Object.entries({ a: passed, b: failed })), 10);

  const resumed = new ReleaseProgress(file, 'second');
  expect(resumed.pending('faults', items)).toEqual(['b', 'c']);
  expect(resumed.table(parts)[0]).toBe('faults      FAILED: 3 passed, 1 failed in 10 s, at first');
  resumed.record('faults', new Map([['b', passed]]), 3);
  expect(resumed.table(parts)[0]).toContain('incomplete');
  resumed.record('faults', new Map([['c', passed]]), 2);
  expect(resumed.table(parts)).toEqual([
    'faults      passed: 6 passed, 0 failed in 15 s, at first, second',
    'fleet       not run',
    'total       15 s',
  ]);

  resumed.forget('faults');
  expect(new ReleaseProgress(file, 'third').pending('faults', items)).toEqual(items);
});

test('a resumed release run repeats a file that skipped a test, and its part is incomplete until then', () => {
  const progress = new ReleaseProgress(progressFile(), 'first');
  progress.record('fleet', new Map([['d', { ...passed, skipped: 1 }]]), 1);
  expect(progress.pending('fleet', ['d'])).toEqual(['d']);
  expect(progress.table(parts)[1]).toContain('incomplete: 2 passed, 0 failed, 1 skipped');
});

test('a damaged record of a release run is refused', () => {
  const file = progressFile();
  writeFileSync(file, '{');
  expect(() => new ReleaseProgress(file, 'first')).toThrow('Delete it to start from the beginning');
});
