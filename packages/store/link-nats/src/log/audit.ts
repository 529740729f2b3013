import { messageOf } from '@skerry/base';
import { drained } from '../response.ts';
import type { JetStreamApi } from './api.ts';
import type { LogSubject } from './consumer.ts';
import type { Pulls } from './pulls.ts';

/** `stalled`: the consumer withholds messages. `rewound`: the stream has lost messages. `silent`: the consumer is gone. */
export type AuditFinding = 'stalled' | 'rewound' | 'silent' | { readonly error: string };

export interface AuditOptions extends LogSubject {
  readonly pulls: Pulls;
  /** The stream sequence before the consumer's first message. */
  readonly sequence: number;
  readonly intervalMs: number;
  /** An idle log is checked only once in this many intervals. */
  readonly slowdown: number;
  /** How long a consumer with an open pull may send nothing. */
  readonly silenceMsMax: () => number;
  readonly onFinding: (finding: AuditFinding) => void;
}

/**
 * Checks a consumer that delivers nothing. A consumer can stall while it appears healthy, and a recreated stream numbers its
 * messages from 1 again. A log that is receiving, or waits for its turn, costs no request.
 */
export class Audit {
  readonly #api: JetStreamApi;
  readonly #options: AuditOptions;
  readonly #timer: NodeJS.Timeout;
  /** The reader has every message of its subject up to this stream sequence. */
  #sequence: number;
  #heardMs = performance.now();
  #hasDelivered = false;
  /** The last check found a message that the reader lacks. */
  #isBehind = false;
  #idleRounds = 0;
  #isChecking = false;
  #isConfirming = false;

  constructor(api: JetStreamApi, options: AuditOptions) {
    this.#api = api;
    this.#options = options;
    this.#sequence = options.sequence;
    this.#timer = setInterval(() => this.#round(), options.intervalMs);
  }

  onDelivery(sequence: number): void {
    this.#sequence = sequence;
    this.#hasDelivered = true;
    this.#isBehind = false;
    this.onStatus();
  }

  onStatus(): void {
    this.#heardMs = performance.now();
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #round(): void {
    const { pulls, slowdown, onFinding } = this.#options;
    if (this.#isSilent && !this.#isConfirming) void this.#confirmSilence();
    if (this.#hasDelivered || pulls.hasBacklog) return void (this.#hasDelivered = false);
    if (this.#isChecking || (!this.#isBehind && ++this.#idleRounds % slowdown !== 0)) return;
    this.#isChecking = true;
    void this.#compare()
      .catch((error: unknown) => onFinding({ error: messageOf(error) }))
      .finally(() => (this.#isChecking = false));
  }

  get #isSilent(): boolean {
    const { pulls, silenceMsMax } = this.#options;
    const sinceMs = Math.max(this.#heardMs, pulls.openSinceMs ?? Infinity);
    return performance.now() - sinceMs > silenceMsMax();
  }

  async #confirmSilence(): Promise<void> {
    this.#isConfirming = true;
    await drained(this.#api.connection, this.#options.silenceMsMax());
    this.#isConfirming = false;
    if (this.#isSilent) this.#options.onFinding('silent');
  }

  /** Queries the stream's state first, because a request for a message of a stream that is being created crashes nats-server 2.9.10. */
  async #compare(): Promise<void> {
    const { stream, subject, pulls, onFinding } = this.#options;
    const before = this.#sequence;
    const isUnchanged = (): boolean => this.#sequence === before && !pulls.hasBacklog;
    const { state } = await this.#api.call(({ streams }) => streams.info(stream));
    if (state.last_seq < before) return onFinding('rewound');
    if (state.last_seq === before || !isUnchanged()) return;
    const query = { seq: before + 1, next_by_subj: subject };
    const next = await this.#api.call(({ streams }) => streams.getMessage(stream, query));
    if (!isUnchanged()) return;
    if (next === null) this.#sequence = state.last_seq;
    // Being behind once may only mean that a message is in transit, so it takes two audits in a row.
    else if (this.#isBehind) onFinding('stalled');
    this.#isBehind = next !== null;
  }
}
