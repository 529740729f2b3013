import { homedir } from 'node:os';
import { join } from 'node:path';
import { commandNamed } from './arguments/command-named.ts';
import type * as Program from './index.ts';
import { holdHangUp } from './server/hang-up.ts';
import { CompiledCode } from './startup/compiled-code.ts';
import { fitHeapToMemoryLimit } from './startup/heap-size.ts';
import { nodejsRefusal } from './startup/nodejs-version.ts';
import { setServerFlags } from './startup/server-flags.ts';

/** The delay before a node saves its code cache. By then it has run all its common code paths. */
const serverSaveCacheAfterMs = 15_000;

/**
 * The entry point of the bundled program. `folder` is the bundle's directory, which has `command.cjs` for the CLI and
 * `server.cjs` for a node.
 */
export function start(folder: string): Promise<void> {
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
  if (isServer) {
    setTimeout(() => {
      code.saveCache();
    }, serverSaveCacheAfterMs).unref();
  } else {
    // Save only on success. Otherwise each mistyped command name would leave a cache file.
    process.once('exit', (exitCode) => {
      if (exitCode === 0) code.saveCache();
    });
  }
  const program = code.load(isServer ? 'server.cjs' : 'command.cjs') as typeof Program;
  return program.main();
}
