import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './process.mjs';

/** The directory of every package: `packages/GROUP/NAME`. */
export function packageDirectories() {
  return subdirectories(join(root, 'packages'))
    .flatMap(subdirectories)
    .filter((directory) => existsSync(join(directory, 'package.json')));
}

/** @param {string} directory */
function subdirectories(directory) {
  return readdirSync(directory, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => join(directory, name));
}
