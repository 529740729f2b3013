import { randomHex } from '@skerry/base';
import { SkerryError, type Lease, type Runtime } from '@skerry/client';
import {
  readCurrentRollout,
  readInstanceFailure,
  readRolloutStart,
  readSelection,
  reportLeaseMs,
  type InstanceReport,
  type RolloutKeys,
} from '@skerry/protocol';
import type { Candidates } from './candidates.ts';
import { plainFeed } from './feed.ts';
import type { InstanceClient } from './instance-types.ts';
import { StoreState, type LayerState } from './store-state.ts';
import { backoffMs, passed, waitAtMost } from './timing.ts';

/** How long an instance that stops waits for its last writes. */
export const farewellMs = 1_000;

/** The instance, as its registration sees it. */
export interface Registrant {
  readonly name: string;
  readonly keys: RolloutKeys;
  readonly runtime: Runtime;
  readonly candidates: Candidates;
  readonly report: () => Omit<InstanceReport, 'name' | 'process' | 'region'>;
  /** `candidates` has received news. */
  readonly onRecords: () => void;
  /** Called immediately when the registration ends, for whatever reason. */
  readonly onUnregistered: () => void;
  readonly onError: (error: unknown) => void;
}

/** One process ID with its lease, its report and its watches of records. Their number does not depend on the size of the fleet. */
export class Registration {
  readonly process: string;
  readonly region: string;
  readonly #client: InstanceClient;
  readonly #owner: Registrant;
  readonly #ended = new AbortController();
  /** Stops the watch of a rollout, by ID. */
  readonly #rollouts = new Map<string, AbortController>();
  #lease: Lease | null = null;
  #isWriting = false;
  /** The stored report. Null if there is none, or the outcome of the last write is unknown. */
  #written: string | null = null;

  constructor(client: InstanceClient, owner: Registrant) {
    this.#client = client;
    this.#owner = owner;
    this.process = randomHex(owner.runtime.random, 8);
    this.region = client.home;
  }

