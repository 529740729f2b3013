import { defaultExclude, defineConfig } from 'vitest/config';

const shared = {
  resolve: { conditions: ['skerry:source'] },
  ssr: { resolve: { conditions: ['skerry:source', 'node', 'import', 'module', 'default'] } },
};

const common = { retry: 0, setupFiles: ['./test/setup/no-stray-output.ts', './test/setup/seeded-properties.ts'] };

const inProcess = { ...common, maxWorkers: '100%', sequence: { groupOrder: 0 }, testTimeout: 30_000 };

/**
 * Packages without sockets and timers, whose tests leave nothing running. Their files share a process: to load and optimize
 * the modules anew for each would take a third of their time.
 */
const pure = ['checkers', 'crdt', 'raft', 'replica', 'simulator'].map((name) => `packages/${name}/src/**/*.test.ts`);

/** Real processes and disks: one file at a time, after the unit tests, with time to start and stop them. */
const processes = {
  ...common,
  fileParallelism: false,
  sequence: { groupOrder: 1 },
  testTimeout: 60_000,
  hookTimeout: 60_000,
};

/** Those that mostly wait, promise no times, and take whichever ports are free. */
const patient = ['link-nats', 'storage', 'simulator', 'versions', 'chart'].map(
  (name) => `test/integration/${name}/**/*.test.ts`,
);

/** Tests run on the sources: the private export condition `skerry:source` points every package at its `src`. */
export default defineConfig({
  ...shared,
  test: {
    projects: [
      { ...shared, test: { ...inProcess, name: 'pure', isolate: false, include: pure } },
      {
        ...shared,
        test: {
          ...inProcess,
          name: 'unit',
          exclude: [...defaultExclude, ...pure],
          include: ['packages/*/src/**/*.test.ts', 'test/{tidy,lib,faults,bench,planted,fuzz}/**/*.test.ts'],
        },
      },
      {
        ...shared,
        test: { ...processes, name: 'integration', include: ['test/integration/**/*.test.ts'], exclude: patient },
      },
      {
        ...shared,
        test: {
          ...processes,
          name: 'patient',
          fileParallelism: true,
          maxWorkers: 3,
          sequence: { groupOrder: 2 },
          include: patient,
        },
      },
    ],
  },
});
