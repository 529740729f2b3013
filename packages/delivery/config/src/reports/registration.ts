import { randomHex, unlimitedWait } from '@skerry/base';
import { SkerryError, type Client, type Lease, type Runtime } from '@skerry/client';
import {
  readCurrentRollout,
  readSelection,
  reportLeaseMs,
  timeOfVersion,
  type InstanceReport,
  type RolloutKeys,
} from '@skerry/delivery-records';
import { passed } from '@skerry/recipes/copy';
import type { Candidates } from '../values/candidates.ts';
import { farewellMs, revokeWithin, storeNotice } from './farewell.ts';
import type { InstanceClient } from '../instance-types.ts';
import { watchRecord, watchRollout } from './record-watches.ts';
import { markSeen } from './seen-marker.ts';
import { RegionCalls, type RegionClient } from './region-calls.ts';
import { backoffMs } from '../timing.ts';

/** The instance, as its registration sees it. */
export interface Registrant {
  readonly name: string;
  readonly keys: RolloutKeys;
  readonly runtime: Runtime;
  readonly candidates: Candidates;
  readonly report: () => Omit<InstanceReport, 'name' | 'process' | 'region'>;
  /** Called after a change of a rollout's records has been passed to `candidates`. */
  readonly onRecords: () => void;
  /** Called immediately when the registration ends, for whatever reason. */
  readonly onUnregistered: () => void;
  readonly onError: (error: unknown) => void;
  /** Called each time that a report is stored. */
  readonly onReported: () => void;
  /** Called once the first report is stored. Only an instance with a budget needs it. */
  readonly onCalls?: ((calls: RegionCalls) => void) | undefined;
  /** True while the instance restarts with a slot, whose claim must stay in its region. */
  readonly isSlotInUse?: (() => boolean) | undefined;
}

/** The state that carries over from one registration of an instance to the next. */
export interface Lineage {
  sinceMs: number | null;
  earlier: readonly string[];
  /** The prefix is known to have the record that an instance has been seen. */
  isSeen: boolean;
}

/**
 * Why a registration ended. `moved`: the instance must register in another region. `lost`: the registration ended after
 * it had obtained a lease. `refused`: it never obtained a lease.
 */
export type Ending = 'moved' | 'lost' | 'refused';

const earlierMax = 4;
/** The client has no event for a failover that a library could listen to. */
const regionCheckMs = 1_000;

/**
 * One registration of an instance: a process ID with its lease, its report and its watches of rollout records. The
 * number of watches does not depend on the size of the fleet.
 */
export class Registration {
  readonly process: string;
  /** The home region. */
  readonly region: string;
  /** The region that holds the lease in place of the home region. */
  readonly #via: string | null;
  readonly #client: InstanceClient;
  /** The client of the region that holds the lease. */
  readonly #served: Pick<Client, 'get' | 'connection'> & RegionClient;
  readonly #owner: Registrant;
  readonly #lineage: Lineage;
  readonly #ended = new AbortController();
  /** Stops the watch of a rollout, by ID. */
  readonly #rollouts = new Map<string, AbortController>();
  #lease: Lease | null = null;
  #isWriting = false;
  /** A report may have been stored. */
  #hasReported = false;
  /** The stored report. Null if there is none, or the outcome of the last write is unknown. */
  #written: string | null = null;
  /** The stop notice to store, and what must be stored before it. */
  #notice: { readonly rollout: string | null; readonly after: Promise<void> } | null = null;
  #hasMoved = false;
  #hasBegunMarking = false;
  /** The store's clock minus this process's clock. Null until a report is stored. */
  #clockOffsetMs: number | null = null;

  constructor(client: InstanceClient, owner: Registrant, lineage: Lineage) {
    this.#client = client;
    this.#owner = owner;
    this.#lineage = lineage;
    this.process = randomHex(owner.runtime.random, 8);
    this.region = client.home;
    const serving = servingRegionOf(client) ?? this.region;
    this.#via = serving === this.region ? null : serving;
    this.#served = this.#via === null ? client : client.inRegion(this.#via);
  }

