import { subscribe } from 'node:diagnostics_channel';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { commandNamed } from './startup/command-named.ts';
import type * as Program from './index.ts';
import { holdHangUp } from './commands/server/hang-up.ts';
import { CompiledCode } from './startup/compiled-code.ts';
import { collectAtFirstRest } from './startup/first-collection.ts';
import { fitHeapToMemoryLimit } from './startup/heap-size.ts';
import { nodejsRefusal } from './startup/nodejs-version.ts';
import { setServerFlags } from './startup/server-flags.ts';

/** A node that has stopped exits after this time, even if a library has left a timer or a socket open. */
const stoppedNodeExitMs = 1_000;

/**
 * The entry point of the bundled program. `folder` is the bundle's directory, which has `command.cjs` for the CLI and
 * `server.cjs` for a node.
 */
export async function start(folder: string): Promise<void> {
  const refusal = nodejsRefusal(process.versions.node);
  if (refusal !== null) {
    process.stderr.write(`skerry: ${refusal}\n`);
    process.exit(1);
  }
  const name = commandNamed(process.argv.slice(2));
  const isServer = name === 'server';
  if (isServer) fitHeapToMemoryLimit();
  if (isServer) holdHangUp();
  // Set the flags before anything is compiled, because cached code is only valid for the same flags.
  if (isServer) setServerFlags();
  const code = new CompiledCode(folder, /^[a-z]+$/.test(name) ? name : 'help', [
    join(folder, 'compiled'),
    join(process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'skerry'),
  ]);
  // A `skerry server` that accepts no connection, as with --help, has not run the code that a node needs.
  let hasRunUsualCode = !isServer;
  if (isServer) subscribe('net.server.socket', () => void (hasRunUsualCode = true));
  // Saving blocks the process for longer than an election timeout, so it waits for the exit. It also needs success, or each
  // mistyped command name would leave a cache file.
  process.once('exit', (exitCode) => {
    if (exitCode === 0 && hasRunUsualCode) code.saveCache();
  });
  const program = code.load(isServer ? 'server.cjs' : 'command.cjs') as typeof Program;
  if (isServer) collectAtFirstRest();
  await program.main();
  if (isServer) setTimeout(() => process.exit(), stoppedNodeExitMs).unref();
}
