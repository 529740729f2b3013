import childProcess from 'node:child_process';
import { syncBuiltinESMExports } from 'node:module';
import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';

const pathOf = (fromRoot: string): string => fileURLToPath(new URL(`../../../${fromRoot}`, import.meta.url));

/** A node in the test's process starts the bundle's workers, which load several times as fast as their modules. */
const bundled = new Map<unknown, string>(
  ['delivery/checks/schemas/validator/validation-worker', 'documents/document-worker'].map((worker) => [
    pathOf(`packages/apps/server/dist/${worker}.js`),
    pathOf(`dist/skerry/${basename(worker)}.mjs`),
  ]),
);

// This file runs again for each test file that shares a process.
const isPatched = Symbol.for('skerry.bundled-workers');
if (!(isPatched in globalThis)) {
  childProcess.fork = new Proxy(childProcess.fork, {
    apply: (fork, self, [path, ...rest]: unknown[]) =>
      Reflect.apply(fork, self, [bundled.get(path) ?? path, ...rest]) as unknown,
  });
  syncBuiltinESMExports();
}
Reflect.set(globalThis, isPatched, true);
