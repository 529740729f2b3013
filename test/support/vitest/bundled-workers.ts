import childProcess from 'node:child_process';
import { syncBuiltinESMExports } from 'node:module';
import { fileURLToPath } from 'node:url';

/* A node in the test's process starts the bundle's validation worker, which loads four times as fast as its modules. */
const modules = fileURLToPath(
  new URL('../../../packages/apps/server/dist/delivery/checks/schemas/validator/validation-worker.js', import.meta.url),
);
const bundled = fileURLToPath(new URL('../../../dist/skerry/validation-worker.mjs', import.meta.url));

// This file runs again for each test file that shares a process.
const isPatched = Symbol.for('skerry.bundled-workers');
if (!(isPatched in globalThis)) {
  childProcess.fork = new Proxy(childProcess.fork, {
    apply: (fork, self, [path, ...rest]: unknown[]) =>
      Reflect.apply(fork, self, [path === modules ? bundled : path, ...rest]) as unknown,
  });
  syncBuiltinESMExports();
}
Reflect.set(globalThis, isPatched, true);
