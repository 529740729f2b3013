import { realpathSync } from 'node:fs';
import { join } from 'node:path';

/** The directory of `@skerry/NAME`. pnpm links each package of the workspace into the root, whatever its group. */
export function packageDirectory(repository: string, name: string): string {
  return realpathSync(join(repository, 'node_modules', '@skerry', name));
}
