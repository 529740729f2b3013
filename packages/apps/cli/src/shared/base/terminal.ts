import { once, setMaxListeners } from 'node:events';
import { exitCode, inheritedDescriptors } from '@skerry/processes';
import { restoreBlockingOutput, SharedLog } from './shared-log.ts';
import { noticeAfterMs, printWait } from './wait-notice.ts';

/** A command's access to its process: standard streams, environment and signals. Tests pass a fake. */
export interface Terminal {
  /** Writes to standard output, exactly as given. */
  out(data: string | Uint8Array): void;
  /** Resolves when standard output has drained and can take more data. */
  outDrained(): Promise<void>;
  /** True once the reader has closed standard output. */
  readonly outClosed: boolean;
  /** Writes to standard error, exactly as given. */
  err(text: string): void;
  /** Standard error is a terminal, so progress can be drawn there. */
  readonly errIsTty: boolean;
  /** The current size of that terminal, if it is known. */
  readonly errSize?: { readonly columns: number; readonly rows: number } | undefined;
  /** Streams standard input. Reading fails once the user interrupts or `signal` is aborted. */
  input(signal?: AbortSignal): AsyncIterable<Uint8Array>;
  /** Reads all of standard input. */
  readInput(): Promise<Uint8Array>;
  /** Prompts the user and resolves to the typed line, or to null if the terminal is not interactive. */
  ask(question: string): Promise<string | null>;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Aborted when the user interrupts (SIGINT, SIGTERM) or the reader closes standard output. */
  readonly interrupted: AbortSignal;
  /** Makes SIGHUP and SIGQUIT abort `interrupted` too, instead of killing the process immediately. */
  trapAllSignals(): void;
  /** Passes these signals to `onSignal`. They then neither abort `interrupted` nor have their default effect. */
  divertSignals(signals: readonly NodeJS.Signals[], onSignal: (signal: NodeJS.Signals) => void): void;
  /**
   * From now on, `out` and `err` take whole lines of a log. They drop lines that a stalled reader or a full disk does not
   * accept, instead of waiting or exiting. `onRecovered` is called when a stream works again.
   */
  useOutputAsLog(onRecovered: (dropped: number, reason: string) => void): void;
  /** The descriptors above standard error that the process has inherited. Listed only if the arguments have a `--`. */
  readonly descriptors?: readonly number[];
}

/** Call `close` before the process exits. */
export function processTerminal(): Terminal & { close(): Promise<void> } {
  // This comes first, because Node.js opens further descriptors for the standard streams.
  const descriptors = process.argv.includes('--') ? inheritedDescriptors() : [];
  const abort = new AbortController();
  // An import has many concurrent calls, and each adds a listener.
  setMaxListeners(0, abort.signal);
  const interrupt = (): void => {
    abort.abort();
  };
  process.on('SIGINT', interrupt);
  process.on('SIGTERM', interrupt);
  // EPIPE, as in `skerry kv ls | head`, means that the reader has exited. That is not a failure.
  const { stdout, stderr } = process;
  let outClosed = false;
  let logs: { readonly out: SharedLog; readonly err: SharedLog } | null = null;
  stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') {
      // For example, the output is redirected to a full disk. Exit, because all further output would be lost too.
      stderr.write(`skerry: cannot write standard output: ${error.message}\n`);
      process.exit(exitCode.failure);
    }
    outClosed = true;
    abort.abort();
  });
  // An error on standard error cannot be reported anywhere, so ignore it and continue.
  stderr.on('error', () => {});
  const input: Terminal['input'] = (signal) => {
    const { stdin } = process;
    // Close standard input on abort, because a pending read would keep the process alive.
    for (const each of [abort.signal, signal]) each?.addEventListener('abort', () => stdin.destroy(), { once: true });
    setTimeout(() => {
      if (!stdin.readableDidRead && !stdin.readableEnded && !stdin.destroyed)
        printWait({ err: (text) => stderr.write(text), errIsTty: stderr.isTTY }, 'standard input has no data yet');
    }, noticeAfterMs).unref();
    return stdin;
  };
  return {
    out: (data) => {
      if (logs !== null) logs.out.write(Buffer.from(data).toString());
      else if (!outClosed) stdout.write(data);
    },
    outDrained: async () => {
      if (stdout.writableNeedDrain && !outClosed) await once(stdout, 'drain', { signal: abort.signal }).catch(() => {});
    },
    get outClosed() {
      return outClosed;
    },
    err: (text) => {
      (logs?.err ?? stderr).write(text);
    },
    errIsTty: stderr.isTTY === true,
    get errSize() {
      const { columns, rows } = stderr;
      return columns > 0 && rows > 0 ? { columns, rows } : undefined;
    },
    input,
    readInput: async () => {
      const chunks: Uint8Array[] = [];
      for await (const chunk of input()) chunks.push(chunk);
      return Buffer.concat(chunks);
    },
    ask: async (question) => {
      if (!process.stdin.isTTY || !stderr.isTTY) return null;
      const { createInterface } = await import('node:readline/promises');
      const lines = createInterface({ input: process.stdin, output: stderr });
      lines.on('SIGINT', interrupt);
      try {
        // Treat Ctrl-D as an empty reply.
        const ended = once(lines, 'close').then(() => '');
        return await Promise.race([lines.question(question, { signal: abort.signal }), ended]);
      } finally {
        lines.close();
      }
    },
    env: process.env,
    interrupted: abort.signal,
    trapAllSignals: () => {
      process.on('SIGHUP', interrupt);
      process.on('SIGQUIT', interrupt);
    },
    divertSignals: (signals, onSignal) => {
      for (const signal of signals) process.on(signal, () => onSignal(signal)).off(signal, interrupt);
    },
    useOutputAsLog: (onRecovered) => {
      restoreBlockingOutput();
      logs = { out: new SharedLog(1, onRecovered), err: new SharedLog(2, onRecovered) };
    },
    descriptors,
    close: async () => {
      await Promise.all([logs?.out.close(), logs?.err.close()]);
    },
  };
}

/** True if the reply to `ask` confirms. */
export function isYes(reply: string | null): boolean {
  return /^\s*y(es)?\s*$/i.test(reply ?? '');
}
