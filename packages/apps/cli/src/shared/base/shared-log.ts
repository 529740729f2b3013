import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { existsSync, fstatSync, writeSync } from 'node:fs';
import type { Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { isatty } from 'node:tty';
import { LogOutput, reopenWithoutBlocking, type LogOutputOptions } from '@skerry/processes';

const shell = '/bin/sh';
const bufferBytes = 256 * 1_024;
/** At the exit, a slow reader has two seconds. They are counted in polls, so that a pause of the machine does not use them up. */
const exitPollMs = 5;
const exitPollsMax = 400;

/**
 * Writes each line with one call, so that the output of other processes does not split it. A write fails while the stream is
 * full if another process has made it non-blocking. A signal to all processes of a service must not cost the last lines.
 */
const relayScript = `
trap '' HUP INT QUIT TERM
while IFS= read -r line; do
  until printf '%s\\n' "$line"; do kill -0 $PPID && command -p sleep 0.1 || exit; done
done`;

/**
 * Node.js makes the pipes and sockets of standard output and standard error non-blocking, for all processes that share them.
 * Most programs then lose output whenever the reader is slow. Only starting a child with those streams undoes that.
 */
export function restoreBlockingOutput(): void {
  const isAffected = [1, 2].map((fd) => fstatSync(fd)).some((stats) => stats.isFIFO() || stats.isSocket());
  if (isAffected && existsSync(shell)) spawnSync(shell, ['-c', ''], { env: {}, stdio: ['ignore', 1, 2] });
}

/**
 * A log on a standard stream that other processes share. It never waits for the reader, and never changes the stream's mode.
 *
 * Linux can open a pipe again with a mode of its own. For a socket, as under systemd, a terminal, or another user's pipe,
 * a shell does the waiting. A thread would not do, because a blocked thread keeps Node.js from exiting.
 */
export class SharedLog {
  readonly #fd: number;
  readonly #output: LogOutput;
  #relay: ChildProcess | null = null;

  constructor(fd: number, onRecovered: LogOutputOptions['onRecovered']) {
    const stats = fstatSync(fd);
    const own = stats.isFIFO() && process.platform === 'linux' ? reopenWithoutBlocking(fd) : null;
    const canBlock = own === null && (stats.isFIFO() || stats.isSocket() || isatty(fd));
    this.#fd = fd;
    this.#output = new LogOutput({
      write: canBlock && existsSync(shell) ? (bytes) => this.#toRelay(bytes) : (bytes) => writeSync(own ?? fd, bytes),
      bufferBytes,
      overflowReason: 'the reader of the log was too slow',
      onRecovered,
    });
  }

  /** Takes whole lines. */
  write(text: string): void {
    this.#output.write(text);
  }

  /** Waits briefly for the reader to take the last lines, and drops the rest. */
  async close(): Promise<void> {
    for (let polls = 0; polls < exitPollsMax; polls++) {
      if (!this.#output.isWaiting) {
        if (this.#relay === null) return;
        this.#relay.stdin?.end();
      }
      await delay(exitPollMs);
    }
    this.#relay?.kill('SIGKILL');
  }

  #toRelay(bytes: Uint8Array): number {
    const input = (this.#relay ??= this.#startRelay()).stdin;
    if (input?.writable !== true) throw new Error(`${shell}, which writes the log, is not running`);
    if (input.writableLength > 0) throw Object.assign(new Error('the reader is slow'), { code: 'EAGAIN' });
    input.write(bytes);
    return bytes.length;
  }

  /** If the relay ends, as it does when the reader has closed the stream, the next line starts another. */
  #startRelay(): ChildProcess {
    const relay = spawn(shell, ['-c', relayScript], {
      env: {},
      cwd: '/',
      detached: true,
      stdio: ['pipe', this.#fd, 'ignore'],
    });
    const forget = (): void => void (this.#relay === relay && (this.#relay = null));
    relay.on('error', forget).on('exit', forget).unref();
    (relay.stdin as Socket | null | undefined)?.on('error', () => {}).unref();
    return relay;
  }
}
