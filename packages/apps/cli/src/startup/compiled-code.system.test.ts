import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { afterAll, afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../../../../test/support/directories.mjs';
import { CompiledCode } from './compiled-code.ts';

// Disable V8's in-process compilation cache, so that each start behaves like a new process.
setFlagsFromString('--no-compilation-cache');
afterAll(() => setFlagsFromString('--compilation-cache'));

let folder: string;
let kept: string;

beforeEach(() => {
  folder = createTestDirectory('compiled');
  kept = join(folder, 'kept');
  writeFileSync(join(folder, 'sum.cjs'), 'exports.sum = (a, b) => a + b;');
  writeFileSync(
    join(folder, 'main.cjs'),
    "const { sum } = require('./sum.cjs'); exports.run = () => require('node:path').basename(__filename) + sum(1, 2);",
  );
});

afterEach(() => {
  removeTestDirectory(folder);
});

/** Loads and runs the bundle and saves the code cache, as one process would. */
function start(folders: readonly string[] = [kept]): string {
  const code = new CompiledCode(folder, 'run', folders);
  const result = (code.load('main.cjs') as { run: () => string }).run();
  code.saveCache();
  return result;
}

const keptFile = (): string => join(kept, readdirSync(kept)[0] ?? '');

test('the next start uses the code cache, and does not rewrite it', () => {
  expect(start()).toBe('main.cjs3');
  const { ino } = statSync(keptFile());
  expect(start()).toBe('main.cjs3');
  expect([readdirSync(kept).length, statSync(keptFile()).ino]).toEqual([1, ino]);
});

test('two releases of Node.js with the same version of V8 do not share a code cache', () => {
  start();
  const { versions } = process;
  onTestFinished(() => void Object.defineProperty(process, 'versions', { value: versions }));
  Object.defineProperty(process, 'versions', { value: { ...versions, node: '20.99.0' } });
  start();
  expect(readdirSync(kept)).toHaveLength(2);
});

test("no code cache is saved while V8's flags differ from those of the start", () => {
  const code = new CompiledCode(folder, 'run', [kept]);
  code.load('main.cjs');
  onTestFinished(() => setFlagsFromString('--max-inlined-bytecode-size=460'));
  setFlagsFromString('--max-inlined-bytecode-size=461');
  code.saveCache();
  expect(readdirSync(folder)).not.toContain('kept');
});

test('a changed source file of the same length is recompiled', () => {
  start();
  writeFileSync(join(folder, 'sum.cjs'), 'exports.sum = (a, b) => a - b;');
  expect(start()).toBe('main.cjs-1');
});

test.each<[string, (bytes: Buffer) => Buffer]>([
  ['that is truncated', (bytes) => bytes.subarray(0, bytes.length - 100)],
  ['that ends in zeros', (bytes) => Buffer.concat([bytes.subarray(0, bytes.length - 100), Buffer.alloc(100)])],
  ['that is empty', () => Buffer.alloc(0)],
])('a cache file %s is ignored and replaced', (_, damage) => {
  start();
  const sound = readFileSync(keptFile());
  writeFileSync(keptFile(), damage(sound));
  expect(start()).toBe('main.cjs3');
  expect(readFileSync(keptFile()).length).toBeGreaterThan(sound.length / 2);
});

test("a corrupt byte in the code cache does not change the program's result", () => {
  writeFileSync(join(folder, 'sum.cjs'), "exports.sum = () => ' begins with an A';");
  start();
  const bytes = readFileSync(keptFile());
  bytes[bytes.lastIndexOf(' begins with an A')] = 0x21;
  writeFileSync(keptFile(), bytes);
  expect(start()).toBe('main.cjs begins with an A');
});

test('the code cache falls back to the next directory, and the program runs even if none is writable', () => {
  const taken = join(folder, 'taken');
  writeFileSync(taken, 'a file');
  expect(start([taken])).toBe('main.cjs3');
  start([taken, kept]);
  expect(readdirSync(kept)).toHaveLength(1);
  const before = statSync(keptFile()).ino;
  mkdirSync(join(folder, 'empty'));
  start([join(folder, 'empty'), kept]);
  expect([readdirSync(join(folder, 'empty')), statSync(keptFile()).ino]).toEqual([[], before]);
});
