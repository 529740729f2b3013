import { execFileSync, spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { createInterface } from 'node:readline';
import { createTestDirectory, removeTestDirectory } from '../../lib/directories.mjs';

const root = fileURLToPath(new URL('../../..', import.meta.url));
export const childPath: string = fileURLToPath(new URL('./child.mjs', import.meta.url));

/** What a storage is opened with, here and in a {@link Child}: so small that many files go by. */
export const journalFileBytes: number = 64 * 1_024;

/** Brings the build that the children run up to date; what other packages have wrong does not matter here. */
export function buildStorage(): void {
  spawnSync(join(root, 'node_modules/.bin/tsc'), ['-b', 'packages/storage-lmdb'], { cwd: root, stdio: 'ignore' });
  if (!existsSync(join(root, 'packages/storage-lmdb/dist/index.js')))
    throw new Error('packages/storage-lmdb is not built');
}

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
