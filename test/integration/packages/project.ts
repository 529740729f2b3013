import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { createTestDirectory, removeTestDirectory } from '../../lib/directories.mjs';

export const repository: string = fileURLToPath(new URL('../../..', import.meta.url));

/** A user's project: an empty directory outside the repository. */
export class Project {
  readonly folder: string = createTestDirectory('project');
  readonly #running = new Set<ChildProcess>();

  constructor() {
    this.write('package.json', JSON.stringify({ name: 'project', private: true, type: 'module' }));
  }

  write(file: string, text: string): void {
    writeFileSync(join(this.folder, file), text);
  }

  /** Resolves to what the program printed; rejects with all it said if it fails. */
  async run(program: string, ...args: readonly string[]): Promise<string> {
    const child = this.start(program, ...args);
    const out: Buffer[] = [];
    const all: Buffer[] = [];
    child.stdout?.on('data', (data: Buffer) => {
      out.push(data);
      all.push(data);
    });
    child.stderr?.on('data', (data: Buffer) => all.push(data));
    const [code] = (await once(child, 'close')) as [number | null];
    if (code !== 0)
      throw new Error(`${program} ${args.join(' ')} ended with ${code}:\n${Buffer.concat(all).toString()}`);
    return Buffer.concat(out).toString();
  }

  start(program: string, ...args: readonly string[]): ChildProcess {
    // Of the npm that runs these tests nothing is passed on, nor which cluster its user has.
    const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(npm_|SKERRY_|VITE)/.test(name)));
    if (/^np[mx]$/.test(program)) env['NODE_EXTRA_CA_CERTS'] ??= process.env['SKERRY_TEST_EXTRA_CA_CERTS'];
    const child = spawn(program, args, { cwd: this.folder, env, stdio: ['ignore', 'pipe', 'pipe'] });
    this.#running.add(child);
    child.once('exit', () => this.#running.delete(child));
    return child;
  }

  /** Starts one node with the installed CLI, and waits until it is ready. */
  async startDev(basePort: number): Promise<void> {
    const dev = this.start(
      this.bin('skerry'),
      'dev',
      '--regions',
      '1',
      '--nodes',
      '1',
      '--base-port',
      String(basePort),
    );
    await new Promise<void>((resolve, reject) => {
      dev.stdout?.on('data', (data: Buffer) => {
        if (data.toString().includes('Ready')) resolve();
      });
      dev.once('exit', (code) => reject(new Error(`skerry dev ended with ${code}`)));
    });
  }

  /** A program of the project's own `node_modules/.bin`. */
  bin(name: string): string {
    return join(this.folder, 'node_modules', '.bin', name);
  }

  async remove(): Promise<void> {
    await Promise.all(
      [...this.#running].map((child) => {
        child.kill('SIGTERM');
        return once(child, 'exit');
      }),
    );
    removeTestDirectory(this.folder);
  }
}

/** TypeScript and vite of this repository; they look for packages where the project is. */
export const tsc: string = join(repository, 'node_modules', 'typescript', 'bin', 'tsc');
export const vite: string = join(
  createRequire(join(repository, 'packages', 'console', 'package.json')).resolve('vite/package.json'),
  '..',
  'bin',
  'vite.js',
);
