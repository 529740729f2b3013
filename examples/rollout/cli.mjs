import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

const require = createRequire(import.meta.url);
const program = join(dirname(require.resolve('skerry/package.json')), require('skerry/package.json').bin.skerry);

/** Prints a `skerry` command, and runs it in this directory. */
export async function runSkerry(command, { endpoints, signal, exitCode = 0 }) {
  signal.throwIfAborted();
  console.log(`$ skerry ${command}`);
  const words = command.match(/"[^"]*"|\S+/g).map((word) => word.replaceAll('"', ''));
  const child = spawn(process.execPath, [program, ...words], {
    cwd: new URL('.', import.meta.url),
    env: { ...process.env, SKERRY_ENDPOINTS: endpoints.join(',') },
    stdio: ['ignore', 'inherit', 'inherit'],
  });
  const stop = () => child.kill();
  signal.addEventListener('abort', stop);
  const [code] = await once(child, 'close');
  signal.removeEventListener('abort', stop);
  if (code !== exitCode) throw new Error(`The command exited with ${code} instead of ${exitCode}.`);
}
