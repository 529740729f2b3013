import { availableParallelism } from 'node:os';
import type { Measurement } from './measured-system.ts';
import { sum } from './statistics.ts';

/** The utilization above which an event loop is saturated. A machine saturates earlier, because its processes wait for each other. */
const loopBusyMax = 0.95;
const machineBusyMax = 0.8;

/** Describes the resource that limited a system. */
export function bottleneckOf(
  rounds: readonly Pick<Measurement, 'clientBusy' | 'perSecond' | 'serverUsPerCall' | 'clientUsPerCall'>[],
  cores: number = availableParallelism(),
): string {
  const client = mean(rounds.map(({ clientBusy }) => clientBusy));
  if (client >= loopBusyMax) return `its client (${Math.round(100 * client)} % busy)`;
  const used = mean(rounds.map((one) => (one.perSecond * (one.serverUsPerCall + one.clientUsPerCall)) / 1e6)) / cores;
  const share = `${Math.round(100 * used)} %`;
  if (used >= machineBusyMax) return `CPU (${share} busy)`;
  return `network and disk waits (CPU ${share} busy)`;
}

export const bottleneckLegend = `The bottleneck is the CPU if its use reaches ${100 * machineBusyMax} %, and otherwise network and disk waits.`;

/** Shortens a result of {@link bottleneckOf} to the CPU use, which {@link bottleneckLegend} explains. A saturated client stays named. */
export function shortBottleneck(bottleneck: string): string {
  return /^(?:CPU|network).*?(\d+ %)/.exec(bottleneck)?.[1] ?? `limited by ${bottleneck}`;
}

function mean(values: readonly number[]): number {
  return sum(values) / values.length;
}
