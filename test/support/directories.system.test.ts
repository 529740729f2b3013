import { existsSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createTestDirectory, removeTestDirectory } from './directories.mjs';

/** A second instance of the helper works inside a sandbox of the first, so a broken guard can delete only the sandbox. */
async function sandboxed() {
  const sandbox = createTestDirectory('sandbox');
  onTestFinished(() => removeTestDirectory(sandbox));
  vi.resetModules();
  const helper = await import('./directories.mjs');
  const foreign = join(sandbox, 'foreign');
  mkdirSync(join(foreign, 'inner'), { recursive: true });
  return { sandbox, foreign, own: helper.createTestDirectory('own', sandbox), remove: helper.removeTestDirectory };
}

test('removeTestDirectory removes a test directory or a path inside it, and can be called twice', async () => {
  const { own, remove } = await sandboxed();
  const inner = join(own, 'a', 'b');
  mkdirSync(inner, { recursive: true });
  writeFileSync(join(inner, 'file'), '');
  remove(inner);
  expect([existsSync(inner), existsSync(own)]).toEqual([false, true]);
  remove(own);
  remove(own);
  remove(inner);
  expect(existsSync(own)).toBe(false);
});

test('removeTestDirectory refuses a path outside the test directories, and leaves it in place', async () => {
  const { sandbox, foreign, own, remove } = await sandboxed();
  mkdirSync(`${own}-sibling`);
  symlinkSync(foreign, join(own, 'link'));
  const paths = [sandbox, `${own}/..`, foreign, `${own}-sibling`, join(own, 'link', 'inner'), relative('.', own)];
  for (const path of paths) {
    expect(() => remove(path)).toThrow(`refusing to remove ${JSON.stringify(path)}`);
    expect(existsSync(path)).toBe(true);
  }
});

test('removeTestDirectory removes a symbolic link but not its target', async () => {
  const { foreign, own, remove } = await sandboxed();
  symlinkSync(foreign, join(own, 'link'));
  remove(`${join(own, 'link')}/`);
  expect([existsSync(join(own, 'link')), existsSync(join(foreign, 'inner'))]).toEqual([false, true]);
});
