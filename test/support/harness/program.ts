import type { ChildProcess } from 'node:child_process';
import { inheritedEnv, killChild, spawnChild, type ChildOptions } from './spawn.ts';
import { until } from './until.ts';

export interface ProgramOptions extends Pick<ChildOptions, 'onKill'> {
  /** The working directory, and the program's `HOME`. */
  readonly cwd?: string;
  /** Added to the inherited variables. `undefined` removes a variable. */
  readonly env?: Readonly<NodeJS.ProcessEnv>;
  /** Standard input. Without it, the input stays open. */
  readonly input?: string;
  /** The program shares the environment and the process group of this process, and has no standard input. */
  readonly isAttached?: boolean;
}

export interface ProgramResult {
  /** The exit code, or the signal that ended the program. */
  readonly code: number | string;
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * A process whose output is captured. By default it has its own process group and inherits only `PATH`, so no proxy, token or
 * address of the user reaches it.
 */
export class Program {
  readonly command: readonly string[];
  readonly child: ChildProcess;
  readonly ended: Promise<ProgramResult>;
  stdout = '';
  stderr = '';
  /** Both streams, in the order of their arrival. */
  output = '';
  #isRunning = true;

  constructor(command: readonly string[], { cwd, env, input, onKill, isAttached = false }: ProgramOptions = {}) {
    this.command = command;
    // CHECKPOINT_DISABLE turns off the update checks of HashiCorp's programs.
    const baseEnv = isAttached ? inheritedEnv() : { PATH: process.env['PATH'], HOME: cwd, CHECKPOINT_DISABLE: '1' };
    this.child = spawnChild(command, {
      cwd,
      onKill,
      detached: !isAttached,
      env: { ...baseEnv, ...env },
      stdio: [isAttached ? 'ignore' : 'pipe', 'pipe', 'pipe'],
    });
    for (const stream of ['stdout', 'stderr'] as const)
      this.child[stream]?.setEncoding('utf8').on('data', (text: string) => this.#record(stream, text));
    this.child.on('error', (error) => this.#record('stderr', error.message));
    // A program may exit without reading its input.
    this.child.stdin?.on('error', () => {});
    if (input !== undefined) this.child.stdin?.end(input);
    this.ended = new Promise((resolve) => {
      this.child.once('close', (code, signal) => {
        this.#isRunning = false;
        resolve({ code: code ?? signal ?? 'unknown', stdout: this.stdout, stderr: this.stderr });
      });
    });
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  /** Waits until `condition` holds. If the program ends first or the time runs out, the error includes its output. */
  async until<T>(
    what: string,
    condition: () => T | Promise<T>,
    timeoutMs = 60_000,
  ): Promise<NonNullable<Exclude<T, false>>> {
    const check = async (): Promise<T> => {
      const wasRunning = this.isRunning;
      const value = await condition();
      if (!wasRunning && !value) throw new Error(`the program ended before ${what}`);
      return value;
    };
    try {
      return await until(what, check, timeoutMs);
    } catch (error) {
      throw new Error(`${(error as Error).message}\n${this.describe()}`, { cause: error });
    }
  }

  /** Waits for the text on standard output or standard error. */
  async prints(text: string): Promise<void> {
    await this.until(
      `the output ${JSON.stringify(text)}`,
      () => this.stdout.includes(text) || this.stderr.includes(text),
    );
  }

  /** Signals the program, but not its children. */
  signal(signal: NodeJS.Signals): void {
    this.child.kill(signal);
  }

  /** Kills the program, and its children unless it is attached. */
  async kill(): Promise<void> {
    killChild(this.child);
    await this.ended;
  }

  /** The command and the end of its output. */
  describe(): string {
    return `$ ${this.command.join(' ')}\n${this.stdout.slice(-4_000)}${this.stderr.slice(-4_000)}`;
  }

  #record(stream: 'stdout' | 'stderr', text: string): void {
    this[stream] += text;
    this.output += text;
  }
}

/** Resolves to the standard output of a program that exits with 0, and rejects otherwise. */
export async function outputOf(program: Program): Promise<string> {
  const { code, stdout } = await program.ended;
  if (code !== 0) throw new Error(`the program exited with ${code}\n${program.describe()}`);
  return stdout;
}
