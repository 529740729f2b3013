import { homedir } from 'node:os';
import { join } from 'node:path';
import { commandNamed } from './command-named.ts';
import { CompiledCode } from './compiled-code.ts';
import type * as Program from './index.ts';
import { holdHangUp } from './server/hang-up.ts';
import { setServerFlags } from './server-flags.ts';

/** A node has run by then what it runs all the time. */
const serverKeepAfterMs = 15_000;

/** The entry of the bundled program: `folder` is the bundle's, where the command line is `command.cjs` and a node `server.cjs`. */
export function start(folder: string): Promise<void> {
  const name = commandNamed(process.argv.slice(2));
  const isServer = name === 'server';
  if (isServer) holdHangUp();
  // Before anything is compiled: the flags are part of what compiled code is good for.
  if (isServer) setServerFlags();
  const code = new CompiledCode(folder, /^[a-z]+$/.test(name) ? name : 'help', [
    join(folder, 'compiled'),
    join(process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'skerry'),
  ]);
  if (isServer) {
    setTimeout(() => {
      code.keep();
    }, serverKeepAfterMs).unref();
  } else {
    // A word that is no command ends with another code, and would leave a file for each slip.
    process.once('exit', (exitCode) => {
      if (exitCode === 0) code.keep();
    });
  }
  const program = code.load(isServer ? 'server.cjs' : 'command.cjs') as typeof Program;
  return program.main();
}
