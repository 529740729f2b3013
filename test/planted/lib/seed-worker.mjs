// Runs seeds on the simulator of the working directory, for `Runner`.
import { pathToFileURL } from 'node:url';

const { adjustOfFlags, runSeed } = await import(pathToFileURL('packages/verification/simulator/dist/index.js').href);

/** @param {import('./runner.ts').SeedRequest} request */
async function serve({ seed, flags, mutation }) {
  Reflect.set(globalThis, 'skerryMutation', mutation);
  const { violations } = await runSeed(seed, { adjust: adjustOfFlags(flags) });
  process.send?.(violations.slice(0, 50));
}

process.on('message', (request) => void serve(/** @type {import('./runner.ts').SeedRequest} */ (request)));
