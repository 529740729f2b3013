import type { Lease, Runtime } from '@skerry/client';
import { passed } from '@skerry/recipes/copy';
import { farewellMs, revokeWithin } from './farewell.ts';
import type { RegionCalls } from './region-calls.ts';
import { aborted, backoffMs, waitAtMost, Wakeup } from '../timing.ts';

/** A record with a lease of its own. A lease covers one partition, and the key decides the partition. */
export interface Leased {
  readonly lease: Lease;
  readonly calls: RegionCalls;
}

/** One try of a task. Its signal also aborts when the registration ends. */
export type Attempt<T> = (calls: RegionCalls, signal: AbortSignal) => Promise<T>;

interface NewRecord {
  readonly key: string;
  readonly value: object;
}

const orphansMax = 16;
/** It covers an election or a reconnect. A supervisor restarts a command only after its agent has ended, so the limit is short. */
const leaveMsMax = 5_000;

/** Writes and removes an instance's claims and failure marks, across its registrations. */
export class LeasedRecords {
  readonly #runtime: Runtime;
  readonly #onError: (error: unknown) => void;
  readonly #attached = new Wakeup();
  #calls: RegionCalls | null = null;
  /** The keys of records whose revoke was not confirmed. A region without a quorum lets no lease expire, so the next registration deletes them. */
  #orphans: string[] = [];
  readonly #farewells = new Set<Promise<void>>();

  constructor(runtime: Runtime, onError: (error: unknown) => void) {
    this.#runtime = runtime;
    this.#onError = onError;
  }

  /** Null while the instance is not registered. */
  get calls(): RegionCalls | null {
    return this.#calls?.signal.aborted === false ? this.#calls : null;
  }

  attach(calls: RegionCalls): void {
    this.#calls = calls;
    this.#deleteOrphans();
    this.#attached.wake();
  }

  /** Resolves when the revokes and last writes that have begun are confirmed or have timed out. */
  async settled(): Promise<void> {
    await Promise.all(this.#farewells);
  }

  async create(calls: RegionCalls, record: NewRecord, signal: AbortSignal): Promise<Leased> {
    const lease = await calls.lease(record.key, signal);
    try {
      await calls.set(lease, record.value, { signal });
      return { lease, calls };
    } catch (error) {
      this.drop({ lease, calls });
      throw error;
    }
  }

  /**
   * Stores a record that outlasts the process, on a lease that is not renewed, in the region of the latest registration. No later
   * process can write it instead, so this keeps trying for {@link leaveMsMax}, also without a connection.
   */
  leaveBehind(ttlMs: number, recordOf: (calls: RegionCalls) => NewRecord): void {
    const calls = this.#calls;
    if (calls === null) return;
    // All tries use one key, so that a try with an unknown outcome cannot leave a second record.
    const { key, value } = recordOf(calls);
    const over = new AbortController();
    const { signal } = over;
    const store = async (): Promise<void> => {
      for (let retries = 0; !signal.aborted; retries++) {
        try {
          const lease = await calls.lease(key, signal, ttlMs);
          lease.stop();
          return void (await calls.set(lease, value, { signal }));
        } catch (error) {
          if (!signal.aborted) this.#onError(error);
          await passed(this.#runtime, backoffMs(retries), signal);
        }
      }
    };
    const farewell = waitAtMost(this.#runtime, leaveMsMax, store()).then(() => {
      over.abort();
      this.#farewells.delete(farewell);
    });
    this.#farewells.add(farewell);
  }

  drop({ lease }: Leased): void {
    const revoking = revokeWithin(lease, this.#runtime, farewellMs).then((isRevoked) => {
      this.#farewells.delete(revoking);
      if (!isRevoked) this.remove([lease.key]);
    });
    this.#farewells.add(revoking);
  }

  /** Deletes records whose leases the instance cannot revoke. A delete that fails is repeated in the next registration. */
  remove(keys: readonly string[]): void {
    this.#orphans = [...this.#orphans, ...keys].slice(-orphansMax);
    this.#deleteOrphans();
  }

  /**
   * Repeats a task with a backoff until it succeeds, and resolves with null if `signal` aborts first. `onStall` is called when a try
   * has failed, or must wait for a registration.
   */
  async insist<T>(attempt: Attempt<T>, signal: AbortSignal, onStall: () => void = () => {}): Promise<T | null> {
    for (let retries = 0; !signal.aborted;) {
      const { calls } = this;
      if (calls === null) {
        onStall();
        await this.#attached.wait(this.#runtime, Infinity, signal);
        continue;
      }
      const either = AbortSignal.any([signal, calls.signal]);
      try {
        return await attempt(calls, either);
      } catch (error) {
        if (either.aborted) continue;
        this.#onError(error);
        onStall();
        await passed(this.#runtime, backoffMs(retries++), either);
      }
    }
    return null;
  }

  /** Keeps a record stored until `signal` aborts. It is written again after the loss of its lease, and for each new registration. */
  async maintain(first: Leased | null, write: Attempt<Leased>, signal: AbortSignal): Promise<void> {
    let record = first;
    while (!signal.aborted) {
      if (record !== null) await aborted(AbortSignal.any([signal, record.lease.lost, record.calls.signal]));
      // The earlier record may still be valid, so it stays until its replacement is stored.
      const next = await this.insist(write, signal);
      if (record !== null) this.drop(record);
      record = next;
    }
    if (record !== null) this.drop(record);
  }

  #deleteOrphans(): void {
    const { calls } = this;
    if (calls === null) return;
    for (const key of this.#orphans.splice(0))
      calls.delete(key).catch(() => (this.#orphans = [...this.#orphans, key].slice(-orphansMax)));
  }
}
