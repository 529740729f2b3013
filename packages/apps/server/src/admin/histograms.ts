import type { Latencies, Latency } from '@skerry/base';
import type { Metric } from 'prom-client';
import { helpOf } from '../runtime/metric-help.ts';

/** Latencies by operation, or a single one, which is absent until the node has started. */
export type LatencySource = () => Latencies | Latency | undefined;

/**
 * Exposes Skerry's own latency histograms as a prom-client metric. They are cheaper than prom-client's, which looks up
 * the labels for every observation.
 */
export function histogramOf(name: string, source: LatencySource, prefix: string): Metric {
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
