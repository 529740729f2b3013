import { spawn } from 'node:child_process';
import { adminUrl, type DevRegion } from './layout.ts';

/** The console URL of the first node. Every node serves the console. */
export function consoleUrl(regions: readonly DevRegion[]): string {
  const [first] = regions.flatMap(({ nodes }) => nodes);
  return first === undefined ? '' : `${adminUrl(first)}/`;
}

const openers: Partial<Record<NodeJS.Platform, readonly string[]>> = {
  darwin: ['open'],
  win32: ['cmd', '/c', 'start', ''],
};

/** Opens a URL in the default browser. A failure is reported to `onProblem` and is not fatal. */
export function openInBrowser(url: string, onProblem: (text: string) => void): void {
  const [command = '', ...args] = openers[process.platform] ?? ['xdg-open'];
  const child = spawn(command, [...args, url], { stdio: 'ignore', detached: true });
  child.once('error', () => onProblem(`Could not open a browser. The console is at ${url}\n`));
  child.unref();
}
