import { jsonOrNull, utf8Encode } from '@skerry/base';
import { purgeMarkerPrefix } from '@skerry/protocol';
import type { NodeAnswer, RequestHandle } from '@skerry/replica';
import { z } from 'zod';
import type { RequestOwner } from '../../requests/open-request.ts';
import { eraseFromRecords, hashOf } from './erasure.ts';
import { RecordStore, type RecordStoreOptions, type Stored } from './record-store.ts';
import type { Log } from '../../runtime/log.ts';
import { pause, type CancelTimer } from '../../runtime/runtime.ts';

export interface PendingPurgesOptions extends RecordStoreOptions {
  /** True on the one node of the region that completes the pending purges. */
  readonly isLeader: () => boolean;
  readonly log: Log;
}

/** `kept` is the hash of the value that the key had at the purge, and `below` is its version. */
const markerSchema = z.object({
  key: z.string(),
  author: z.string().nullable(),
  kept: z.array(z.string()),
  below: z.string().nullable(),
});

const retryDelayMsMin = 1_000;
const retryDelayMsMax = 30_000;

/**
 * The purges that some region's rollout records may still lack. Each has a *marker*, which replicates like any key. A
 * region that has a marker erases its own records repeatedly, and deletes the marker once it has the records of all
 * regions and finds nothing in them. A purge therefore survives a crash, and reaches the records of a disconnected region.
 */
export class PendingPurges implements RequestOwner {
  readonly store: RecordStore;
  readonly #options: PendingPurgesOptions;
  #watch: RequestHandle | null = null;
  #cancelTimer: CancelTimer | undefined;
  #isStopped = false;
  #isSweeping = false;
  /** A marker has arrived since the markers were last listed. */
  #hasNews = false;

  constructor(options: PendingPurgesOptions) {
    this.#options = options;
    this.store = new RecordStore(options);
  }

  start(): void {
    if (this.#isStopped) return;
    const operation = { kind: 'watch', key: purgeMarkerPrefix, prefix: true, cursor: '' } as const;
    this.#watch = this.#options.requests.open(this, { operation, timeoutMs: null }, null);
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer?.();
    if (this.#watch !== null) this.#options.requests.cancel(this.#watch);
  }

  /** Stores the marker of a purge that has just been applied, and erases the records that this region has. */
  async add(key: string, author: string | null): Promise<void> {
    const current = await this.store.get(key);
    const marker = { key, author, kept: hashesOf(current), below: current?.version ?? null };
    const markerKey = purgeMarkerPrefix + this.#options.runtime.randomHex(12);
    await this.store.write([{ kind: 'set', key: markerKey, value: utf8Encode(JSON.stringify(marker)) }]);
    await eraseFromRecords(this.store, { ...marker, bounds: null, timeMs: this.#options.runtime.wallMs() });
  }

  onAnswer(_tag: number, answer: NodeAnswer): void {
    if (answer.kind !== 'watch') {
      this.#cancelTimer = this.#options.runtime.setTimer(retryDelayMsMin, () => this.start());
      return;
    }
    if (this.#watch !== null && (answer.reset === 'more' || answer.more === true))
      this.#options.requests.watchReady(this.#watch);
    if (answer.events.every(({ value }) => value === null)) return;
    this.#hasNews = true;
    if (!this.#isSweeping) void this.#sweepUntilDone();
  }

  async #sweepUntilDone(): Promise<void> {
    this.#isSweeping = true;
    for (let delayMs = retryDelayMsMin; !this.#isStopped; delayMs = Math.min(2 * delayMs, retryDelayMsMax)) {
      try {
        this.#hasNews = false;
        const markers = await this.store.keys(purgeMarkerPrefix);
        if (markers.length === 0 && !this.#hasNews) break;
        if (!this.#options.isLeader()) await pause(delayMs, this.#options.runtime);
        else if (await this.#sweep(markers, delayMs)) delayMs = retryDelayMsMin;
      } catch (error) {
        const cause = (error as Error).message;
        if (!this.#isStopped)
          this.#options.log.warn(`cannot erase purged values from the rollout records yet: ${cause}`);
        await pause(delayMs, this.#options.runtime);
      }
    }
    this.#isSweeping = false;
  }

  /** Returns false if a region did not respond within `waitMs`. */
  async #sweep(markers: readonly string[], waitMs: number): Promise<boolean> {
    const hasAllRegions = await this.#exchange(waitMs);
    let failure: Error | null = null;
    for (const markerKey of markers) {
      const stored = await this.store.get(markerKey);
      if (stored === null) continue;
      try {
        // After an erasure the marker stays for another round, because a concurrent cleanup elsewhere can archive the value again.
        const hasErased = await this.#erase(stored);
        if (hasAllRegions && !hasErased) await this.store.write([{ kind: 'delete', key: markerKey }]);
      } catch (error) {
        // The records of one prefix must not block the other purges.
        failure = error as Error;
      }
    }
    if (failure !== null) throw failure;
    return hasAllRegions;
  }

  /** `all` leaves out an evicted region, but that region can rejoin with its records, so the markers must wait for it. */
  async #exchange(waitMs: number): Promise<boolean> {
    const { store } = this;
    if (!(await store.hasEvictedRegion()))
      return (await store.exchange('all', waitMs)) && !(await store.hasEvictedRegion());
    await pause(waitMs, this.#options.runtime);
    return false;
  }

  async #erase({ value, version }: Stored): Promise<boolean> {
    const marker = value === null ? undefined : markerSchema.safeParse(jsonOrNull(value)).data;
    if (marker === undefined) return false;
    const kept = [...marker.kept, ...hashesOf(await this.store.get(marker.key))];
    const bounds = { startedBefore: version, below: marker.below ?? version };
    return eraseFromRecords(this.store, { ...marker, kept, bounds, timeMs: this.#options.runtime.wallMs() });
  }
}

function hashesOf(stored: Stored | null): string[] {
  return stored?.value == null ? [] : [hashOf(stored.value)];
}
