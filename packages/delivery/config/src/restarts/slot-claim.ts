import { randomFloat } from '@skerry/base';
import type { RegionCount, Runtime } from '@skerry/client';
import { readSlotClaim, type RolloutKeys, type SlotClaim } from '@skerry/delivery-records';
import { passed } from '@skerry/recipes/copy';
import { latestMark } from './failure-marks.ts';
import { blockingHarm, harmMarksOf } from './harm-watch.ts';
import type { Leased, LeasedRecords } from '../reports/leased-records.ts';
import { tryBackoffMs, type Budget } from '../state/restart-limits.ts';
import { regionsPollMs, type Listing, type RegionCalls } from '../reports/region-calls.ts';
import { aborted, backoffMs, Wakeup } from '../timing.ts';

/*
 * Takes one of the slots of a budget (I32), in three steps:
 *
 * 1. The instance joins its region's queue, and watches only its predecessor, as in ZooKeeper's lock recipe. The cost of a rolling restart
 *    therefore grows linearly with the fleet, and a region that is down blocks no other region's queue.
 * 2. The first instance of each queue writes a claim, and watches all claims until a slot looks free and no earlier claim wants it.
 * 3. It marks its claim as held, and then reads the claims of all reachable regions. Of two instances that do so concurrently, at least
 *    one sees the other. It withdraws the mark if the held claims exceed its budget.
 *
 * Only the third step decides safety. The others, with their timestamps and timeouts, only avoid collisions and starvation.
 *
 * The instance that tests a reload is chosen in the same way, from a separate pool with one slot.
 */

/** The switch that needs a slot. */
export interface SlotRequest {
  readonly digest: string;
  /** How often the version did not start on this instance. */
  readonly tries: number;
  /** False for a candidate, a return, and the stored version of a restarted agent. */
  readonly obeysMarks: boolean;
  /** The instance obeys a failure mark of the version. Such instances have their own queue, so that their backoff delays no other switch. */
  readonly isMarked: boolean;
  /** The key version of the instance's last good version. See {@link blockingHarm}. */
  readonly goodKeyVersion: string | null;
}

/** The slots for which a claim competes. */
export interface Pool {
  readonly size: number;
  /** The name of the queue. */
  readonly lane: string;
  readonly claimKey: (id: string) => string;
}

export interface Claimant {
  readonly name: string;
  readonly keys: RolloutKeys;
  readonly runtime: Runtime;
  readonly budget: Budget;
  readonly records: LeasedRecords;
}

export interface Wait {
  readonly pool: Pool;
  /** The digest can change during the wait. */
  readonly request: () => SlotRequest;
  /** The store's time at which the wait began. */
  readonly sinceMs: number;
  /** Called when the region has responded, and other instances are in the way. */
  readonly onBlocked: () => void;
}

/** A slot that is held for a switch to the version with this digest. */
export interface Grant extends Leased {
  readonly digest: string;
}

const probeMsMax = 3_600_000;
const timeMsMax = 2 ** 48 - 1;
const triesMax = 9;

export function claimOf(
  { name, region }: Pick<SlotClaim, 'name' | 'region'>,
  { digest, tries, isMarked }: SlotRequest,
  state: Pick<SlotClaim, 'held' | 'sinceMs'>,
): SlotClaim {
  return { name, region, version: digest, tries: Math.min(tries, triesMax), marked: isMarked, ...state };
}

/** One attempt to take a slot, within one registration. */
export class SlotAttempt {
  readonly #claimant: Claimant;
  readonly #calls: RegionCalls;
  readonly #wait: Wait;
  readonly #over = new AbortController();
  readonly #signal: AbortSignal;
  readonly #changed = new Wakeup();
  /** The claims as the watch shows them, and how often they have changed. */
  #claims: ReadonlyMap<string, Uint8Array> | null = null;
  #changes = 0;
  /** Since when a slot has been free for an earlier claim, without any change of the claims. */
  #freeSinceMs: number | null = null;
  /** The latest failure mark, and when its backoff ends. */
  #pause: { readonly key: string; readonly untilMs: number } | null = null;

