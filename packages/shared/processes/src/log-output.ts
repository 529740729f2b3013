import { constants, openSync } from 'node:fs';
import { Fifo } from '@skerry/base';

/** Writes some of `bytes` without waiting, and returns how many. Throws the operating system's error. */
export type WriteBytes = (bytes: Uint8Array) => number;

export interface LogOutputOptions {
  readonly write: WriteBytes;
  /** The maximum bytes of log lines that are buffered for a slow reader. */
  readonly bufferBytes: number;
  /** The reason for `onRecovered` after that buffer was full. */
  readonly overflowReason: string;
  /** Called once the output works again after lines were dropped. */
  readonly onRecovered: (dropped: number, reason: string) => void;
}

const retryMs = 20;

/** A log destination that never blocks or fails its process: a line that cannot be written is dropped and counted. */
export class LogOutput {
  readonly #options: LogOutputOptions;
  readonly #lines = new Fifo<Uint8Array>();
  /** The rest of a partly written line. It is never dropped, so that every line stays valid JSON. */
  #remainder: Uint8Array | null = null;
  #bufferedBytes = 0;
  #retryTimer: NodeJS.Timeout | null = null;
  #reportedCount = 0;
  #dropReason = '';
  /** Lines dropped since the start. */
  dropped = 0;

  constructor(options: LogOutputOptions) {
    this.#options = options;
  }

  /** Lines are waiting for the reader. */
  get isWaiting(): boolean {
    return this.#retryTimer !== null;
  }

  write(line: string): void {
    const bytes = Buffer.from(line);
    if (this.#bufferedBytes > 0 && this.#bufferedBytes + bytes.length > this.#options.bufferBytes) {
      this.dropped++;
      this.#dropReason = this.#options.overflowReason;
      return;
    }
    this.#lines.push(bytes);
    this.#bufferedBytes += bytes.length;
    if (this.#retryTimer === null) this.#flush();
  }

  /** Gives a slow reader up to `msMax` to take the last lines. It blocks, so it is only for a process that is exiting. */
  drain(msMax: number): void {
    const never = new Int32Array(new SharedArrayBuffer(4));
    for (let waitedMs = 0; this.#flush() && waitedMs < msMax; waitedMs += retryMs) Atomics.wait(never, 0, 0, retryMs);
  }

  /** Returns true if lines are waiting for the reader. */
  #flush(): boolean {
    if (this.#retryTimer !== null) clearTimeout(this.#retryTimer);
    this.#retryTimer = null;
    try {
      while (this.#bufferedBytes > 0) this.#writeSome();
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      if (code === 'EAGAIN') this.#retryTimer = setTimeout(() => this.#flush(), retryMs).unref();
      else this.#dropBuffered(message);
      return code === 'EAGAIN';
    }
    const unreported = this.dropped - this.#reportedCount;
    this.#reportedCount = this.dropped;
    if (unreported > 0) this.#options.onRecovered(unreported, this.#dropReason);
    return false;
  }

  #writeSome(): void {
    const bytes = this.#remainder ?? (this.#lines.peek() as Uint8Array);
    const count = this.#options.write(bytes);
    this.#bufferedBytes -= count;
    if (this.#remainder === null) this.#lines.shift();
    this.#remainder = count === bytes.length ? null : bytes.subarray(count);
  }

  #dropBuffered(reason: string): void {
    this.#dropReason = reason;
    this.dropped += this.#lines.size;
    this.#lines.clear();
    this.#bufferedBytes = this.#remainder?.length ?? 0;
  }
}

/**
 * Opens a pipe or a terminal again, in non-blocking mode. Any process that shares a descriptor can change its mode, but
 * a new descriptor has a mode of its own. Returns null on failure, for example if another user owns the pipe.
 */
export function reopenWithoutBlocking(fd: number): number | null {
  try {
    return openSync(`/dev/fd/${fd}`, constants.O_WRONLY | constants.O_NONBLOCK | constants.O_NOCTTY);
  } catch {
    return null;
  }
}
