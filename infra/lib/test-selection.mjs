// Selects test files by the names that `--only` takes.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { CommandError, root } from './process.mjs';

/**
 * The sorted paths, relative to the repository, of the files below `directory` that match `pattern`.
 * @param {string} directory
 * @param {RegExp} pattern
 * @returns {string[]}
 */
export function findTestFiles(directory, pattern) {
  return readdirSync(join(root, directory), { withFileTypes: true })
    .flatMap((entry) => {
      const path = join(directory, entry.name);
      if (!entry.isDirectory()) return pattern.test(path) ? [path] : [];
      return ['node_modules', 'dist'].includes(entry.name) ? [] : findTestFiles(path, pattern);
    })
    .toSorted();
}

/**
 * Parses `--help`, `--only NAME[,NAME…]` and the boolean flags in `switches`.
 * @param {readonly string[]} args
 * @param {{ usage: string, switches?: readonly string[] }} command
 */
export function parseSelection(args, { usage, switches = [] }) {
  try {
    const { only, ...others } = parseArgs({
      args: [...args],
      options: {
        ...Object.fromEntries(switches.map((name) => [name, /** @type {const} */ ({ type: 'boolean' })])),
        help: { type: 'boolean', short: 'h' },
        only: { type: 'string', multiple: true, default: [] },
      },
    }).values;
    return { names: only.flatMap((list) => list.split(',')), flags: new Set(Object.keys(others)) };
  } catch (error) {
    throw new CommandError(`${/** @type {Error} */ (error).message}\n\n${usage}`);
  }
}
