import { Fifo } from '@skerry/base';
import type { NodeAnswer } from '@skerry/replica';
import { answerBytes } from './answer-bytes.ts';

/** The byte budget of one turn. Encoding and sending this much takes a few milliseconds. */
const turnBytes = 1_024 * 1_024;
/** A small response still costs a write to its socket. Consecutive responses to one connection share that write. */
const overheadBytes = 8 * 1_024;

export interface PacerHost<R> {
  nowMs(): number;
  schedule(delayMs: number, run: () => void): void;
  respond(request: R, answer: NodeAnswer, nowMs: number): void;
}

/**
 * Spreads the responses to consistent reads of keys over turns, as the core does with listings and watches. Thousands of reads can
 * share one ReadIndex round, and sending all their responses in one turn would delay heartbeats and writes. A read keeps its admission
 * slot while it waits here, so the concurrency limit bounds this queue.
 */
export class ResponsePacer<R extends { readonly source: object }> {
  readonly #host: PacerHost<R>;
  readonly #waiting = new Fifo<{ readonly request: R; readonly answer: NodeAnswer }>();
  /** The remaining byte budget. It is positive only while the queue is empty or being drained. */
  #budgetBytes = turnBytes;
  #lastSource: object | null = null;

  constructor(host: PacerHost<R>) {
    this.#host = host;
  }

  /** Call it before adding the responses of a turn. */
  beginTurn(): void {
    if (this.#waiting.size === 0) this.#budgetBytes = turnBytes;
  }

  add(request: R, answer: NodeAnswer, nowMs: number): void {
    if (this.#budgetBytes > 0) return this.#respond(request, answer, nowMs);
    if (this.#waiting.size === 0) this.#host.schedule(0, this.#resume);
    this.#waiting.push({ request, answer });
  }

  readonly #resume = (): void => {
    const nowMs = this.#host.nowMs();
    this.#budgetBytes = turnBytes;
    for (let next = this.#waiting.peek(); next !== undefined; next = this.#waiting.peek()) {
      if (this.#budgetBytes <= 0) return this.#host.schedule(0, this.#resume);
      this.#waiting.shift();
      this.#respond(next.request, next.answer, nowMs);
    }
  };

  #respond(request: R, answer: NodeAnswer, nowMs: number): void {
    this.#budgetBytes -= answerBytes(answer) + (request.source === this.#lastSource ? 0 : overheadBytes);
    this.#lastSource = request.source;
    this.#host.respond(request, answer, nowMs);
  }
}
