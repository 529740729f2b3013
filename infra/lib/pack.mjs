import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root, run } from './process.mjs';

const dist = join(root, 'dist');

/** Makes a tarball of each package that people install, for npm and pnpm; resolves to the exit code. */
export async function packTarballs() {
  const folder = join(dist, 'packages');
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  const libraries = ['client', 'recipes', 'express', 'config', 'delivery', 'testing'];
  const packages = [layOutProgram(), ...libraries.map((name) => join(dist, name))];
  return run('npm', ['pack', '--silent', '--pack-destination', folder, ...packages]);
}

/**
 * The package `skerry` is the repository itself, so that it can be installed from there. Its tarball does without the scripts that build
 * it, which npm would want to be allowed.
 */
function layOutProgram() {
  const folder = join(dist, 'program');
  rmSync(folder, { recursive: true, force: true });
  const { scripts: _, packageManager: __, ...manifest } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  for (const file of [
    'README.md',
    'LICENSE',
    ...manifest.files.filter((/** @type {string} */ name) => !name.startsWith('!')),
  ]) {
    cpSync(join(root, file), join(folder, file), { recursive: true });
  }
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`);
  return folder;
}
