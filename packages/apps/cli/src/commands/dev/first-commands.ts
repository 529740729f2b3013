import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import { defaultDataDir } from '../../shared/invocation/settings.ts';

/**
 * Suggests the first commands to run once the cluster in `dataDir` is ready, in a form that works from the current
 * directory.
 */
export function firstCommands(dataDir: string): string {
  // Commands find a cluster in the current directory, or else through `SKERRY_DATA`.
  const isFound = resolve(dataDir) === resolve(defaultDataDir);
  const where = isFound ? 'in this directory' : `with SKERRY_DATA=${resolve(dataDir)}`;
  const lines = ['kv set app/mode fast', 'kv get app/mode', 'status'].map((line) => `  ${programName()} ${line}\n`);
  return `In another terminal, ${where}:\n${lines.join('')}`;
}

/** How to invoke the CLI here: from the repository, from a project's installation, or from a global installation. */
function programName(): string {
  if (statSync('skerry', { throwIfNoEntry: false })?.isFile() === true) return './skerry';
  return process.argv[1]?.includes('node_modules') === true ? 'npx skerry' : 'skerry';
}
