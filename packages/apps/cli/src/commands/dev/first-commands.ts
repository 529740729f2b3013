import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import { spawn } from 'node:child_process';
import { defaultDataDir } from '../../shared/invocation/settings.ts';
import { adminUrl, type DevRegion } from './layout.ts';

const openers: Partial<Record<NodeJS.Platform, readonly string[]>> = {
  darwin: ['open'],
  win32: ['cmd', '/c', 'start', ''],
};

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

/** The console URL of the first node. Every node serves the console. */
export function consoleUrl(regions: readonly DevRegion[]): string {
  const [first] = regions.flatMap(({ nodes }) => nodes);
  return first === undefined ? '' : `${adminUrl(first)}/`;
}

/** Opens a URL in the default browser. A failure is reported to `onProblem` and is not fatal. */
export function openInBrowser(url: string, onProblem: (text: string) => void): void {
  const [command = '', ...args] = openers[process.platform] ?? ['xdg-open'];
  const child = spawn(command, [...args, url], { stdio: 'ignore', detached: true });
  child.once('error', () => onProblem(`Could not open a browser. The console is at ${url}\n`));
  child.unref();
}
