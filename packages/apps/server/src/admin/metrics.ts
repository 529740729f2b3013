import { isLagKnown } from '@skerry/protocol';
import { Counter, collectDefaultMetrics, Gauge, Registry, type Metric } from 'prom-client';
import { timerMsMax, type Latencies, type Latency } from '@skerry/base';
import { EventLoopLag } from './event-loop-lag.ts';
import type { NodeStatus, OutOfServiceReplica, RegionStatus, CoreStatus } from '@skerry/replica';
import type { StorageStats } from '@skerry/storage-lmdb';
import type { Rights } from '@skerry/node';
import { keysText, visibleTo } from './out-of-service.ts';
import { helpOf } from '../runtime/metric-help.ts';
import type { PrefixCensus } from '../delivery/services/metrics/rollout-census.ts';
import { RolloutMetrics } from '../delivery/services/metrics/rollout-metrics.ts';

/** Latencies by operation, or a single one, which is absent until the node has started. */
type LatencySource = () => Latencies | Latency | undefined;

/** The sources of the metrics. They are read on each scrape, so collection costs nothing in between. */
export interface MetricSources {
  readonly labels: { readonly region: string; readonly node: string };
  /** Flat counters (names end in `_total`) and gauges. */
  readonly numbers: () => Readonly<Record<string, number>>;
  /** Counters with one label, by name. */
  readonly counts: () => Readonly<
    Record<string, readonly [label: string, counts: ReadonlyMap<string, number> | undefined]>
  >;
  readonly status: () => NodeStatus;
  readonly outOfService: () => readonly OutOfServiceReplica[];
  readonly regions: () => readonly RegionStatus[];
  readonly conflicts: () => ReturnType<CoreStatus['conflictCounts']>;
  readonly storage: () => Promise<StorageStats>;
  readonly census: () => Promise<readonly PrefixCensus[]>;
  /** By name, without the prefix. */
  readonly latencies: Readonly<Record<string, LatencySource>>;
}

const prefix = 'skerry_';
const labelKeysMax = 3;

/** Renders the metrics in the Prometheus text format. All names start with `skerry_`, and values are in base units. */
export class Metrics {
  readonly #registry: Registry = new Registry();
  readonly #rollouts: RolloutMetrics;
  /** The gauges with the label `remote_region`. */
  readonly #regionGauges: Set<Gauge> = new Set();
  readonly lag: EventLoopLag;
  readonly sources: MetricSources;

