import { assert } from '@skerry/base';
import type { KeyValueInput, KeyValueOutput } from '../models/key-value.ts';
import type { Version } from '../version.ts';
import type { History, HistoryEvent, InvokeEvent } from './events.ts';

/** Where and how a call was sent. */
export type CallOptions = Pick<InvokeEvent, 'consistent' | 'node' | 'region'>;

/**
 * Records a history from concurrent clients. Call {@link invoke} before sending a request, and complete the handle only
 * after the response has arrived. The recorded interval must contain the real one, or the checkers report false
 * violations.
 */
export class HistoryRecorder {
  readonly #nowMs: () => number;
  readonly #events: HistoryEvent[] = [];
  #callNext = 0;

  constructor(options: { readonly nowMs: () => number }) {
    this.#nowMs = options.nowMs;
  }

  invoke(process: string, input: KeyValueInput, options: CallOptions = {}): OpenCall {
    const call = this.#callNext++;
    this.#events.push({ kind: 'invoke', process, call, timeMs: this.#nowMs(), input, ...options });
    return new OpenCall((completion) => {
      this.#events.push({ ...completion, process, call, timeMs: this.#nowMs() });
    });
  }

  /** Returns the history so far. Calls that are still open have an unknown outcome. */
  history(): History {
    return { initial: null, events: [...this.#events] };
  }
}

/** The fields of a completion event that the caller supplies. */
type CompletionEvent =
  | { readonly kind: 'accepted'; readonly version?: Version | undefined }
  | { readonly kind: 'ok'; readonly output: KeyValueOutput }
  | { readonly kind: 'fail' }
  | { readonly kind: 'info' };

/** A recorded call that is waiting for its response. Complete it once, with `ok`, `fail` or `info`. */
export class OpenCall {
  readonly #record: (completion: CompletionEvent) => void;
  #state: 'open' | 'accepted' | 'completed' = 'open';

  constructor(record: (completion: CompletionEvent) => void) {
    this.#record = record;
  }

  /**
   * Records that a node acknowledged a quorum-less write. Complete the call later, when its receipt reports the
   * outcome.
   */
  accepted(version?: Version): void {
    assert(this.#state === 'open', 'a call is accepted once, before it is completed', { state: this.#state });
    this.#state = 'accepted';
    this.#record({ kind: 'accepted', version });
  }

  ok(output: KeyValueOutput): void {
    this.#complete({ kind: 'ok', output });
  }

  /** Records that the call had no effect and never will. If that is not certain, use {@link info}. */
  fail(): void {
    this.#complete({ kind: 'fail' });
  }

  info(): void {
    this.#complete({ kind: 'info' });
  }

  #complete(completion: CompletionEvent): void {
    assert(this.#state !== 'completed', 'a call is completed once');
    this.#state = 'completed';
    this.#record(completion);
  }
}