  /** Resolves when the registration has ended, and its last writes are done. */
  async run(signal: AbortSignal): Promise<Ending> {
    const end = (): void => this.#end();
    signal.addEventListener('abort', end);
    this.#spawn(this.#register());
    const { runtime } = this.#owner;
    const check = (): void => {
      cancelCheck = runtime.setTimer(regionCheckMs, check);
      this.verify();
    };
    let cancelCheck = runtime.setTimer(regionCheckMs, check);
    if (!this.#ended.signal.aborted)
      await new Promise((resolve) => this.#ended.signal.addEventListener('abort', resolve));
    cancelCheck();
    signal.removeEventListener('abort', end);
    if (this.#lease !== null) await this.#withdraw(this.#lease);
    return this.#hasMoved ? 'moved' : this.#lease === null ? 'refused' : 'lost';
  }

  /** Ends the registration with a stop notice, which is stored once `after` has resolved. */
  leave(after: Promise<void> = Promise.resolve()): void {
    if (this.#ended.signal.aborted) return;
    this.#notice = { rollout: this.#owner.candidates.engagement, after };
    this.#end();
  }

  /** Ends the registration if it is no longer valid. After a pause of the process, this can precede the lease's timer. */
  verify(): void {
    if (this.#ended.signal.aborted) return;
    if (this.#lease?.held === false || this.#client.home !== this.region) return this.#end();
    const serving = servingRegionOf(this.#client);
    if (serving === null || serving === (this.#via ?? this.region)) return;
    // The client is back in its home region. The failover region still works, so a rollout in progress continues there.
    const isBusy = this.#owner.candidates.engagement !== null || this.#owner.isSlotInUse?.() === true;
    if (serving === this.region && isBusy) return;
    this.#hasMoved = true;
    if (serving === this.region) this.leave();
    else this.#end();
  }

  /** Brings the watches and the report up to date. */
  sync(): void {
    if (this.#lease === null || this.#ended.signal.aborted) return;
    const { keys, candidates, onRecords } = this.#owner;
    const { watched } = candidates;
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
      const watching = watchRollout({ id, keys }, { client: this.#served, signal }, (view) => {
        candidates.see(id, view);
        onRecords();
      });
      this.#spawn(watching, signal);
    }
    if (!this.#isWriting) this.#spawn(this.#write(this.#lease));
  }

  async #register(): Promise<void> {
    const { keys, candidates, runtime } = this.#owner;
    const { signal } = this.#ended;
    // The watches start before the first report, so that no controller selects an instance that cannot see its selection.
    await Promise.all([
      this.#watchKey(keys.current, (value) => {
        candidates.current = readCurrentRollout(value)?.id ?? null;
      }),
      this.#watchKey(keys.selection(this.process), (value) => {
        const id = readSelection(value)?.id;
        if (id === undefined) candidates.deselect();
        else candidates.select(id, runtime.nowMs());
      }),
    ]);
    const lease = await this.#served.lease(reportLeaseMs, { key: keys.report(this.process), signal });
    if (signal.aborted) return lease.stop();
    this.#lease = lease;
    lease.lost.addEventListener('abort', () => this.#fail(lease.lost.reason));
    this.sync();
  }

  /** Resolves after the first value, and continues to watch. */
  #watchKey(key: string, onValue: (value: Uint8Array | null) => void): Promise<void> {
    return new Promise((resolve) => {
      const watching = watchRecord(key, { client: this.#served, signal: this.#ended.signal }, (value) => {
        onValue(value);
        this.#owner.onRecords();
        resolve();
      });
      this.#spawn(watching);
    });
  }

  async #write(lease: Lease): Promise<void> {
    const { runtime, onError } = this.#owner;
    const { signal } = this.#ended;
    this.#isWriting = true;
    for (let retries = 0; !signal.aborted;) {
      const report = this.#report();
      const text = JSON.stringify(report);
      if (text === this.#written) break;
      this.#written = null;
      this.#hasReported = true;
      try {
        // `sinceMs` is left out of the comparison above, because the first report's version already gives that time.
        const { sinceMs } = this.#lineage;
        const value = sinceMs === null ? text : JSON.stringify({ ...report, sinceMs } satisfies InstanceReport);
        const response = await this.#served.set(lease.key, value, {
          lease: lease.id,
          ...unlimitedWait,
          failover: false,
          signal,
        });
        if (response.valid) this.#written = text;
        if (response.valid && !signal.aborted) this.#owner.onReported();
        if (response.valid) void this.#markSeen();
        if (response.valid && response.version) this.#onStored(timeOfVersion(response.version));
      } catch (error) {
        if (signal.aborted || (error instanceof SkerryError && error.code === 'LEASE_NOT_FOUND')) throw error;
        onError(error);
      }
      if (this.#written === null) await passed(runtime, backoffMs(retries++), signal);
    }
    this.#isWriting = false;
  }

  #onStored(storedMs: number): void {
    const { runtime, onCalls } = this.#owner;
    const isFirst = this.#clockOffsetMs === null;
    this.#lineage.sinceMs ??= storedMs;
    this.#clockOffsetMs = storedMs - runtime.nowMs();
    const { signal } = this.#ended;
    if (!isFirst || signal.aborted) return;
    this.#watchOwnReport();
    const storeTimeMs = (): number => runtime.nowMs() + (this.#clockOffsetMs ?? 0);
    const region = this.#via ?? this.region;
    onCalls?.(new RegionCalls({ client: this.#served, runtime, process: this.process, region, signal, storeTimeMs }));
  }

  /**
   * The eviction of a region deletes its leased keys, but a region that rejoins keeps renewing their leases. The instance
   * would then be invisible to controllers, and so would its claim.
   */
  #watchOwnReport(): void {
    const key = this.#owner.keys.report(this.process);
    const [client, { signal }] = [this.#served, this.#ended];
    const confirm = async (): Promise<void> => {
      // The watch can be served by a node that lags, or by another region.
      const { valid, value } = await client.get(key, {
        as: 'bytes',
        blocking: true,
        failover: false,
        regions: 1,
        signal,
      });
      if (valid && value === null) throw new Error('its report was deleted, for example by the eviction of its region');
    };
    this.#spawn(watchRecord(key, { client, signal }, (value) => value === null && this.#spawn(confirm())));
  }

  /** A failure does not end the registration, because a controller that sees the report writes the same record. */
  async #markSeen(): Promise<void> {
    if (this.#lineage.isSeen || this.#hasBegunMarking) return;
    this.#hasBegunMarking = true;
    const { keys, runtime, onError } = this.#owner;
    const { signal } = this.#ended;
    try {
      this.#lineage.isSeen = await markSeen(this.#served, { keys, process: this.process, runtime, signal });
    } catch (error) {
      if (!signal.aborted) onError(error);
    }
  }

  #report(): InstanceReport {
    const { name, report } = this.#owner;
    const { earlier } = this.#lineage;
    return {
      name,
      process: this.process,
      region: this.region,
      ...report(),
      ...(this.#via !== null && { via: this.#via }),
      ...(earlier.length > 0 && { earlier }),
    };
  }

  /**
   * Stores the stop notice, if any, and revokes the lease. The client considers a lease lost before the region expires
   * it, and controllers must not rely on the report in between.
   */
  async #withdraw(lease: Lease): Promise<void> {
    const { name, keys, runtime, onError } = this.#owner;
    const { process, region } = this;
    if (this.#notice !== null && this.#hasReported) {
      const { rollout, after } = this.#notice;
      const write = { client: this.#served, runtime, key: keys.stopped(process), after, onError };
      await storeNotice({ name, process, region, rollout }, write);
    }
    // The revoke is not awaited if the region is unreachable: after a failover, or if the stop notice found no connection.
    const isHopeless = this.#notice === null ? this.#hasMoved : this.#served.connection === null;
    const isRevoked = await revokeWithin(lease, runtime, isHopeless ? 0 : farewellMs);
    if (!isRevoked && this.#hasReported) this.#lineage.earlier = [...this.#lineage.earlier, process].slice(-earlierMax);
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

/** The region through which the client should register. Null while it is disconnected. */
function servingRegionOf(client: InstanceClient): string | null {
  if (!client.failover) return client.home;
  return client.connection?.region ?? null;
}
