import { randomFloat } from '@skerry/base';
import type { Attempt, Leased } from '../reports/leased-records.ts';
import { claimOf, SlotAttempt, type Claimant, type Grant, type Pool, type SlotRequest } from './slot-claim.ts';

interface Waiting {
  readonly kind: 'waiting';
  readonly stop: AbortController;
  request: SlotRequest;
  /** When the instance switches without a slot. It is infinite while the region responds. */
  bypassMs: number;
}

interface Holding {
  /** `granted` until the switch begins, and then `used`. */
  kind: 'granted' | 'used';
  readonly stop: AbortController;
  readonly digest: string;
  /** Null if the instance has stopped waiting, and switches without a slot. */
  readonly grant: Grant | null;
}

/** An instance's wait for a slot of one pool, and its hold on it. Both continue across registrations. */
export class Slot {
  readonly #claimant: Claimant;
  readonly #pool: Pool;
  readonly #onChange: () => void;
  #state: Waiting | Holding | null = null;
  /** The store's time at which the wait began. It outlasts an attempt, so that the instance keeps its place in the queue. */
  #sinceMs: number | null = null;

  constructor(claimant: Claimant, pool: Pool, onChange: () => void) {
    this.#pool = pool;
    this.#claimant = claimant;
    this.#onChange = onChange;
  }

  get isHeld(): boolean {
    return this.#state !== null && this.#state.kind !== 'waiting' && this.#state.grant !== null;
  }

  get isBypassed(): boolean {
    return this.#state !== null && this.#state.kind !== 'waiting' && this.#state.grant === null;
  }

  /** A switch has begun, and the slot has not been released since. */
  get isInUse(): boolean {
    return this.#state?.kind === 'used';
  }

  /** When an instance that has no connection or no quorum stops waiting. Otherwise this is infinite. */
  get bypassMs(): number {
    return this.#state?.kind === 'waiting' ? this.#state.bypassMs : Infinity;
  }

  /** Begins or continues to wait, and returns true if the switch may begin. */
  request(request: SlotRequest): boolean {
    const state = this.#state;
    if (state?.kind === 'waiting' && isSameQueue(state.request, request)) {
      state.request = request;
      return false;
    }
    if (this.isInUse) return true;
    // The failure marks were read for one version, and the process may have been paused beyond its lease.
    if (state?.kind === 'granted' && state.digest === request.digest && state.grant?.lease.held !== false) return true;
    const waiting: Waiting = { kind: 'waiting', stop: new AbortController(), request, bypassMs: this.bypassMs };
    state?.stop.abort();
    this.#state = waiting;
    void this.#wait(waiting);
    return false;
  }

  /** Called when a switch begins. One that needs no slot keeps a slot that is held, and ends a wait. */
  use(): void {
    if (this.#state?.kind === 'granted') this.#state.kind = 'used';
    if (this.#state?.kind === 'waiting') this.release();
    this.#sinceMs = null;
  }

  /** Ends the wait, for a switch without a slot. If the region responds again in time, other instances wait for that switch too. */
  bypass(): void {
    if (this.#state?.kind === 'waiting') this.#hold(this.#state, null);
  }

  /** Ends a wait, or gives up a slot whose switch has not begun. */
  releaseUnused(): void {
    if (!this.isInUse) this.release();
  }

  release(): void {
    this.#state?.stop.abort();
    this.#state = this.#sinceMs = null;
  }

  async #wait(waiting: Waiting): Promise<void> {
    const { runtime, budget, records } = this.#claimant;
    const setBypass = (bypassMs: number): void => {
      if (bypassMs === waiting.bypassMs) return;
      waiting.bypassMs = bypassMs;
      queueMicrotask(this.#onChange);
    };
    const onStall = (): void => {
      // The random moment spreads the restarts of a fleet that is cut off as a whole.
      if (waiting.bypassMs === Infinity)
        setBypass(runtime.nowMs() + budget.patienceMs * (1 + 10 * randomFloat(runtime.random)));
    };
    const attempt: Attempt<Grant> = (calls, signal) => {
      const sinceMs = (this.#sinceMs ??= Math.round(calls.storeTimeMs()));
      const wait = { pool: this.#pool, request: () => waiting.request, sinceMs, onBlocked: () => setBypass(Infinity) };
      return new SlotAttempt(this.#claimant, wait, { calls, signal }).run();
    };
    const grant = await records.insist(attempt, waiting.stop.signal, onStall);
    if (grant === null) return;
    if (this.#state !== waiting) return records.drop(grant);
    this.#hold(waiting, grant);
    this.#onChange();
  }

  #hold({ request, stop: waited }: Waiting, grant: Grant | null): void {
    const { name, records } = this.#claimant;
    const stop = new AbortController();
    waited.abort();
    this.#state = { kind: 'granted', stop, digest: grant?.digest ?? request.digest, grant };
    // The application is down whether or not the budget allows it, so a claim that is written again is not verified.
    const write: Attempt<Leased> = (calls, signal) => {
      const state = { held: true, sinceMs: Math.round(calls.storeTimeMs()) };
      const value = claimOf({ name, region: calls.region }, request, state);
      return records.create(calls, { key: this.#pool.claimKey(calls.nextId()), value }, signal);
    };
    void records.maintain(grant, write, stop.signal);
  }
}

function isSameQueue(a: SlotRequest, b: SlotRequest): boolean {
  return a.tries === b.tries && a.isMarked === b.isMarked && (!a.isMarked || a.digest === b.digest);
}
