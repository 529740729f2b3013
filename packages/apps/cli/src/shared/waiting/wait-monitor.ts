import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { ClientRequest } from 'node:http';
import { withoutCredentials } from '@skerry/base';
import type { Client } from '@skerry/client';
import type { Terminal } from '../base/terminal.ts';
import { noticeAfterMs, printWait } from '../base/wait-notice.ts';
import { visible } from '../output/format.ts';
import type { CliContext } from '../invocation/command.ts';
import { whyCallWaits } from './call-reason.ts';

export const lookEveryMs = 500;
const requestChannel = 'http.client.request.start';

/** Something that the command waits for. */
interface Wait {
  /** The wait lasts for as long as this object is listed with the same `progress`. */
  readonly id: object;
  readonly progress?: number;
  readonly reason: () => string | Promise<string>;
}

/**
 * Says on standard error why a command waits, once for each reason. It observes the command's connection attempts, the
 * calls of its clients and all HTTP requests, so a command needs no code of its own. A watch is not a wait.
 */
export class WaitMonitor {
  readonly #terminal: Terminal;
  readonly #searches = new Set<Wait>();
  readonly #clients = new Set<Client>();
  readonly #requests = new Set<ClientRequest>();
  /** The waits of the last look, and how long each had lasted without progress. */
  #seen = new Map<object, { readonly progress: number; readonly forMs: number }>();
  readonly #printed = new Set<string>();
  #timer: NodeJS.Timeout | null = null;

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
  }

  start(): void {
    subscribe(requestChannel, this.#onRequest);
    this.#timer = setInterval(() => void this.#look(), lookEveryMs).unref();
  }

  stop(): void {
    unsubscribe(requestChannel, this.#onRequest);
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#timer = null;
    this.#clients.clear();
    this.#seen.clear();
  }

  /** Returns a `connect` whose attempts and clients are observed. */
  observing(connect: CliContext['connect']): CliContext['connect'] {
    return async (endpoints, signal, options = {}) => {
      const where = options.node?.node ?? options.home ?? endpoints.map(withoutCredentials).join(', ');
      const search = { id: {}, reason: () => `there is no connection to ${where} yet` };
      const onSearch = (): void => {
        this.#searches.add(search);
        options.onSearch?.();
      };
      try {
        const db = await connect(endpoints, signal, { ...options, onSearch });
        if (this.#timer !== null) this.#clients.add(db);
        return db;
      } finally {
        this.#searches.delete(search);
      }
    };
  }

  readonly #onRequest = (message: unknown): void => {
    const { request } = message as { readonly request: ClientRequest };
    // The client library replaces a WebSocket that does not open, and its calls show whether that matters.
    if (request.hasHeader('upgrade')) return;
    this.#requests.add(request);
    request.once('close', () => this.#requests.delete(request));
  };

  #waits(): Wait[] {
    const calls = [...this.#clients].flatMap((db) =>
      db.openCalls.map((call) => ({ id: call, reason: () => whyCallWaits(db, call) })),
    );
    // A paused socket means that the command reads more slowly than the server sends.
    const requests = [...this.#requests].filter(({ socket }) => socket?.isPaused() !== true).map(requestWait);
    return [...this.#searches, ...calls, ...requests];
  }

  /** Counts looks instead of reading a clock, so that time in which this process was busy or suspended is no wait. */
  async #look(): Promise<void> {
    const before = this.#seen;
    this.#seen = new Map();
    let due: Wait | null = null;
    for (const wait of this.#waits()) {
      const { id, progress = 0 } = wait;
      const last = before.get(id);
      const forMs = last?.progress === progress ? last.forMs + lookEveryMs : 0;
      this.#seen.set(id, { progress, forMs });
      if (forMs === noticeAfterMs) due ??= wait;
    }
    if (due === null) return;
    const reason = await due.reason();
    if (!this.#seen.has(due.id) || this.#printed.has(reason)) return;
    this.#printed.add(reason);
    printWait(this.#terminal, visible(reason));
  }
}

function requestWait(request: ClientRequest): Wait {
  const { method, path, socket } = request;
  const reason = (): string =>
    `${String(request.getHeader('host'))} has not ${socket?.bytesRead ? 'finished its response' : 'responded'} to ${method} ${path.split('?')[0]}`;
  return { id: request, progress: socket?.bytesRead ?? 0, reason };
}
