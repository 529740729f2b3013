import type { ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createTestDirectory, removeTestDirectory } from '../directories.mjs';
import { startCli, type CommandResult } from './cli.ts';
import type { Program } from './program.ts';

/** `skerry dev` has its own limit, and exits with the reason. */
const readyMsMax = 600_000;

/** Runs `skerry dev` and commands against it as child processes. By default, the cluster is one region of three nodes. */
export class DevProcess {
  readonly folder: string = createTestDirectory('dev');
  readonly process: ChildProcess;
  /** The exit code, or null if a signal ended the process. */
  readonly ended: Promise<number | null>;
  /** Variables that {@link skerry} adds to the environment of this process. */
  commandEnv: Readonly<Record<string, string>> = {};
  readonly #program: Program;

  constructor(
    basePort: number,
    flags: readonly string[] = ['--regions', '1', '--nodes', '3'],
    env: Readonly<Record<string, string>> = {},
  ) {
    const args = ['dev', ...flags, '--base-port', String(basePort), '--data', this.folder, '-o', 'json'];
    this.#program = startCli(args, { env, isAttached: true });
    this.process = this.#program.child;
    this.ended = this.#program.ended.then(() => this.process.exitCode);
  }

  get out(): string {
    return this.#program.stdout;
  }

  get err(): string {
    return this.#program.stderr;
  }

  /** Waits for the ready line. Rejects with the output of the process if it exits first. */
  async ready(): Promise<void> {
    await this.#program.until('the ready line', () => this.out.includes('\n'), readyMsMax);
  }

  /** Runs one command line against this cluster. */
  async skerry(...args: readonly string[]): Promise<CommandResult> {
    const command = startCli(args, { env: { SKERRY_DATA: this.folder, ...this.commandEnv }, isAttached: true });
    const { stdout, stderr } = await command.ended;
    return { code: command.child.exitCode, out: stdout, err: stderr };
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
    this.#program.signal('SIGTERM');
    await this.ended;
    removeTestDirectory(this.folder);
  }
}
