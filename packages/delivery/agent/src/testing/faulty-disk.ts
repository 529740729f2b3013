import { systemDisk, type Disk } from '../disk.ts';

type Operation = keyof Disk;

/** The operations that fail on a full disk. */
export const allocating: ReadonlySet<Operation> = new Set(['mkdir', 'create', 'append', 'link', 'symlink']);

export function diskError(code: string): Error {
  return Object.assign(new Error(`${code}: injected`), { code });
}

/** A real disk that calls `before` ahead of each operation, which may throw in its place. It never waits for the device. */
export function observedDisk(before: (operation: Operation, args: readonly unknown[]) => void): Disk {
  const quick: Disk = { ...systemDisk, sync: async () => {} };
  const entries = Object.entries(quick).map(([name, operation]: [string, (...args: unknown[]) => unknown]) => {
    const run = (...args: unknown[]): unknown => {
      before(name as Operation, args);
      return operation(...args);
    };
    return [name, name === 'sync' ? async (...args: unknown[]) => run(...args) : run];
  });
  return Object.fromEntries(entries) as Disk;
}
