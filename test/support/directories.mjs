// Tests create and remove their directories only through this file; `npm run check` enforces that.
// It is plain JavaScript because the test runners in `infra/lib` use it before anything is installed.
import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, isAbsolute, join, resolve, sep } from 'node:path';

/**
 * The real paths of the directories that this process has created. They stay listed, so that removing one twice is harmless.
 * @type {Set<string>}
 */
const created = new Set();

/**
 * Creates an empty directory with a unique name, and returns its absolute path.
 * @param {string} name Shows in the directory's name which test left it behind.
 * @param {string} [parent]
 */
export function createTestDirectory(name, parent = tmpdir()) {
  const path = mkdtempSync(resolve(parent, `skerry-${name}-`));
  created.add(realpathSync(path));
  return path;
}

/**
 * Removes a directory from {@link createTestDirectory}, or a path inside one, with its content. Throws for any other path.
 * @param {string} path
 */
export function removeTestDirectory(path) {
  // A relative path usually comes from a variable that a failed setup left empty.
  const target = isAbsolute(path) ? withRealParent(resolve(path)) : '';
  if (![...created].some((directory) => target === directory || target.startsWith(directory + sep)))
    throw new Error(`refusing to remove ${JSON.stringify(path)}: it is not in a directory from createTestDirectory`);
  // The children of a killed program, such as Chromium, can still write for a moment.
  rmSync(target, { recursive: true, force: true, maxRetries: 5 });
}

/**
 * Resolves the symbolic links that lead to `path`. A link at its end stays, because `rmSync` removes only that link.
 * @param {string} path
 * @returns {string}
 */
function withRealParent(path) {
  const parent = dirname(path);
  try {
    return join(realpathSync(parent), basename(path));
  } catch (error) {
    if (/** @type {NodeJS.ErrnoException} */ (error).code !== 'ENOENT') throw error;
    return join(withRealParent(parent), basename(path));
  }
}
