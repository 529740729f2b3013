import { SkerryError, type Client, type Lease } from '@skerry/client';
import { isTombstone } from '@skerry/crdt';
import type { System } from '../system.ts';
import type { World } from '../world.ts';
import { replicasIn } from './replicas.ts';
import type { Timeline } from './timeline.ts';

export const probePrefix = 'ttl/';
/**
 * How long after its TTL a lease may still have keys. The leader notices an expiry within a tick, and deletes a large
 * lease's keys in a few steps.
 */
const lateMsMax = 2_000;
/** A long lease is checked this long before its end. The margin covers the time that the check itself simulates. */
const earlyCheckMs = 20_000;

/** A lease that nobody renews. */
interface Probe {
  readonly home: World;
  readonly keys: readonly string[];
  readonly ttlMs: number;
  /** The keys must exist until this true time. */
  earliestEndMs: number;
  /** The keys must be gone from the home region when {@link Timeline.countedMs} reaches this value. */
  latestEndMs: number;
}

export interface ProbeOptions {
  readonly home: World;
  /** Keys of one partition. */
  readonly keys: readonly string[];
  readonly ttlMs: number;
  readonly isRevoked: boolean;
}

/** Attaches keys to leases through real clients, and checks that the keys disappear neither early nor late. */
export class LeaseProbes {
  readonly #system: System;
  readonly #timeline: Timeline;
  #probes: Probe[] = [];

  constructor(system: System, timeline: Timeline) {
    this.#system = system;
    this.#timeline = timeline;
  }

  async add(db: Client, { home, keys, ttlMs, isRevoked }: ProbeOptions): Promise<void> {
    const timeline = this.#timeline;
    for (;;) {
      const earliestEndMs = timeline.nowMs + ttlMs;
      const lease = await db.lease(ttlMs, { key: keys[0] as string });
      const isComplete = await attach(db, lease, keys);
      lease.stop();
      // Faults can delay the writes beyond a short TTL. The attached keys then have to expire, too.
      const latestEndMs = timeline.countedMs + ttlMs + lateMsMax;
      if (!isComplete && timeline.nowMs < earliestEndMs && !this.#system.evicted.has(home.region))
        timeline.fail('lease', `the lease of ${keys[0]} ended ${earliestEndMs - timeline.nowMs} ms early`);
      if (!isComplete) continue;
      if (isRevoked) await lease.revoke();
      const ends = isRevoked
        ? { earliestEndMs: 0, latestEndMs: timeline.countedMs + lateMsMax }
        : { earliestEndMs, latestEndMs };
      this.#probes.push({ home, keys, ttlMs, ...ends });
      return;
    }
  }

  /** An eviction may end the leases of the evicted region. */
  onEvicted(world: World): void {
    for (const probe of this.#probes) if (probe.home === world) probe.earliestEndMs = 0;
  }

  /** True if a lease is due within `ms`. */
  endsWithin(ms: number): boolean {
    return this.#probes.some(({ latestEndMs }) => latestEndMs < this.#timeline.countedMs + ms);
  }

  /**
   * The time until {@link check} is next most informative: just before a lease may expire, or when it must have
   * expired.
   */
  get msToNextCheck(): number {
    const { nowMs, countedMs } = this.#timeline;
    const times = this.#probes.flatMap(({ earliestEndMs, latestEndMs }) => [
      earliestEndMs - earlyCheckMs - nowMs,
      latestEndMs - countedMs,
    ]);
    return Math.ceil(Math.min(...times.filter((ms) => ms > 0)));
  }

  /**
   * Checks that no lease has expired early or late. Call it while all nodes are running, after they have caught up with
   * a time skip.
   */
  check(): void {
    const timeline = this.#timeline;
    this.#probes = this.#probes.filter((probe) => {
      const { keys, ttlMs, earliestEndMs, latestEndMs } = probe;
      const what = `the lease of ${keys[0]} (TTL ${ttlMs} ms, ${keys.length} keys)`;
      const left = keysLeft(probe);
      if (left < keys.length && timeline.nowMs < earliestEndMs)
        timeline.fail('lease', `${what} ended ${Math.round(earliestEndMs - timeline.nowMs)} ms early`);
      if (left > 0 && timeline.countedMs >= latestEndMs)
        timeline.fail('I26', `${what} is overdue, but still has ${left} keys`);
      if (left > 0) return true;
      if (keys.length > 1) this.#system.sometimes.saw('large lease ended');
      else this.#system.sometimes.saw(ttlMs > earlyCheckMs ? 'long lease expired' : 'lease expired');
      return false;
    });
  }
}

/** Returns false if the lease ended first. */
async function attach(db: Client, lease: Lease, keys: readonly string[]): Promise<boolean> {
  try {
    const responses = await Promise.all(keys.map((key) => db.set(key, 'held', { lease: lease.id, failover: false })));
    return responses.every(({ valid }) => valid);
  } catch (error) {
    if (error instanceof SkerryError && error.code === 'LEASE_NOT_FOUND') return false;
    throw error;
  }
}

/** The number of keys that exist on some replica of the home region. */
function keysLeft({ home, keys }: Probe): number {
  const states = replicasIn([home]).map(({ replica }) => replica.state);
  return keys.filter((key) =>
    states.some((state) => {
      const record = state.owns(key) ? state.read(key) : null;
      return record !== null && !isTombstone(record.value);
    }),
  ).length;
}
