import type { Run } from '../generator.ts';
import { bottleneckOf } from './bottleneck.ts';
import type { MeasuredSystem, Measurement } from './measured-system.ts';
import { spreadOf, sum, type Spread } from './statistics.ts';

/** What one system showed at one load, over all rounds. */
export interface Series {
  readonly system: string;
  readonly rounds: readonly Measurement[];
  readonly perSecond: Spread;
  readonly p50Ms: Spread;
  readonly p99Ms: Spread;
  readonly bottleneck: string;
}

export interface RoundOptions {
  readonly rounds: number;
  readonly say: (line: string) => void;
  /** With this, a system that fails is left out and the others continue. */
  readonly onFailure?: (system: string, error: unknown) => void;
}

/**
 * Each round measures every system once, so that a change in the machine's speed affects them all. The order reverses in
 * each round (A B C, C B A), which cancels a steady drift. A system that lacks the call is left out.
 */
export async function interleaved(
  systems: readonly MeasuredSystem[],
  load: Run | ((system: MeasuredSystem) => Run),
  { rounds, say, onFailure }: RoundOptions,
): Promise<Series[]> {
  const found = new Map(systems.map((system): [MeasuredSystem, Measurement[]] => [system, []]));
  for (let round = 1; round <= rounds; round++) {
    for (const [system, measurements] of round % 2 === 1 ? [...found] : [...found].toReversed()) {
      const run = typeof load === 'function' ? load(system) : load;
      const measurement = await system.measure({ ...run, seed: run.seed + round }).catch((error: unknown) => {
        if (onFailure === undefined) throw error;
        onFailure(system.system.id, error);
        return null;
      });
      if (measurement === null) found.delete(system);
      else {
        say(`round ${round}: ${describe(measurement)}`);
        measurements.push(measurement);
      }
    }
  }
  return [...found].map(([{ system }, measurements]) => seriesOf(system.id, measurements));
}

/** Like {@link interleaved}, for any figure. `measure` gets the index of a system. Resolves to the values of each system, by its ID. */
export async function alternating(
  systems: readonly { readonly id: string }[],
  measure: (index: number) => Promise<number>,
  { rounds, say }: RoundOptions,
): Promise<Record<string, number[]>> {
  const found: Record<string, number[]> = {};
  for (let round = 1; round <= rounds; round++) {
    for (const [index, { id }] of round % 2 === 1 ? systems.entries() : [...systems.entries()].toReversed()) {
      const value = await measure(index);
      say(`round ${round}: ${id.padEnd(14)} ${Number(value.toPrecision(4))}`);
      (found[id] ??= []).push(value);
    }
  }
  return found;
}

function seriesOf(system: string, rounds: readonly Measurement[]): Series {
  return {
    system,
    rounds,
    perSecond: spreadOf(rounds.map(({ perSecond }) => perSecond)),
    p50Ms: spreadOf(rounds.map(({ latency }) => latency.p50Ms)),
    p99Ms: spreadOf(rounds.map(({ latency }) => latency.p99Ms)),
    bottleneck: bottleneckOf(rounds),
  };
}

/** The mean of a per-call figure over all calls, so that a round with a checkpoint has its proper weight. */
export function perCall(rounds: readonly Measurement[], figure: (round: Measurement) => number): number {
  return sum(rounds.map((round) => figure(round) * round.completed)) / sum(rounds.map(({ completed }) => completed));
}

/** CPU microseconds per call: the total, then the client and each server, busiest first. */
export function describeCpu(rounds: readonly Measurement[]): string {
  const servers = (rounds[0]?.usPerCallByServer ?? [])
    .map((_, server) => perCall(rounds, ({ usPerCallByServer }) => usPerCallByServer[server] as number))
    .toSorted((a, b) => b - a);
  const parts = [perCall(rounds, ({ clientUsPerCall }) => clientUsPerCall), ...servers];
  const shown = (us: number): string => us.toFixed(sum(parts) < 100 ? 1 : 0);
  return `${shown(sum(parts))} (${parts.map(shown).join(' + ')})`;
}

/** One line for people. */
export function describe(measurement: Measurement): string {
  const { system, perSecond, latency, serverUsPerCall, clientUsPerCall, clientBusy } = measurement;
  const { writtenPerCall, flushesPerCall } = measurement;
  const parts = [
    `${system.padEnd(14)} ${Math.round(perSecond).toLocaleString('en').padStart(8)}/s`,
    `p50 ${latency.p50Ms.toFixed(2)} p99 ${latency.p99Ms.toFixed(2)} max ${latency.maxMs.toFixed(0)} ms`,
    `CPU per call: servers ${serverUsPerCall.toFixed(0)} µs, client ${clientUsPerCall.toFixed(0)} µs`,
    `disk ${Math.round(writtenPerCall)} B and ${flushesPerCall.toFixed(3)} syncs`,
    `client ${Math.round(100 * clientBusy)} % busy`,
  ];
  if (measurement.failed > 0) parts.push(`${measurement.failed} FAILED: ${measurement.firstError}`);
  return parts.join(', ');
}
