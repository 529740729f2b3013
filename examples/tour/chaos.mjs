// Injects faults into the dev cluster of the current directory, or of SKERRY_DATA.
import { execFile } from 'node:child_process';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';

const require = createRequire(import.meta.url);
const program = join(dirname(require.resolve('skerry/package.json')), require('skerry/package.json').bin.skerry);

/** Runs `skerry chaos` with each command line, and exits with the CLI's message if one fails. */
export async function chaos(...commands) {
  for (const command of commands) {
    try {
      await promisify(execFile)(process.execPath, [program, 'chaos', ...command.split(' ')]);
    } catch (error) {
      console.error(`skerry chaos ${command} failed:\n${(error.stderr || error.message).trim()}`);
      process.exit(1);
    }
  }
}

/** Restores all links, and the nodes of region-1. */
export function repair() {
  return chaos('heal --no-wait', 'start-region region-1');
}
