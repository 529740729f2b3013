import { createHistogram, type Histogram } from 'node:perf_hooks';
import { Gauge, type Registry } from 'prom-client';

export const lagSampleMs = 500;

const statistics: Readonly<Record<string, (histogram: Histogram) => number>> = {
  min: ({ min }) => min,
  max: ({ max }) => max,
  mean: ({ mean }) => mean,
  stddev: ({ stddev }) => stddev,
  p50: (histogram) => histogram.percentile(50),
  p90: (histogram) => histogram.percentile(90),
  p99: (histogram) => histogram.percentile(99),
};

/** Replaces prom-client's statistics of the event loop's lag, whose monitor cannot slow down on an idle node. */
export class EventLoopLag {
  readonly #microseconds = createHistogram();
  readonly #gauges = new Map<Gauge, (histogram: Histogram) => number>();

  constructor(registry: Registry, prefix: string) {
    for (const [statistic, read] of Object.entries(statistics)) {
      const name = `${prefix}nodejs_eventloop_lag_${statistic}_seconds`;
      const help = `The ${statistic} of the sampled event loop delays since the previous scrape.`;
      registry.removeSingleMetric(name);
      this.#gauges.set(new Gauge({ name, help, registers: [registry] }), read);
    }
  }

  record(lateMs: number): void {
    this.#microseconds.record(Math.max(1, Math.round(1_000 * lateMs)));
  }

  /** Without a new sample, the gauges keep their values. */
  publish(): void {
    if (this.#microseconds.count === 0) return;
    for (const [gauge, read] of this.#gauges) gauge.set(read(this.#microseconds) / 1e6);
    this.#microseconds.reset();
  }
}
