import { timerMsMax } from '@skerry/base';
import { isSystemKey, type KeyAnswer } from '@skerry/protocol';
import type { ClientRequest, Effects, NodeAnswer, RequestHandle } from '@skerry/replica';
import { countdown } from '../../runtime/countdown.ts';
import { PendingPurges, type PendingPurgesOptions } from './pending-purges.ts';
import { pause } from '../../runtime/runtime.ts';

interface OpenPurge {
  readonly key: string;
  readonly request: ClientRequest;
  readonly remainingMs: () => number | null;
  /** Resolves with true when this region's records are erased. Null until the purge may have been applied. */
  erased: Promise<boolean> | null;
}

const retryDelayMsMin = 250;
const retryDelayMsMax = 10_000;

/**
 * Extends each purge to the rollout records. The core purges the history, and this class withholds its response
 * until the records are erased too. It uses the node's own privileges, because the caller needs a right only on the key.
 */
export class RecordPurges {
  readonly #options: PendingPurgesOptions;
  readonly #pending: PendingPurges;
  /** The purges whose callers are waiting. */
  readonly #open = new Map<RequestHandle, OpenPurge>();

  constructor(options: PendingPurgesOptions) {
    this.#options = options;
    this.#pending = new PendingPurges(options);
  }

  start(): void {
    this.#pending.start();
  }

  stop(): void {
    this.#open.clear();
    this.#pending.stop();
  }

  /** Call this for each request that goes to the core. */
  onRequest(handle: RequestHandle, request: ClientRequest): void {
    const { operation, timeoutMs } = request;
    if (operation.kind !== 'purge' || isSystemKey(operation.key)) return;
    this.#open.set(handle, {
      key: operation.key,
      request,
      remainingMs: countdown(timeoutMs, this.#options.runtime),
      erased: null,
    });
  }

  /** The core may apply a purge whose caller has gone, so the records are erased anyway. */
  onCancel(handle: RequestHandle): void {
    this.#beginErasure(handle);
    this.#open.delete(handle);
  }

  /** Returns the core's responses that can be delivered now. */
  withhold(answers: Effects['answers'], parked: Effects['parked']): Effects['answers'] {
    if (this.#open.size === 0) return answers;
    // Such a purge is applied in this region, and may wait indefinitely for another one.
    for (const { handle, isServed } of parked) if (isServed) this.#beginErasure(handle);
    return answers.filter(({ handle, answer }) => !this.#withholds(handle, answer));
  }

  #withholds(handle: RequestHandle, answer: NodeAnswer): boolean {
    const purge = this.#open.get(handle);
    if (purge === undefined) return false;
    const mayBeApplied = 'ticket' in answer || (answer.kind === 'key' && answer.outcome === 'applied');
    if (mayBeApplied) this.#beginErasure(handle);
    if (answer.kind !== 'key' || !answer.valid) {
      this.#open.delete(handle);
      return false;
    }
    this.#options.requests.park([{ handle, isServed: true }]);
    void this.#respondWhenErased(handle, purge, answer);
    return true;
  }

  #beginErasure(handle: RequestHandle): void {
    const purge = this.#open.get(handle);
    if (purge === undefined) return;
    purge.erased ??= this.#retry(handle, async () => {
      await this.#pending.add(purge.key, purge.request.author ?? null);
      return true;
    });
  }

  async #respondWhenErased(handle: RequestHandle, purge: OpenPurge, answer: KeyAnswer): Promise<void> {
    const respond = (isErased: boolean): void => {
      if (!this.#open.delete(handle)) return;
      const { replicatedTo: _, ...applied } = answer;
      this.#options.requests.deliver([
        { handle, answer: isErased ? answer : { ...applied, valid: false, timeout: true } },
      ]);
    };
    const remainingMs = purge.remainingMs();
    const cancelTimer =
      remainingMs === null
        ? undefined
        : this.#options.runtime.setTimer(Math.min(remainingMs, timerMsMax), () => respond(false));
    respond((await purge.erased) === true && (await this.#eraseInRegions(handle, purge)));
    cancelTimer?.();
  }

  /** A purge that waits for other regions also covers what they wrote before it (I19), so it erases once more. */
  async #eraseInRegions(handle: RequestHandle, { key, request }: OpenPurge): Promise<boolean> {
    const { regions = 1, author = null } = request;
    // The core has refused a purge with `'global'`.
    if (regions === 1 || regions === 'global') return true;
    const exchange = (): Promise<boolean> => this.#pending.store.exchange(regions);
    return this.#retry(handle, async () => {
      if (!(await exchange())) return false;
      await this.#pending.add(key, author);
      return exchange();
    });
  }

  /** Repeats `step` until it returns true, or the caller no longer waits. */
  async #retry(handle: RequestHandle, step: () => Promise<boolean>): Promise<boolean> {
    for (let delayMs = retryDelayMsMin; ; delayMs = Math.min(2 * delayMs, retryDelayMsMax)) {
      try {
        if (await step()) return true;
      } catch (error) {
        this.#options.log.warn(`cannot erase a purged value from the rollout records: ${(error as Error).message}`);
      }
      if (!this.#open.has(handle)) return false;
      await pause(delayMs, this.#options.runtime);
    }
  }
}
