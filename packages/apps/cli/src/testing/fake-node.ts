import { createTestDirectory, removeTestDirectory } from '../../../../../test/support/directories.mjs';

/** Fake programs that replace `skerry server` in tests. */
export const fakePrograms = {
  /** Exits on SIGTERM, or when its supervisor exits. */
  obedient:
    "process.on('disconnect', () => process.exit(0)); process.on('SIGTERM', () => process.exit(0)); console.log('up');",
  /** Exits only on SIGKILL. */
  stubborn:
    "process.on('disconnect', () => {}); process.on('SIGTERM', () => console.log('no')); setInterval(() => {}, 1e6); console.log('up');",
  /** Exits immediately with an error message. */
  broken: "console.error('no such luck'); process.exit(65);",
} as const;

export function fakeCommand(program: string): { command: string; args: string[] } {
  // After `--`, extra arguments go to the program and not to Node.
  return { command: process.execPath, args: ['-e', program, '--'] };
}

/** Creates a directory for one test, which is removed on disposal. */
export function temporaryFolder(): { readonly path: string; [Symbol.dispose](): void } {
  const path = createTestDirectory('cli');
  return {
    path,
    [Symbol.dispose]: () => {
      removeTestDirectory(path);
    },
  };
}

/** Resolves when `condition` holds. Only the test's timeout limits the wait. */
export async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise((resolve) => setImmediate(resolve));
}
