import { spawn, type ChildProcess } from 'node:child_process';
import { compatProgram, executableOf } from '../../../infra/lib/compat-programs.mjs';
import { until } from '../../faults/lib/until.ts';

/** The executable of a program that `infra/lib/compat-programs.mjs` lists. */
export function programPath(name: string): string {
  return executableOf(compatProgram(name));
}

export interface ProgramOptions {
  /** The working directory, and the program's `HOME`. */
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
  /** Standard input. Without it, the input stays open. */
  readonly input?: string;
  /** Called when the program is killed, to end children that have left its process group. */
  readonly onKill?: () => void;
}

export interface ProgramResult {
  /** The exit code, or the signal that ended the program. */
  readonly code: number | string;
  readonly stdout: string;
  readonly stderr: string;
}

const running = new Set<Program>();

function killAll(): void {
  for (const program of running) void program.kill();
}

// The programs have their own process groups, so the signal that interrupts a test run does not reach them.
process.on('exit', killAll);
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.once(signal, () => {
    killAll();
    process.kill(process.pid, signal);
  });
}

/** A process in its own process group. It inherits only `PATH`, so no proxy, token or address of the user reaches it. */
export class Program {
  readonly command: readonly string[];
  readonly ended: Promise<ProgramResult>;
  stdout = '';
  stderr = '';
  readonly #child: ChildProcess;
  readonly #onKill: (() => void) | undefined;

  constructor(command: readonly string[], { cwd, env, input, onKill }: ProgramOptions = {}) {
    const [file = '', ...args] = command;
    this.command = command;
    this.#onKill = onKill;
    this.#child = spawn(file, args, {
      cwd,
      detached: true,
      // CHECKPOINT_DISABLE turns off the update checks of HashiCorp's programs.
      env: { PATH: process.env['PATH'], HOME: cwd, CHECKPOINT_DISABLE: '1', ...env },
    });
    this.#child.stdout?.setEncoding('utf8').on('data', (text: string) => (this.stdout += text));
    this.#child.stderr?.setEncoding('utf8').on('data', (text: string) => (this.stderr += text));
    this.#child.on('error', (error) => (this.stderr += error.message));
    // A program may exit without reading its input.
    this.#child.stdin?.on('error', () => {});
    if (input !== undefined) this.#child.stdin?.end(input);
    running.add(this);
    this.ended = new Promise((resolve) => {
      this.#child.once('close', (code, signal) => {
        running.delete(this);
        resolve({ code: code ?? signal ?? 'unknown', stdout: this.stdout, stderr: this.stderr });
      });
    });
  }

  get isRunning(): boolean {
    return running.has(this);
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
    this.#child.kill(signal);
  }

  /** Kills the program and its children. */
  async kill(): Promise<void> {
    if (this.isRunning && this.#child.pid !== undefined) {
      signalIfAlive(-this.#child.pid, 'SIGKILL');
      this.#onKill?.();
    }
    await this.ended;
  }

  /** The command and the end of its output. */
  describe(): string {
    return `$ ${this.command.join(' ')}\n${this.stdout.slice(-4_000)}${this.stderr.slice(-4_000)}`;
  }
}

/** Resolves to the standard output of a program that exits with 0, and rejects otherwise. */
export async function outputOf(program: Program): Promise<string> {
  const { code, stdout } = await program.ended;
  if (code !== 0) throw new Error(`the program exited with ${code}\n${program.describe()}`);
  return stdout;
}

/** Signals a process, or a process group if `pid` is negative. */
export function signalIfAlive(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}
