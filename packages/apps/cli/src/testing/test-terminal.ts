import { setMaxListeners } from 'node:events';
import type { Terminal } from '../shared/base/terminal.ts';

/** A terminal that records its output. */
export interface TestTerminal extends Terminal {
  readonly printed: () => string;
  readonly errors: () => string;
  readonly interrupt: () => void;
  /** Simulates the reader closing standard output. */
  readonly closeOut: () => void;
}

export interface TestTerminalOptions {
  readonly env?: Readonly<Record<string, string | undefined>>;
  readonly input?: string | Uint8Array;
  /** The reply to every prompt. Null means that the terminal is not interactive. */
  readonly reply?: string | null;
  /** Called after each write, with all output so far. */
  readonly onOut?: (printed: string) => void;
}

export function testTerminal(options: TestTerminalOptions = {}): TestTerminal {
  const abort = new AbortController();
  // As on a real terminal, every open call listens to this signal.
  setMaxListeners(0, abort.signal);
  const out: Uint8Array[] = [];
  let err = '';
  let outClosed = false;
  const printed = (): string => Buffer.concat(out).toString('utf8');
  return {
    out: (data) => {
      out.push(Buffer.from(data));
      options.onOut?.(printed());
    },
    outDrained: () => Promise.resolve(),
    get outClosed() {
      return outClosed;
    },
    err: (text) => {
      err += text;
    },
    errIsTty: false,
    input: async function* () {
      yield Buffer.from(options.input ?? '');
    },
    readInput: () => Promise.resolve(Buffer.from(options.input ?? '')),
    ask: (question) => {
      if (typeof options.reply === 'string') err += question;
      return Promise.resolve(options.reply ?? null);
    },
    // Keep tests from finding a dev cluster that happens to run in this directory.
    env: { SKERRY_DATA: '/nonexistent', SKERRY_ENDPOINTS: 'ws://127.0.0.1:7110', ...options.env },
    interrupted: abort.signal,
    trapAllSignals: () => {},
    divertSignals: () => {},
    useOutputAsLog: () => {},
    printed,
    errors: () => err,
    interrupt: () => {
      abort.abort();
    },
    closeOut: () => {
      outClosed = true;
      abort.abort();
    },
  };
}