  constructor(claimant: Claimant, wait: Wait, { calls, signal }: { calls: RegionCalls; signal: AbortSignal }) {
    this.#claimant = claimant;
    this.#calls = calls;
    this.#wait = wait;
    this.#signal = AbortSignal.any([signal, this.#over.signal]);
  }

  /** Rejects if a call fails, a lease is lost, or the signal aborts. */
  async run(): Promise<Grant> {
    const { keys, records } = this.#claimant;
    const calls = this.#calls;
    const { version, marked, tries, sinceMs } = this.#claim(false);
    const queue = keys.queue(calls.region, marked ? version : this.#wait.pool.lane, '');
    // Listings run upward, so an earlier place has a greater key.
    const rank = `${triesMax - tries}${(timeMsMax - sinceMs).toString(16).padStart(12, '0')}`;
    let [place, claim]: (Leased | null)[] = [null, null];
    try {
      place = await this.#create(`${queue}${rank}:${calls.nextId()}`, {});
      this.#failOn(this.#probeQuorum(queue));
      await this.#reachFront(queue, place.lease.key);
      claim = await this.#create(this.#wait.pool.claimKey(calls.nextId()), this.#claim(false));
      return { ...claim, digest: await this.#compete(claim) };
    } catch (error) {
      if (claim) records.drop(claim);
      throw this.#over.signal.aborted ? this.#over.signal.reason : error;
    } finally {
      this.#over.abort();
      if (place) records.drop(place);
    }
  }

  async #create(key: string, value: object): Promise<Leased> {
    const record = await this.#claimant.records.create(this.#calls, { key, value }, this.#signal);
    const { lost } = record.lease;
    void aborted(lost).then(() => this.#over.abort(lost.reason));
    return record;
  }

  #failOn(task: Promise<void>): void {
    task.catch((error: unknown) => this.#over.abort(error));
  }

  /**
   * A watch is silent while the partition of its key has no quorum, but a listing fails. The interval grows, so that the long waits
   * of a large fleet add few requests.
   */
  async #probeQuorum(queue: string): Promise<void> {
    const { runtime, budget } = this.#claimant;
    for (let delayMs = 2 * budget.patienceMs; ; delayMs = Math.min(4 * delayMs, probeMsMax)) {
      await passed(runtime, delayMs, this.#signal);
      if (this.#signal.aborted) return;
      await this.#calls.list(queue, { limit: 1, signal: this.#signal });
    }
  }

  async #reachFront(queue: string, own: string): Promise<void> {
    const signal = this.#signal;
    for (let last = '', repeats = 0; ;) {
      const [before] = await this.#calls.list(queue, { after: own, limit: 1, signal });
      if (before === undefined) return;
      this.#wait.onBlocked();
      // A lagging watch can contradict the listing.
      if (before.key === last) await passed(this.#claimant.runtime, backoffMs(repeats++), signal);
      last = before.key;
      await this.#calls.watchUntil(before.key, { prefix: false, signal }, ({ size }) => size === 0);
    }
  }

  /** Resolves with the digest of the version for which the claim is held. */
  async #compete({ lease }: Leased): Promise<string> {
    const { runtime } = this.#claimant;
    const signal = this.#signal;
    const onClaims = (claims: ReadonlyMap<string, Uint8Array>): boolean => {
      [this.#claims, this.#freeSinceMs] = [claims, null];
      this.#changes++;
      this.#changed.wake();
      return false;
    };
    this.#failOn(this.#calls.watchUntil(this.#wait.pool.claimKey(''), { prefix: true, signal }, onClaims));
    for (let collisions = 0; ;) {
      signal.throwIfAborted();
      const changes = this.#changes;
      const delayMs = await this.#delayMs(lease.key);
      if (delayMs > 0) {
        this.#wait.onBlocked();
        if (changes === this.#changes) await this.#changed.wait(runtime, Math.min(delayMs, regionsPollMs), signal);
        continue;
      }
      const claim = this.#claim(true);
      if (await this.#tryToHold(lease, claim)) return claim.version;
      await this.#calls.set(lease, this.#claim(false), { signal });
      this.#wait.onBlocked();
      await passed(runtime, backoffMs(collisions++) * randomFloat(runtime.random), signal);
    }
  }

  /** How long to wait before trying to hold the claim, unless the claims change. */
  async #delayMs(ownKey: string): Promise<number> {
    if (this.#claims === null) return Infinity;
    const { keys, runtime, budget } = this.#claimant;
    const own = this.#claim(false);
    const others = await this.#liveClaims([...this.#claims], ownKey);
    const held = others.filter((other) => other.held);
    if (!this.#fits(own, held)) return Infinity;
    const mark = own.marked
      ? (await latestMark(this.#calls, { keys, digest: own.version }, { signal: this.#signal })).mark
      : null;
    const nowMs = runtime.nowMs();
    if (mark !== null && mark.key !== this.#pause?.key)
      this.#pause = { key: mark.key, untilMs: nowMs + tryBackoffMs(budget, mark.failures) };
    if (this.#pause !== null && nowMs < this.#pause.untilMs) return this.#pause.untilMs - nowMs;
    const earlier = others.filter((other) => !other.held && precedes(other, own));
    if (this.#fits(own, [...held, ...earlier])) return 0;
    // An earlier claim may have a smaller budget, or belong to a process that has died.
    this.#freeSinceMs ??= nowMs;
    return this.#freeSinceMs + budget.patienceMs / 3 - nowMs;
  }

  /** Marks the claim as held, and returns false if the mark must be withdrawn. */
  async #tryToHold(lease: Leased['lease'], claim: SlotClaim): Promise<boolean> {
    const [calls, signal] = [this.#calls, this.#signal];
    const { obeysMarks } = this.#wait.request();
    const regions = await this.#markAsHeld(lease, claim);
    const entries = await calls.list(this.#wait.pool.claimKey(''), { regions, signal });
    const others = await this.#liveClaims(
      entries.map(({ key, value = null }) => [key, value]),
      lease.key,
    );
    const held = others.filter((other) => other.held);
    if (!this.#fits(claim, held)) return false;
    // An instance stores its failure mark before it releases its slot, so the marks are read after the claims.
    return !obeysMarks || !(await this.#isHeldBack(claim.version, { regions, signal }));
  }

  /** True if the version has a failure mark whose backoff this attempt has not waited for, or has harmed a whole budget. */
  async #isHeldBack(digest: string, listing: Listing): Promise<boolean> {
    const [{ keys, budget }, calls] = [this.#claimant, this.#calls];
    const { mark, isEmpty } = await latestMark(calls, { keys, digest }, listing);
    if (isEmpty) return false;
    if (mark !== null && mark.key !== this.#pause?.key) return true;
    const entries = await calls.list(keys.harm(digest, ''), listing);
    const harm = await calls.ofRegionsUp(harmMarksOf(entries.map(({ value = null }) => value)), this.#signal);
    return blockingHarm(harm, budget.maxUnavailable, this.#wait.request().goodKeyVersion).length > 0;
  }

  /** Resolves with the regions to read from. The regions that have confirmed the write see it, even if another one does not respond. */
  async #markAsHeld(lease: Leased['lease'], claim: SlotClaim): Promise<RegionCount> {
    const [calls, signal] = [this.#calls, this.#signal];
    const regions = (await calls.regionsUp(signal)).size === 1 ? 1 : 'reachable';
    return (await calls.set(lease, claim, { regions, signal })) ? regions : 1;
  }

  /** The claims of other instances, without those of regions that are down. */
  #liveClaims(records: readonly (readonly [string, Uint8Array | null])[], ownKey: string): Promise<SlotClaim[]> {
    const claims = records.flatMap(([key, value]) => (key === ownKey ? [] : (readSlotClaim(value) ?? [])));
    return this.#calls.ofRegionsUp(claims, this.#signal);
  }

  #fits(own: SlotClaim, others: readonly SlotClaim[]): boolean {
    if (own.marked && others.some(({ version }) => version === own.version)) return false;
    return others.length < this.#wait.pool.size;
  }

  #claim(held: boolean): SlotClaim {
    const { request, sinceMs } = this.#wait;
    return claimOf({ name: this.#claimant.name, region: this.#calls.region }, request(), { held, sinceMs });
  }
}

function precedes(other: SlotClaim, own: SlotClaim): boolean {
  if (other.marked && other.version !== own.version) return false;
  return (other.tries - own.tries || other.sinceMs - own.sinceMs || (other.name < own.name ? -1 : 1)) < 0;
}
