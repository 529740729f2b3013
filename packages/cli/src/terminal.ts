import { once, setMaxListeners } from 'node:events';
import { exitCode } from './exit-code.ts';

/** What a command may see and touch of the process it runs in; tests pass their own. */
export interface Terminal {
  /** Writes to standard output, exactly as given. */
  out(data: string | Uint8Array): void;
  /** Resolves when there is room for more of it. */
  outTaken(): Promise<void>;
  /** Nobody reads it any more. */
  readonly outClosed: boolean;
  /** Writes to standard error, exactly as given. */
  err(text: string): void;
  /** Standard error is a terminal, so progress can be drawn there. */
  readonly errIsTty: boolean;
  /** Standard input as it comes, until the user interrupts or `signal` is aborted: then reading it fails. */
  input(signal?: AbortSignal): AsyncIterable<Uint8Array>;
  /** Everything on standard input, to its end. */
  readInput(): Promise<Uint8Array>;
  /** Asks whoever sits at the terminal, and resolves to the line typed; null: nobody does. */
  ask(question: string): Promise<string | null>;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Aborted when the user interrupts (SIGINT, SIGTERM) or nobody reads the output any more. */
  readonly interrupted: AbortSignal;
  /** From now on it is aborted, too, when the terminal goes away (SIGHUP) or SIGQUIT comes, which end a process at once otherwise. */
  heedAllSignals(): void;
}

export function processTerminal(): Terminal {
  const abort = new AbortController();
  // An import has many calls under way, and each listens.
  setMaxListeners(0, abort.signal);
  const interrupt = (): void => {
    abort.abort();
  };
  process.on('SIGINT', interrupt);
  process.on('SIGTERM', interrupt);
  // `skerry kv ls | head`: the reader is gone, which is no failure of ours.
  const { stdout, stderr } = process;
  let outClosed = false;
  stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') {
      // A full disk behind `>`: what follows would be missing, too.
      stderr.write(`skerry: cannot write standard output: ${error.message}\n`);
      process.exit(exitCode.failure);
    }
    outClosed = true;
    abort.abort();
  });
  // There is nowhere left to say so, and the work goes on.
  stderr.on('error', () => {});
  const input: Terminal['input'] = (signal) => {
    const { stdin } = process;
    // Nobody may type anything any more, and whoever waits for it would keep the process.
    for (const each of [abort.signal, signal]) each?.addEventListener('abort', () => stdin.destroy(), { once: true });
    return stdin;
  };
  return {
    out: (data) => {
      if (!outClosed) stdout.write(data);
    },
    outTaken: async () => {
      if (stdout.writableNeedDrain && !outClosed) await once(stdout, 'drain', { signal: abort.signal }).catch(() => {});
    },
    get outClosed() {
      return outClosed;
    },
    err: (text) => {
      stderr.write(text);
    },
    errIsTty: stderr.isTTY === true,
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
        // Ctrl-D is no answer.
        const ended = once(lines, 'close').then(() => '');
        return await Promise.race([lines.question(question, { signal: abort.signal }), ended]);
      } finally {
        lines.close();
      }
    },
    env: process.env,
    interrupted: abort.signal,
    heedAllSignals: () => {
      process.on('SIGHUP', interrupt);
      process.on('SIGQUIT', interrupt);
    },
  };
}

/** True if the reply to `ask` confirms. */
export function isYes(reply: string | null): boolean {
  return /^\s*y(es)?\s*$/i.test(reply ?? '');
}
