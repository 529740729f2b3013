import type { FigureId, Finding, Findings } from '../figures.ts';
import type { Measurement } from '../lib/measured-system.ts';
import { perCall, type Series } from '../lib/rounds.ts';
import { ratioByPairs, sum } from '../lib/statistics.ts';
import type { WorkloadName } from '../lib/workloads.ts';

/** A figure that is the ratio of Skerry to another system under one load. */
export interface Comparison {
  readonly id: FigureId;
  /** Skerry's side. The default is `skerry`, the native protocol. */
  readonly own?: string;
  readonly peer: string;
  readonly workload: WorkloadName;
  readonly inFlight: number;
}

/**
 * In the order of measurement. The first load also warms up the code that sequential sets use. The loads of the baseline come first,
 * because V8 compiles slower code for a process that has run other loads than its counterpart.
 */
export const comparisons: readonly Comparison[] = [
  { id: 'set-vs-etcd', peer: 'etcd', workload: 'set', inFlight: 256 },
  { id: 'etcd-port-set-vs-etcd', own: 'skerry-etcd', peer: 'etcd', workload: 'set', inFlight: 256 },
  { id: 'set-vs-nats-always', peer: 'nats-always', workload: 'set', inFlight: 256 },
  { id: 'set-vs-previous', peer: 'baseline', workload: 'set', inFlight: 256 },
  { id: 'local-get-vs-redis', peer: 'redis-always', workload: 'local-get', inFlight: 256 },
  { id: 'local-get-vs-previous', peer: 'baseline', workload: 'local-get', inFlight: 256 },
  { id: 'weak-set-vs-redis-always', peer: 'redis-always', workload: 'weak-set', inFlight: 256 },
  { id: 'weak-set-vs-previous', peer: 'baseline', workload: 'weak-set', inFlight: 256 },
  { id: 'single-set-latency-vs-etcd', peer: 'etcd', workload: 'set', inFlight: 1 },
  { id: 'get-vs-etcd', peer: 'etcd', workload: 'get', inFlight: 256 },
  { id: 'etcd-port-get-vs-etcd', own: 'skerry-etcd', peer: 'etcd', workload: 'get', inFlight: 256 },
];

export function isCompared(system: string): boolean {
  return comparisons.flatMap(sidesOf).includes(system);
}

export function sidesOf({ own = 'skerry', peer }: Comparison): [own: string, peer: string] {
  return [own, peer];
}

export interface Shown extends Series {
  /** The first second of the load. */
  readonly cold: Measurement;
}

/** Compares throughput, or the median latency of a single caller. `failures` explains missing systems, by their ID. */
export function compared(
  comparison: Comparison,
  shown: readonly Shown[],
  failures: ReadonlyMap<string, string>,
): Finding {
  const { inFlight } = comparison;
  const [own, peer] = sidesOf(comparison);
  const [ours, theirs] = [own, peer].map((id) => shown.find(({ system }) => system === id));
  if (ours === undefined || theirs === undefined) {
    const missing = ours === undefined ? own : peer;
    return { value: null, note: failures.get(missing) ?? `${missing} is not available` };
  }
  const valueOf = ({ perSecond, latency }: Measurement): number => (inFlight === 1 ? latency.p50Ms : perSecond);
  const spread = ratioByPairs(ours.rounds.map(valueOf), theirs.rounds.map(valueOf));
  const note = [ours, theirs].map((one) => noteOf(one, inFlight)).join('; ');
  return { value: spread.median, spread, cold: valueOf(ours.cold) / valueOf(theirs.cold), note };
}

function noteOf({ system, rounds, perSecond, p50Ms }: Shown, inFlight: number): string {
  const failed = sum(rounds.map((round) => round.failed));
  const figure = inFlight === 1 ? `${p50Ms.median.toFixed(2)} ms` : `${Math.round(perSecond.median)}/s`;
  return `${system} ${figure}${failed === 0 ? '' : `, ${failed} calls failed`}`;
}

/** The cost of a sequential set on the disk that all nodes share. */
export function diskFindings(series: readonly Series[]): Findings {
  const finding = (figure: (round: Measurement) => number): Finding => {
    const [ours, etcd] = ['skerry', 'etcd'].map((id) => series.find(({ system }) => system === id)?.rounds);
    const value = ours === undefined ? Number.NaN : perCall(ours, figure);
    if (Number.isNaN(value)) return { value: null, note: 'no disk statistics are available' };
    return { value, note: etcd === undefined ? '' : `etcd ${perCall(etcd, figure).toFixed(1)}` };
  };
  return {
    'single-set-bytes': finding(({ writtenPerCall }) => writtenPerCall / 1_000),
    'single-set-syncs': finding(({ flushesPerCall }) => flushesPerCall),
  };
}
