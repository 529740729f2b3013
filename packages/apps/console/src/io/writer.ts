import type { Client } from '@skerry/client';
import { Store } from './store.ts';

/** The results of the calls so far. */
export interface Tally {
  readonly isRunning: boolean;
  readonly answered: number;
  readonly failed: number;
  /** The error message of the last failed call. */
  readonly problem: string | null;
  /** The rate of successful calls over the last `windowMs`, or since the start if that is more recent. */
  readonly perSecond: number;
  readonly slowestMs: number;
}

const callers = 8;
/** Each caller pauses between calls, which keeps the load light. */
const restMs = 40;
const keyCount = 1_000;
const value = 'x'.repeat(1_000);
const windowMs = 5_000;
const tellEveryMs = 500;

/** Writes random keys concurrently until it is stopped, and counts the results. */
export class Writer {
  readonly tally: Store<Tally> = new Store<Tally>({
    isRunning: false,
    answered: 0,
    failed: 0,
    problem: null,
    perSecond: 0,
    slowestMs: 0,
  });
  readonly #prefix: string;
  /** The calls that completed recently. */
  #recent: { readonly atMs: number; readonly tookMs: number }[] = [];
  #answered = 0;
  #failed = 0;
  #problem: string | null = null;
  #stop: (() => void) | null = null;

  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  start(database: () => Promise<Client>): void {
    if (this.#stop !== null) return;
    const abort = new AbortController();
    const startedMs = performance.now();
    this.#recent = [];
    const timer = setInterval(() => this.#tell(startedMs), tellEveryMs);
    this.#stop = () => {
      abort.abort();
      clearInterval(timer);
      this.#stop = null;
      this.#tell(startedMs);
    };
    for (let caller = 0; caller < callers; caller++) void this.#call(database, abort.signal);
    this.#tell(startedMs);
  }

  stop(): void {
    this.#stop?.();
  }

  async #call(database: () => Promise<Client>, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const startedMs = performance.now();
      try {
        const db = await database();
        await db.set(`${this.#prefix}${Math.floor(Math.random() * keyCount)}`, value);
        const atMs = performance.now();
        this.#recent.push({ atMs, tookMs: atMs - startedMs });
        this.#answered++;
      } catch (error) {
        this.#failed++;
        this.#problem = (error as Error).message;
      }
      await new Promise((resolve) => setTimeout(resolve, restMs));
    }
  }

  #tell(startedMs: number): void {
    const nowMs = performance.now();
    this.#recent = this.#recent.filter(({ atMs }) => atMs > nowMs - windowMs);
    const seconds = Math.max(tellEveryMs, Math.min(windowMs, nowMs - startedMs)) / 1_000;
    this.tally.set({
      isRunning: this.#stop !== null,
      answered: this.#answered,
      failed: this.#failed,
      problem: this.#problem,
      perSecond: this.#recent.length / seconds,
      slowestMs: Math.max(0, ...this.#recent.map(({ tookMs }) => tookMs)),
    });
  }
}
