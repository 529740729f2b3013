import { execFileSync, spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { createInterface } from 'node:readline';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';

export const childPath: string = fileURLToPath(new URL('./child.mjs', import.meta.url));

/** What a storage is opened with, here and in a {@link Child}: so small that many files go by. */
export const journalFileBytes: number = 64 * 1_024;

export function hasCommand(name: string): boolean {
  return spawnSync('which', [name]).status === 0;
}

/** Mounts a dedicated tmpfs on a new directory. Returns null if this user may not mount. */
export function mountTmpfs(bytes: number): { readonly folder: string; unmount(): void } | null {
  const folder = createTestDirectory('storage');
  if (spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${bytes}`, 'tmpfs', folder]).status !== 0) {
    removeTestDirectory(folder);
    return null;
  }
  return {
    folder,
    unmount: () => {
      execFileSync('umount', [folder]);
      removeTestDirectory(folder);
    },
  };
}

/** A child whose printed lines are kept, and its end. */
export class Child {
  readonly lines: string[] = [];
  readonly process: ChildProcess;
  readonly #ended: Promise<void>;

  constructor(command: string, args: readonly string[], env: Readonly<Record<string, string>> = {}) {
    this.process = spawn(command, args, { stdio: ['ignore', 'pipe', 'ignore'], env: { ...process.env, ...env } });
    if (this.process.stdout === null) throw new Error('the child has no output');
    const reader = createInterface(this.process.stdout);
    reader.on('line', (line) => this.lines.push(line));
    const exited = new Promise<void>((resolve) => this.process.once('exit', () => resolve()));
    const read = new Promise<void>((resolve) => reader.once('close', resolve));
    this.#ended = Promise.all([exited, read]).then(() => {});
  }

  end(): Promise<void> {
    return this.#ended;
  }
}