  /** Resolves when the registration has ended: with true if it had a lease. */
  async run(signal: AbortSignal): Promise<boolean> {
    const end = (): void => this.#end();
    const ended = new Promise((resolve) => this.#ended.signal.addEventListener('abort', resolve));
    signal.addEventListener('abort', end);
    this.#spawn(this.#register());
    await ended;
    signal.removeEventListener('abort', end);
    if (this.#lease === null) return false;
    // The client gives up a lease before the region does, and the report must not remain as evidence meanwhile.
    await waitAtMost(this.#owner.runtime, farewellMs, this.#lease.revoke());
    return true;
  }

  /** Ends the registration if it is no longer valid. After a pause of the process, this can precede the lease's timer. */
  verify(): void {
    if (this.#lease?.held === false || this.#client.home !== this.region) this.#end();
  }

  /** Brings the watches and the report up to date. */
  sync(): void {
    if (this.#lease === null || this.#ended.signal.aborted) return;
    const { watched } = this.#owner.candidates;
    for (const [id, stop] of this.#rollouts) {
      if (watched.includes(id)) continue;
      stop.abort();
      this.#rollouts.delete(id);
    }
    for (const id of watched) {
      if (this.#rollouts.has(id)) continue;
      const stop = new AbortController();
      this.#rollouts.set(id, stop);
      const signal = AbortSignal.any([this.#ended.signal, stop.signal]);
      this.#spawn(this.#watchRollout(id, signal), signal);
    }
    if (!this.#isWriting) this.#spawn(this.#write(this.#lease));
  }

  async #register(): Promise<void> {
    const { keys, candidates, runtime } = this.#owner;
    const { signal } = this.#ended;
    const selection = keys.selection(this.process);
    // The watches come first, so that an instance that could not learn of its selection never offers itself.
    await Promise.all([
      this.#watchKey(keys.current, (value) => {
        candidates.current = readCurrentRollout(value)?.id ?? null;
      }),
      this.#watchKey(selection, (value) => {
        const id = readSelection(value)?.id;
        if (id !== undefined) candidates.select(id, runtime.nowMs());
      }),
    ]);
    const lease = await this.#client.lease(reportLeaseMs, { key: keys.report(this.process), signal });
    if (signal.aborted) return lease.stop();
    this.#lease = lease;
    lease.lost.addEventListener('abort', () => this.#fail(lease.lost.reason));
    this.sync();
  }

  /** Resolves after the first value, and continues to watch. */
  #watchKey(key: string, onValue: (value: Uint8Array | null) => void): Promise<void> {
    return new Promise((resolve) => {
      const watch = async (): Promise<void> => {
        for await (const state of this.#states(key, false, this.#ended.signal)) {
          onValue(bytesOf(state, key));
          this.#owner.onRecords();
          resolve();
        }
      };
      this.#spawn(watch());
    });
  }

  async #watchRollout(id: string, signal: AbortSignal): Promise<void> {
    const { keys, name, candidates } = this.#owner;
    const failure = keys.failure(id, name);
    const failures = this.#states(failure, false, signal);
    const { value: first } = await failures.next();
    await failures.return();
    const hasFailed = first !== undefined && readInstanceFailure(bytesOf(first, failure)) !== null;
    for await (const state of this.#states(keys.events(id), true, signal)) {
      // Cleanup deletes the outcome, and the write and the delete can arrive in one batch.
      const has = (key: string): boolean => state.held.has(key) || state.everSet.has(key);
      candidates.see(id, {
        start: readRolloutStart(bytesOf(state, keys.start(id))),
        startVersion: state.held.get(keys.start(id))?.version ?? '',
        isAborted: has(keys.abort(id)),
        isPromoted: has(keys.promotion(id)),
        hasFailed,
      });
      this.#owner.onRecords();
    }
  }

  async *#states(key: string, prefix: boolean, signal: AbortSignal): AsyncGenerator<RecordState, void, undefined> {
    const store = new StoreState();
    const everSet = new Set<string>();
    for await (const batch of plainFeed(this.#client, key, { prefix, signal })) {
      for (const event of batch.events) if (event.value !== null) everSet.add(event.key);
      await store.take(batch);
      if (signal.aborted) return;
      yield { held: store.state.held, everSet };
    }
  }

  async #write(lease: Lease): Promise<void> {
    const { name, runtime, report, onError } = this.#owner;
    const { process, region } = this;
    const { signal } = this.#ended;
    this.#isWriting = true;
    for (let retries = 0; !signal.aborted;) {
      const text = JSON.stringify({ name, process, region, ...report() } satisfies InstanceReport);
      if (text === this.#written) break;
      this.#written = null;
      try {
        const { valid } = await this.#client.set(lease.key, text, { lease: lease.id, failover: false, signal });
        if (valid) this.#written = text;
      } catch (error) {
        if (signal.aborted || (error instanceof SkerryError && error.code === 'LEASE_NOT_FOUND')) throw error;
        onError(error);
      }
      if (this.#written === null) await passed(runtime, backoffMs(retries++), signal);
    }
    this.#isWriting = false;
  }

  #spawn(task: Promise<void>, signal = this.#ended.signal): void {
    task.catch((error: unknown) => signal.aborted || this.#fail(error));
  }

  #fail(error: unknown): void {
    if (!this.#ended.signal.aborted) this.#owner.onError(error);
    this.#end();
  }

  #end(): void {
    if (this.#ended.signal.aborted) return;
    this.#ended.abort();
    this.#owner.onUnregistered();
  }
}

interface RecordState extends Pick<LayerState, 'held'> {
  /** The keys that have had a value since the watch began. */
  readonly everSet: ReadonlySet<string>;
}

function bytesOf({ held }: RecordState, key: string): Uint8Array | null {
  const raw = held.get(key)?.raw;
  return raw?.kind === 'register' ? raw.bytes : null;
}
