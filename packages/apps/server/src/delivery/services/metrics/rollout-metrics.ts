import { Gauge, Registry } from 'prom-client';
import { hasTrouble } from '@skerry/delivery-records';
import type { Rights } from '@skerry/node';
import { helpOf } from '../../../runtime/metric-help.ts';
import { instanceStates, rolloutStates, type PrefixCensus } from './rollout-census.ts';

/** A scrape waits this long for a census, counted from its start. It then uses the previous one. */
export const censusWaitMs = 500;
/** Older counts are not exported. This allows for Prometheus's default scrape interval of one minute. */
export const censusAgeMsMax = 120_000;
/** Frequent scrapes share a census for this multiple of its duration, which limits their share of the CPU. */
const reuseFactor = 10;
const reuseMsMax = 10_000;
/** Further prefixes are counted without a name. */
export const namedPrefixesMax = 500;

interface Census {
  readonly prefixes: readonly PrefixCensus[];
  /** On the monotonic clock. */
  readonly startedMs: number;
}

/** The metrics of instances and rollouts. Only a scrape starts a census. */
export class RolloutMetrics {
  readonly #takeCensus: () => Promise<readonly PrefixCensus[]>;
  readonly #labels: Readonly<Record<string, string>>;
  /** Null before the first census, and after a failed one. */
  #latest: Census | null = null;
  /** Resolves when the census in progress has ended or is overdue. Null if there is none. */
  #waiting: Promise<void> | null = null;
  #reuseUntilMs = Number.NEGATIVE_INFINITY;

  constructor(takeCensus: () => Promise<readonly PrefixCensus[]>, labels: Readonly<Record<string, string>>) {
    this.#takeCensus = takeCensus;
    this.#labels = labels;
  }

  /** `rights` are those of the scraper, and decide which prefixes are named. */
  async text(rights: Rights): Promise<string> {
    if (performance.now() >= this.#reuseUntilMs) await (this.#waiting ??= this.#refresh());
    const registry = new Registry();
    registry.setDefaultLabels(this.#labels);
    const gauge = (name: string, ...labelNames: string[]): Gauge =>
      new Gauge({ name: `skerry_${name}`, help: helpOf(name), labelNames, registers: [registry] });
    const ageMs = performance.now() - (this.#latest?.startedMs ?? Number.NaN);
    const census = ageMs <= censusAgeMsMax ? this.#latest : null;
    gauge('rollout_metrics_age_seconds').set(census === null ? Number.NaN : ageMs / 1_000);
    if (census === null) return registry.metrics();
    const [instances, rollouts] = [gauge('instances', 'prefix', 'state'), gauge('rollouts_open', 'prefix', 'state')];
    for (const state of instanceStates) instances.set({ prefix: '', state }, 0);
    for (const state of rolloutStates) rollouts.set({ prefix: '', state }, 0);
    const missing = gauge('instances_missing', 'prefix');
    missing.set({ prefix: '' }, 0);
    const failedStarts = gauge('instances_start_failed', 'prefix');
    const crashLooping = gauge('instances_crash_looping', 'prefix');
    const vanished = gauge('instances_vanished', 'prefix');
    const oldestMs = new Map<string, number>();
    const named = namedPrefixes(census.prefixes, rights);
    for (const counts of census.prefixes) {
      const prefix = named.has(counts) ? counts.prefix : '';
      for (const state of instanceStates) instances.inc({ prefix, state }, counts.instances[state]);
      if (counts.missing !== undefined) missing.inc({ prefix }, counts.missing);
      if (counts.rollout !== null) rollouts.inc({ prefix, state: counts.rollout });
      if (counts.failedStarts !== undefined) failedStarts.inc({ prefix }, counts.failedStarts.length);
      if (counts.crashLooping !== undefined) crashLooping.inc({ prefix }, counts.crashLooping.count);
      if (counts.vanished === undefined) continue;
      vanished.inc({ prefix }, counts.vanished.count);
      oldestMs.set(prefix, Math.min(oldestMs.get(prefix) ?? Infinity, counts.vanished.oldestMs));
    }
    const vanishedAt = gauge('instances_vanished_timestamp_seconds', 'prefix');
    for (const [prefix, timeMs] of oldestMs) vanishedAt.set({ prefix }, timeMs / 1_000);
    return registry.metrics();
  }

  #refresh(): Promise<void> {
    const startedMs = performance.now();
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, censusWaitMs);
      const finish = (prefixes: readonly PrefixCensus[] | null): void => {
        const nowMs = performance.now();
        this.#latest = prefixes && { prefixes, startedMs };
        this.#reuseUntilMs = nowMs + Math.min(reuseMsMax, reuseFactor * (nowMs - startedMs));
        this.#waiting = null;
        clearTimeout(timer);
        resolve();
      };
      // The age shows a failure as NaN, and the next scrape tries again.
      this.#takeCensus().then(finish, () => finish(null));
    });
  }
}

/**
 * Every valid token can scrape, but a prefix is part of key names, which listings hide. A token therefore sees only the prefixes under
 * which it may read something. If there are too many, the prefixes that can fire an alert come first.
 */
function namedPrefixes(prefixes: readonly PrefixCensus[], rights: Rights): Set<PrefixCensus> {
  const rank = (counts: PrefixCensus): number =>
    counts.instances.unhealthy + (counts.missing ?? 0) > 0 || hasTrouble(counts) || counts.rollout !== null ? 0 : 1;
  const visible = prefixes.filter(({ prefix }) => rights.allowedPrefixes('read', prefix).length > 0);
  return new Set(visible.sort((a, b) => rank(a) - rank(b)).slice(0, namedPrefixesMax));
}
