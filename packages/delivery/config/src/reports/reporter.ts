import { randomFloat, unlimitedWait } from '@skerry/base';
import type { InstanceFailure } from '@skerry/delivery-records';
import { passed } from '@skerry/recipes/copy';
import { farewellMs } from './farewell.ts';
import type { InstanceClient } from '../instance-types.ts';
import { Registration, type Lineage, type Registrant } from './registration.ts';
import { backoffMs, waitAtMost } from '../timing.ts';

/** A second loss within this time suggests that the region cannot keep up with a fleet that registers all at once. */
const repeatedLossMs = 60_000;
/** The instances then spread their registrations over this time. */
const spreadMs = 20_000;

/** Keeps an instance registered, and stores its failures, which outlast registrations and clients. */
export class Reporter {
  readonly #owner: Registrant;
  readonly #lineage: Lineage = { sinceMs: null, earlier: [], isSeen: false };
  #registration: Registration | null = null;
  /** The failures that are not stored yet, by key. */
  readonly #failures = new Map<string, InstanceFailure>();
  /** Starts to store the pending failures. It does nothing while there is no client. */
  #flush: () => void = () => {};
  /** Resolves when the failures so far are stored, or the client is gone. */
  #stored: Promise<void> = Promise.resolve();

  constructor(owner: Registrant) {
    this.#owner = owner;
  }

  /** Registers, again after each loss, until `signal` aborts. It never rejects. */
  async run(client: InstanceClient, signal: AbortSignal): Promise<void> {
    const { runtime } = this.#owner;
    const over = new AbortController();
    this.#stored = Promise.resolve();
    this.#flush = () => {
      this.#stored = this.#stored.then(() => this.#storeFailures(client, over.signal));
    };
    this.#flush();
    let lostMs = Number.NEGATIVE_INFINITY;
    for (let retries = 0; !signal.aborted; retries++) {
      this.#registration = new Registration(client, this.#owner, this.#lineage);
      const ending = await this.#registration.run(signal);
      if (ending !== 'refused') retries = 0;
      if (ending === 'moved') continue;
      const isRepeated = ending === 'lost' && runtime.nowMs() - lostMs < repeatedLossMs;
      if (ending === 'lost') lostMs = runtime.nowMs();
      // The delay has jitter, because all instances of a fleet tend to lose their leases at the same time.
      const jitterMs = (isRepeated ? spreadMs : backoffMs(retries)) * randomFloat(runtime.random);
      await passed(runtime, backoffMs(retries) + jitterMs, signal);
    }
    this.#flush = () => {};
    await waitAtMost(runtime, farewellMs, this.#stored);
    over.abort();
  }

  /** Ends the registration with a stop notice. */
  leave(): void {
    this.#registration?.leave(this.#stored);
  }

  verify(): void {
    this.#registration?.verify();
  }

  sync(): void {
    this.#registration?.sync();
  }

  storeFailure(id: string, failure: Pick<InstanceFailure, 'reason' | 'afterMs'>): void {
    if (this.#registration === null) return;
    const { name, keys } = this.#owner;
    const { process, region } = this.#registration;
    this.#failures.set(keys.failure(id, name), { name, process, region, ...failure });
    this.#flush();
  }

  async #storeFailures(client: InstanceClient, signal: AbortSignal): Promise<void> {
    for (const [key, failure] of this.#failures) {
      for (let retries = 0; this.#failures.has(key) && !signal.aborted; retries++) {
        try {
          // Any node can take a quorum-less write, in any region.
          const { valid } = await client.set(key, JSON.stringify(failure), {
            consistent: false,
            ...unlimitedWait,
            signal,
          });
          if (valid) this.#failures.delete(key);
        } catch (error) {
          if (!signal.aborted) this.#owner.onError(error);
        }
        if (this.#failures.has(key)) await passed(this.#owner.runtime, backoffMs(retries), signal);
      }
    }
  }
}
