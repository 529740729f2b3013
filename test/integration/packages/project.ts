import { readdirSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { outputOf, Program } from '../../support/harness/program.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';

export const repository: string = fileURLToPath(new URL('../../..', import.meta.url));

/** The files that `npm run pack` has written. */
export function tarballs(): string[] {
  const directory = join(repository, 'dist', 'packages');
  return readdirSync(directory).map((name) => join(directory, name));
}

/** A user's project: an empty directory outside the repository. */
export class Project {
  readonly folder: string = createTestDirectory('project');
  readonly #programs: Program[] = [];

  constructor() {
    this.write('package.json', JSON.stringify({ name: 'project', private: true, type: 'module' }));
  }

  write(file: string, text: string): void {
    writeFileSync(join(this.folder, file), text);
  }

  /** Resolves to what the program printed; rejects with all it said if it fails. */
  run(program: string, ...args: readonly string[]): Promise<string> {
    return outputOf(this.start(program, ...args));
  }

  start(program: string, ...args: readonly string[]): Program {
    // Of the npm that runs these tests nothing is passed on, nor which cluster its user has.
    const hidden = Object.keys(process.env).filter((name) => /^(npm_|SKERRY_|VITE)/.test(name));
    const env: NodeJS.ProcessEnv = Object.fromEntries(hidden.map((name) => [name, undefined]));
    if (/^np[mx]$/.test(program))
      env['NODE_EXTRA_CA_CERTS'] = process.env['NODE_EXTRA_CA_CERTS'] ?? process.env['SKERRY_TEST_EXTRA_CA_CERTS'];
    const started = new Program([program, ...args], { cwd: this.folder, env, isAttached: true });
    this.#programs.push(started);
    return started;
  }

  /** Packs the packages of this checkout, and installs all of them with npm. */
  async installPacked(): Promise<void> {
    await this.run(process.execPath, join(repository, 'infra', 'run.mjs'), 'pack', '--only', 'packages');
    await this.run('npm', 'install', '--no-audit', '--no-fund', '--prefer-offline', ...tarballs());
  }

  /** Starts a dev cluster with the installed CLI, and waits until it is ready. `nodes` lists the size of each region. */
  async startDev(basePort: number, nodes = '1'): Promise<void> {
    const flags = ['--regions', String(nodes.split(',').length), '--nodes', nodes, '--base-port', String(basePort)];
    await this.start(this.bin('skerry'), 'dev', ...flags).prints('Ready');
  }

  /** A program of the project's own `node_modules/.bin`. */
  bin(name: string): string {
    return join(this.folder, 'node_modules', '.bin', name);
  }

  async remove(): Promise<void> {
    for (const program of this.#programs) program.signal('SIGTERM');
    await Promise.all(this.#programs.map(({ ended }) => ended));
    removeTestDirectory(this.folder);
  }
}

/** TypeScript and vite of this repository; they look for packages where the project is. */
export const tsc: string = join(repository, 'node_modules', 'typescript', 'bin', 'tsc');
export const vite: string = join(
  createRequire(join(repository, 'packages', 'apps', 'console', 'package.json')).resolve('vite/package.json'),
  '..',
  'bin',
  'vite.js',
);
