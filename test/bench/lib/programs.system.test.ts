import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { extendPath, localPrefixes } from '../../../infra/lib/system-programs.mjs';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { compareVersions, findProgram, findPrograms, searchedDirectories } from './programs.ts';

const name = 'skerry-no-such-server';
const path = process.env['PATH'];
let folder: string;

beforeEach(() => {
  folder = createTestDirectory('bench-programs');
});

afterEach(() => {
  process.env['PATH'] = path;
  removeTestDirectory(folder);
});

/** Creates a program that prints this version, and returns its directory. */
function install(version: string): string {
  const home = join(folder, version);
  mkdirSync(home);
  writeFileSync(join(home, name), `#!/bin/sh\necho '${name} version v${version}'\n`);
  chmodSync(join(home, name), 0o755);
  return home;
}

test('the program search finds each version on PATH once, newest first', () => {
  const [old, twice] = [install('2.9.10'), install('2.11.3')];
  const folders = [old, twice, install('2.10.0'), twice];
  process.env['PATH'] = [...folders, path].join(delimiter);
  expect(findPrograms(name, null).map(({ version }) => version)).toEqual(['2.11.3', '2.10.0', '2.9.10']);
});

test('an explicitly named program comes first even if it is older, and must report its version', () => {
  process.env['PATH'] = [install('3.5.1'), path].join(delimiter);
  const named = join(install('3.4.23'), name);
  expect(findPrograms(name, named).map(({ version }) => version)).toEqual(['3.4.23', '3.5.1']);
  expect(findProgram(name, named)?.version).toBe('3.4.23');
  expect(() => findPrograms(name, join(folder, 'nothing'))).toThrow('did not report its version');
  expect(findProgram('skerry-not-even-this', null)).toBeNull();
});

test("the search leaves out the tests' unoptimized nats-server, which npm run bench has on its PATH", () => {
  extendPath();
  expect(searchedDirectories()).toContain(localPrefixes['Node.js']);
  expect(searchedDirectories()).not.toContain(localPrefixes.Go);
});

test.each([
  ['2.9.10', '2.11.0', -1],
  ['3.10.0', '3.9.9', 1],
  ['3.5.0', '3.5.0', 0],
  ['3.5.0-rc.1', '3.5.0-rc.2', -1],
])('compareVersions orders %s and %s correctly', (a, b, sign) => {
  expect(Math.sign(compareVersions(a, b))).toBe(sign);
  expect(Math.sign(compareVersions(b, a))).toBe(-sign + 0);
});
