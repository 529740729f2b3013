import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished } from 'vitest';
import { skerryBin } from '../../harness/cli.ts';

export const skerry: readonly string[] = [process.execPath, skerryBin];

/** A program that is killed when the test ends. */
export class Program {
  readonly process: ChildProcess;
  /** The exit code, or the signal that ended the program. */
  readonly ended: Promise<unknown>;
  /** Both standard output and standard error. */
  output = '';

  constructor([command = '', ...args]: readonly string[], env: Readonly<Record<string, string>> = {}) {
    // Its own session separates the program from the terminal of the test run, which changes the meaning of SIGHUP.
    this.process = spawn(command, args, { detached: true, env: { PATH: process.env['PATH'], ...env } });
    for (const stream of [this.process.stdout, this.process.stderr])
      stream?.on('data', (data: Buffer) => (this.output += data.toString()));
    this.ended = once(this.process, 'close').then(([code, signal]: unknown[]) => code ?? signal);
    onTestFinished(() => this.kill());
  }

  /** Waits for the text, and fails if the program ends without it. */
  async prints(text: string): Promise<void> {
    let hasEnded = false;
    void this.ended.then(() => (hasEnded = true));
    await expect.poll(() => hasEnded || this.output.includes(text), { timeout: 60_000, interval: 10 }).toBe(true);
    expect(this.output).toContain(text);
  }

  async kill(): Promise<void> {
    this.process.kill('SIGKILL');
    await this.ended;
  }
}

export { temporaryDirectory } from '../../harness/cleanup.ts';
export { singleNode } from '../../harness/settings.ts';
