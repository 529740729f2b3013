import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

/** The directory of `@skerry/NAME`, which is `packages/GROUP/NAME`. */
export function packageDirectory(repository: string, name: string): string {
  const packages = join(repository, 'packages');
  const group = readdirSync(packages).find((each) => existsSync(join(packages, each, name, 'package.json')));
  if (group === undefined) throw new Error(`no group in ${packages} has the package ${name}`);
  return join(packages, group, name);
}
