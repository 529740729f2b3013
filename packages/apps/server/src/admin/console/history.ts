import { idlePollMs, Poll } from '@skerry/base';
import { systemRuntime } from '@skerry/node';
import { regionHealth } from '../region-health.ts';
import type { MetricSources } from '../metrics.ts';
import type { Percentiles, LatencySummary } from './percentiles.ts';

/** One sample of a node's metrics. Totals count from the node's start. */
export interface Sample {
  readonly atMs: number;
  /** WebSocket and HTTP requests, by operation. */
  readonly requests: Readonly<Record<string, number>>;
  /** Error responses to those requests, by code. */
  readonly errors: Readonly<Record<string, number>>;
  /** Leader elections that this node has won. */
  readonly elections: number;
  /** Latencies since the previous sample, by kind of call. */
  readonly latencies: Readonly<Record<string, LatencySummary>>;
  /**
   * The number of quorum-less writes whose receipts have reached a final state. It is part of the replicated state, so it
   * is null in the first sample, which is taken before the node has loaded that and caught up.
   */
  readonly settled: number | null;
  /** The quorum-less writes that await promotion. */
  readonly pending: number;
  readonly conflicts: number;
  /** The writes that each other region has not confirmed, and the age of the oldest. Null means unknown. */
  readonly unconfirmed: Readonly<Record<string, { readonly writes: number | null; readonly seconds: number | null }>>;
  /** The inbound lag behind each other region. Null means unknown. */
  readonly lag: Readonly<Record<string, { readonly operations: number | null; readonly seconds: number | null }>>;
  readonly disk: {
    readonly usedBytes: number;
    readonly fileBytes: number;
    readonly writtenBytes: number;
    readonly syncs: number;
    readonly lastSyncMs: number;
  };
}

export const sampleEveryMs: number = idlePollMs;
const samplesMax = 181;

/** The last 15 minutes of a node's main metrics, so that the console needs no Prometheus. */
export class MetricsHistory {
  readonly #sources: MetricSources;
  readonly #percentiles: Percentiles;
  readonly #samples: Sample[] = [];
  #poll: Poll | undefined;

  constructor(sources: MetricSources, percentiles: Percentiles) {
    this.#sources = sources;
    this.#percentiles = percentiles;
  }

  start(): void {
    const sample = (): void => void this.sample(Date.now()).catch(() => {});
    // The first sample is the baseline for the totals, so that the charts include the elections at startup.
    sample();
    this.#poll = new Poll(systemRuntime, sampleEveryMs, sample);
  }

  stop(): void {
    this.#poll?.stop();
  }

  /** Returns the samples taken after `afterMs`, oldest first. */
  since(afterMs: number): readonly Sample[] {
    return this.#samples.filter(({ atMs }) => atMs > afterMs);
  }

  async sample(atMs: number): Promise<void> {
    const { numbers, counts, regions, storage } = this.#sources;
    const latencies = this.#percentiles.take();
    const {
      receipts_settled_total: settled = 0,
      pending_writes: pending = 0,
      conflicts_total: conflicts = 0,
      elections_won_total: elections = 0,
    } = numbers();
    const { client_requests_total: requests, client_request_errors_total: errors } = counts();
    const health = regionHealth(regions());
    const unconfirmed = health
      .filter(({ state }) => state !== 'evicted')
      .map(
        ({ region, unconfirmedWrites: writes, unconfirmedAgeSeconds: seconds }) =>
          [region, { writes, seconds }] as const,
      );
    const lag = health.map(
      ({ region, lagEntries, lagSeconds }) => [region, { operations: lagEntries, seconds: lagSeconds }] as const,
    );
    const stats = await storage();
    this.#samples.push({
      atMs,
      requests: Object.fromEntries(requests?.[1] ?? []),
      errors: Object.fromEntries(errors?.[1] ?? []),
      elections,
      latencies,
      settled: this.#samples.length === 0 ? null : settled,
      pending,
      conflicts,
      unconfirmed: Object.fromEntries(unconfirmed),
      lag: Object.fromEntries(lag),
      disk: {
        usedBytes: stats.bytesUsed,
        fileBytes: stats.fileBytes,
        writtenBytes: stats.bytesWritten,
        syncs: stats.syncCount,
        lastSyncMs: stats.lastSyncMs,
      },
    });
    if (this.#samples.length > samplesMax) this.#samples.shift();
  }
}
