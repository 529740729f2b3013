// @ts-check
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

/**
 * The path of a file in a package of any checkout.
 * @param {string} checkout
 * @param {string} name
 * @param {string} file
 */
export function packagePath(checkout, name, file) {
  const packages = join(checkout, 'packages');
  const groups = existsSync(packages) ? readdirSync(packages) : [];
  const group = groups.find((each) => existsSync(join(packages, each, name, 'package.json')));
  if (group === undefined) throw new Error(`${checkout} is not a checkout of Skerry that has the package ${name}`);
  return join(packages, group, name, file);
}
