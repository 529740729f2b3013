import type { NodeContext } from '../../node/node-context.ts';
import type { LinkMessage } from '../frames/link-message.ts';

export type ExchangeRequest = Extract<
  LinkMessage,
  { kind: 'digestsAsk' | 'purgesAsk' | 'outcomesAsk' | 'keysAsk' | 'valuesAsk' }
>;
export type ExchangeResponse = Extract<LinkMessage, { kind: 'digests' | 'purges' | 'outcomes' | 'keys' | 'values' }>;

/** A request that is lost repeatedly waits for up to this many times `linkRetryMs` before its next probe. */
const backoffFactorMax = 4;
/** Sorts after practically every key, so that the response to a probe lists no purges. */
const probePrefix = '\u{10ffff}';

export function isProbe(request: ExchangeRequest): boolean {
  return request.kind === 'purgesAsk' && request.after.startsWith(probePrefix);
}

/**
 * The one open request of an exchange. No timeout can tell a lost response from a large one on a slow link, so a late
 * request is followed by a *probe*: a request for an empty page of purges, to which every release responds in a few bytes.
 * Links keep these messages in order. The request is therefore lost if the probe's response arrives first, and only then
 * is it repeated (I29).
 */
export class OpenRequest {
  readonly #nodeContext: Pick<NodeContext, 'now' | 'options'>;
  readonly #send: (message: LinkMessage) => void;
  #message: ExchangeRequest | null = null;
  /** Counts the transmissions of all requests. A probe names the one that it follows. */
  #sendCount = 0;
  #backoffFactor = 1;
  #probeAtMs = 0;

  constructor(nodeContext: Pick<NodeContext, 'now' | 'options'>, send: (message: LinkMessage) => void) {
    this.#nodeContext = nodeContext;
    this.#send = send;
  }

  /** The kind of the open request, or null if there is none. */
  get kind(): ExchangeRequest['kind'] | null {
    return this.#message?.kind ?? null;
  }

  open(message: ExchangeRequest): void {
    this.#message = message;
    this.#backoffFactor = 1;
    this.#transmit(message);
  }

  close(): void {
    this.#message = null;
  }

  probeIfDue(): void {
    const { now, options } = this.#nodeContext;
    if (this.#message === null || now.monoMs < this.#probeAtMs) return;
    this.#probeAtMs = now.monoMs + options.timing.linkRetryMs;
    this.#send({ kind: 'purgesAsk', exchange: this.#message.exchange, after: this.#probeKey });
  }

  /** Repeats the request if `response` belongs to a probe of its last transmission. Returns true in that case. */
  repeatIfLost(response: ExchangeResponse): boolean {
    if (this.#message === null || response.kind !== 'purges' || response.after !== this.#probeKey) return false;
    this.#transmit(this.#message);
    this.#backoffFactor = Math.min(backoffFactorMax, 2 * this.#backoffFactor);
    return true;
  }

  get #probeKey(): string {
    return `${probePrefix}${this.#sendCount}`;
  }

  #transmit(message: ExchangeRequest): void {
    const { now, options } = this.#nodeContext;
    this.#sendCount++;
    this.#probeAtMs = now.monoMs + this.#backoffFactor * options.timing.linkRetryMs;
    this.#send(message);
  }
}