  constructor(sources: MetricSources) {
    this.sources = sources;
    this.#rollouts = new RolloutMetrics(sources.census, sources.labels);
    this.#registry.setDefaultLabels(sources.labels);
    for (const [name, source] of Object.entries(sources.latencies))
      this.#registry.registerMetric(histogramOf(name, source, prefix));
    // The library has no option to turn its monitor off.
    collectDefaultMetrics({ register: this.#registry, prefix, eventLoopMonitoringPrecision: timerMsMax });
    this.lag = new EventLoopLag(this.#registry, prefix);
  }

  get contentType(): string {
    return this.#registry.contentType;
  }

  /** `rights` are those of the scraper. */
  async text(rights: Rights): Promise<string> {
    const rollouts = await this.#rollouts.text(rights);
    for (const [name, value] of Object.entries(this.sources.numbers())) this.#set(name, value);
    for (const [name, [label, counts = []]] of Object.entries(this.sources.counts())) {
      for (const [labelValue, count] of counts) this.#set(name, count, { [label]: labelValue });
    }
    this.#setStorage(await this.sources.storage());
    this.lag.publish();
    this.#setPartitions(this.sources.status());
    // Regions are evicted and removed, so no series may remain from an earlier scrape.
    for (const gauge of this.#regionGauges) gauge.reset();
    for (const region of this.sources.regions()) if (region.state !== 'self') this.#setRegion(region);
    for (const { reason, loserRegion, winnerRegion, count } of this.sources.conflicts()) {
      const labels = { reason, loser_region: loserRegion, winner_region: winnerRegion };
      this.#set('conflicts_recorded_total', count, labels);
    }
    return `${await this.#registry.metrics()}\n${await this.#haltedEntriesText(rights)}\n${rollouts}`;
  }

  /** The keys depend on the scraper's rights, so concurrent scrapes must not share this gauge. */
  #haltedEntriesText(rights: Rights): Promise<string> {
    const registry = new Registry();
    registry.setDefaultLabels(this.sources.labels);
    const gauge = new Gauge({
      name: `${prefix}halted_entry_info`,
      help: helpOf('halted_entry_info'),
      labelNames: ['partition', 'index', 'origin', 'keys'],
      registers: [registry],
    });
    for (const replica of this.sources.outOfService().map((one) => visibleTo(rights, one))) {
      if (replica.kind !== 'halted') continue;
      const { partition, index, origins } = replica;
      const keys = keysText({ ...replica, keys: replica.keys.slice(0, labelKeysMax) });
      gauge.set({ partition, index, origin: origins.join(', ') || 'unknown', keys }, 1);
    }
    return registry.metrics();
  }

  #setStorage(stats: StorageStats): void {
    this.#set('storage_records', stats.recordCount);
    this.#set('storage_used_bytes', stats.bytesUsed);
    this.#set('storage_file_bytes', stats.fileBytes);
    this.#set('storage_free_bytes', stats.space?.freeBytes ?? Number.NaN);
    this.#set('storage_capacity_bytes', stats.space?.capacityBytes ?? Number.NaN);
    this.#set('storage_journal_bytes', stats.journalBytes);
    // Existing dashboards may use this former name.
    this.#set('storage_runs_bytes', stats.journalBytes);
    this.#set('storage_syncs_total', stats.syncCount);
    this.#set('storage_last_sync_seconds', stats.lastSyncMs / 1_000);
    this.#set('storage_written_bytes_total', stats.bytesWritten);
    this.#set('storage_batches_waiting', stats.batchesWaiting);
  }

  #setPartitions({ node, partitions, storageFull }: NodeStatus): void {
    this.#set('storage_full', storageFull ? 1 : 0);
    for (const partition of partitions) {
      const labels = { partition: String(partition.partition) };
      this.#set('partition_leader', partition.leader === node ? 1 : 0, labels);
      this.#set('partition_quorum', partition.quorum ? 1 : 0, labels);
      this.#set('partition_term', partition.term, labels);
      this.#set('partition_commit_index', partition.commit, labels);
      this.#set('partition_applied_index', partition.applied, labels);
      this.#set('partition_pending_writes', partition.pending, labels);
      this.#set('partition_voters', partition.voters.length, labels);
    }
  }

  #setRegion({ region, state, indirect, partitions, clockOffsetMs, unconfirmed }: RegionStatus): void {
    const regionLabels = { remote_region: region };
    this.#set('region_unconfirmed_writes', unconfirmed?.writes ?? Number.NaN, regionLabels);
    this.#set('region_unconfirmed_age_seconds', (unconfirmed?.oldestMs ?? Number.NaN) / 1_000, regionLabels);
    // An eviction ends the region's alerts. The two figures above are then unknown.
    if (state === 'evicted') return;
    this.#set('region_up', state === 'up' ? 1 : 0, regionLabels);
    this.#set('region_indirect', indirect === undefined ? 0 : 1, regionLabels);
    if (clockOffsetMs !== null) this.#set('region_clock_offset_seconds', clockOffsetMs / 1_000, regionLabels);
    for (const one of partitions) {
      const { partition, head, applied, lagMs, unacknowledged } = one;
      const labels = { ...regionLabels, partition: String(partition) };
      const isKnown = isLagKnown(state, one);
      this.#set('region_lag_entries', isKnown ? Math.max(0, head - applied) : Number.NaN, labels);
      this.#set('region_lag_seconds', isKnown && lagMs !== null ? lagMs / 1_000 : Number.NaN, labels);
      this.#set('region_unacknowledged_entries', unacknowledged, labels);
    }
  }

  #set(name: string, value: number, labels: Record<string, string> = {}): void {
    const help = helpOf(name);
    const definition = { name: prefix + name, help, labelNames: Object.keys(labels), registers: [this.#registry] };
    const existing = this.#registry.getSingleMetric(definition.name);
    if (!name.endsWith('_total')) {
      const gauge = (existing as Gauge | undefined) ?? new Gauge(definition);
      gauge.set(labels, value);
      if ('remote_region' in labels) this.#regionGauges.add(gauge);
      return;
    }
    // The source counts since startup, but a prom-client counter cannot be set. Reset it and add the total instead.
    const counter = (existing as Counter | undefined) ?? new Counter(definition);
    counter.remove(labels);
    counter.inc(labels, value);
  }
}

/**
 * Exposes Skerry's own latency histograms as a prom-client metric. They are cheaper than prom-client's, which looks up
 * the labels for every observation.
 */
function histogramOf(name: string, source: LatencySource, prefix: string): Metric {
  const fullName = prefix + name;
  const help = helpOf(name);
  const valuesOf = ([value, latency]: readonly [string, Latency]): object[] => {
    const labels = value === '' ? {} : { operation: value };
    const { upTo, sumSeconds } = latency.read();
    return [
      ...upTo.map(([le, count]) => ({ metricName: `${fullName}_bucket`, labels: { ...labels, le }, value: count })),
      { metricName: `${fullName}_sum`, labels, value: sumSeconds },
      { metricName: `${fullName}_count`, labels, value: upTo.at(-1)?.[1] ?? 0 },
    ];
  };
  const read = (): Iterable<readonly [string, Latency]> => {
    const found = source();
    return found === undefined ? [] : 'entries' in found ? found.entries() : [['', found]];
  };
  const get = (): Promise<object> =>
    Promise.resolve({ name: fullName, help, type: 'histogram', values: Array.from(read(), valuesOf).flat() });
  return { name: fullName, help, get } as unknown as Metric;
}
