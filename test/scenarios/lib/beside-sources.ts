import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/**
 * Returns the path of a JavaScript or C file in this source directory. This module may run from the sources, or from
 * the `dist` of a directory in `test`.
 */
export function besideSources(name: string): string {
  const found = [`./${name}`, `../../../../scenarios/lib/${name}`]
    .map((path) => fileURLToPath(new URL(path, import.meta.url)))
    .find((path) => existsSync(path));
  if (found === undefined) throw new Error(`there is no ${name}`);
  return found;
}
