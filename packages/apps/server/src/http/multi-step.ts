import type { FailedCondition, Idempotency } from '@skerry/protocol';
import type { Answer } from '@skerry/replica';
import type { FastifyReply } from 'fastify';
import type { HttpDispatcher } from './dispatcher.ts';
import { expectAnswer, requireInTime } from './bodies.ts';
import { carrierTransaction, withFailure } from './idempotency.ts';

export interface MultiStepOptions {
  /** The key or prefix that the request names. */
  readonly scope: { readonly key: string; readonly prefix: boolean };
  readonly leftMs: () => number | null;
}

/**
 * Handles the idempotency key of a request that reads before it writes. A retry would read different data, so it first
 * checks whether an earlier attempt has completed. Without an idempotency key, nothing is sent.
 */
export class MultiStepRequest {
  readonly idempotency: Idempotency | undefined;
  readonly #dispatcher: HttpDispatcher;
  readonly #reply: FastifyReply;
  readonly #leftMs: () => number | null;
  /** Selects the partition that keeps the record. */
  readonly #key: string;

  constructor(dispatcher: HttpDispatcher, reply: FastifyReply, { scope, leftMs }: MultiStepOptions) {
    this.#dispatcher = dispatcher;
    this.#reply = reply;
    this.#leftMs = leftMs;
    this.#key = scope.prefix && scope.key === '' ? '*' : scope.key;
    this.idempotency = dispatcher.idempotency(reply, scope.prefix ? `\0prefix/${scope.key}` : scope.key);
  }

  /** The recorded result, or null if no attempt has completed. */
  lookup(): Promise<Answer | null> {
    return this.#send(this.idempotency && { ...this.idempotency, mode: 'lookup' });
  }

  /** Records that the request has completed, unless one of its writes has done so. */
  async complete(): Promise<void> {
    await this.#send(this.idempotency && { ...this.idempotency, mode: 'mark' });
  }

  /**
   * Records and throws the failure, or returns the result of an attempt that completed first. Returns null if nothing
   * could be recorded.
   */
  fail(failure: FailedCondition): Promise<Answer | null> {
    return this.#send(this.idempotency && withFailure(this.idempotency, failure));
  }

  async #send(idempotency: Idempotency | undefined): Promise<Answer | null> {
    if (idempotency === undefined) return null;
    const key = this.#key;
    const options = { key, timeoutMs: this.#leftMs(), idempotency };
    const given = await this.#dispatcher.write(this.#reply, carrierTransaction(key), options);
    const answer = given.kind === 'txn' ? given : expectAnswer(given, 'key');
    requireInTime(answer);
    return answer.outcome === 'refused' ? null : answer;
  }
}
