import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { createTestDirectory, removeTestDirectory } from '../../lib/directories.mjs';

/** The command line, bundled as people install it. */
export const entry: string = fileURLToPath(new URL('../../../dist/skerry/skerry.cjs', import.meta.url));

export interface CommandResult {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

/** Runs `skerry dev` and commands against it as child processes. By default, the cluster is one region of three nodes. */
export class DevProcess {
  readonly folder: string = createTestDirectory('dev');
  readonly process: ChildProcess;
  readonly ended: Promise<number | null>;
  /** Variables that {@link skerry} adds to the environment of this process. */
  commandEnv: Readonly<Record<string, string>> = {};
  #out = '';
  #err = '';

  constructor(
    basePort: number,
    flags: readonly string[] = ['--regions', '1', '--nodes', '3'],
    env: Readonly<Record<string, string>> = {},
  ) {
    const args = [entry, 'dev', ...flags, '--base-port', String(basePort), '--data', this.folder, '-o', 'json'];
    this.process = spawn(process.execPath, args, {
      env: { ...process.env, ...env },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    this.process.stdout?.on('data', (data: Buffer) => (this.#out += data.toString()));
    this.process.stderr?.on('data', (data: Buffer) => (this.#err += data.toString()));
    this.ended = once(this.process, 'exit').then(([code]) => code as number | null);
  }

  get out(): string {
    return this.#out;
  }

  get err(): string {
    return this.#err;
  }

  /** Waits for the ready line. Rejects with the error output of the process if it exits first. */
  async ready(): Promise<void> {
    const line = new Promise<void>((resolve) => {
      this.process.stdout?.on('data', () => {
        if (this.#out.includes('\n')) resolve();
      });
    });
    const end = this.ended.then((code) => {
      throw new Error(`skerry dev ended with ${code}: ${this.#err}`);
    });
    await Promise.race([line, end]);
  }

  /** Runs one command line against this cluster. */
  async skerry(...args: readonly string[]): Promise<CommandResult> {
    const child = spawn(process.execPath, [entry, ...args], {
      env: { ...process.env, SKERRY_DATA: this.folder, ...this.commandEnv },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const out: Buffer[] = [];
    const err: Buffer[] = [];
    child.stdout.on('data', (data: Buffer) => out.push(data));
    child.stderr.on('data', (data: Buffer) => err.push(data));
    const [code] = (await once(child, 'close')) as [number | null];
    return { code, out: Buffer.concat(out).toString(), err: Buffer.concat(err).toString() };
  }

  nodes(): { name: string; state: string; pid: number | null; client: string; admin: string }[] {
    const state = JSON.parse(readFileSync(join(this.folder, 'dev.json'), 'utf8')) as {
      regions: { nodes: ReturnType<DevProcess['nodes']> }[];
    };
    return state.regions.flatMap((region) => region.nodes);
  }

  pids(): number[] {
    return this.nodes().flatMap(({ pid }) => pid ?? []);
  }

  async stop(): Promise<void> {
    if (this.process.exitCode === null && this.process.signalCode === null) this.process.kill('SIGTERM');
    await this.ended;
    removeTestDirectory(this.folder);
  }
}

export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}
