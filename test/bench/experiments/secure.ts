import { guardedSkerry } from '../clusters/secure-skerry.ts';
import type { Run } from '../generator.ts';
import { MeasuredSystem, type Measurement } from '../lib/measured-system.ts';
import { interleaved } from '../lib/rounds.ts';
import { ratioByPairs, spreadOf, type Spread } from '../lib/statistics.ts';

/** What is left of the sets per second, at least. */
export const keptMin = 0.9;

export interface Guarded {
  readonly inFlight: number;
  readonly plain: readonly Measurement[];
  readonly secure: readonly Measurement[];
}

export interface SecureOptions {
  readonly version: string;
  readonly nodes: number;
  readonly rounds: number;
  readonly inFlight: readonly number[];
  readonly valueBytes: number;
  readonly warmUpMs: number;
  readonly measureMs: number;
  readonly folder: string;
  /** Of each process, where it ends; null: none. */
  readonly profileFolder: string | null;
  readonly say: (line: string) => void;
}

/** Two regions that run at the same time, one with TLS and access rules, are given the same load in turns. */
export async function measureSecure(options: SecureOptions): Promise<Guarded[]> {
  const { version, nodes, folder, profileFolder, rounds, valueBytes, warmUpMs, measureMs, say } = options;
  const running: MeasuredSystem[] = [];
  try {
    for (const isSecure of [false, true]) {
      const system = guardedSkerry(version, isSecure);
      say(`Starting ${system.label}…`);
      running.push(
        await MeasuredSystem.start(system, { nodes, folder, profileFolder, connections: 1, quietMsMax: 2_000 }),
      );
    }
    const results: Guarded[] = [];
    for (const inFlight of options.inFlight) {
      const load = { workload: 'set', keys: 10_000, valueBytes, distribution: 'uniform', kind: 'closed' } as const;
      const run: Run = { ...load, inFlight, warmUpMs, measureMs, seed: 1 };
      const found = { plain: [] as Measurement[], secure: [] as Measurement[] };
      // Round 0 is for the compiler of each process.
      for (let round = 0; round <= rounds; round++) {
        const order = round % 2 === 0 ? running : running.toReversed();
        for (const { system, rounds: measured } of await interleaved(
          order,
          { ...run, seed: 2 * round },
          { rounds: 1, say },
        ))
          if (round > 0) found[system as keyof typeof found].push(...measured);
      }
      results.push({ inFlight, ...found });
    }
    return results;
  } finally {
    await Promise.all(running.map((system) => system.stop()));
  }
}

/** A line for each load. */
export function secureLines(results: readonly Guarded[]): string {
  const median = (measurements: readonly Measurement[], of: (one: Measurement) => number): string =>
    Math.round(spreadOf(measurements.map(of)).median).toLocaleString('en-GB');
  const kept = ({ plain, secure }: Guarded): Spread =>
    ratioByPairs(
      secure.map(({ perSecond }) => perSecond),
      plain.map(({ perSecond }) => perSecond),
    );
  return results
    .map((result) => {
      const { plain, secure, inFlight } = result;
      const spread = kept(result);
      const percent = (value: number): string => `${(100 * value).toFixed(1)} %`;
      const rates = [secure, plain].map((each) => median(each, ({ perSecond }) => perSecond));
      const costs = [secure, plain].map((each) => median(each, ({ serverUsPerCall }) => serverUsPerCall));
      return (
        `TLS and access rules, ${inFlight} in flight: ${percent(spread.median)} of the throughput remains (${percent(spread.min)} to ${percent(spread.max)}), ` +
        `${rates.join(' versus ')}; node CPU time per set ${costs.join(' versus ')} µs. ` +
        `Target: at least ${percent(keptMin)}. Result: ${spread.median >= keptMin ? 'PASS' : 'MISSED'}`
      );
    })
    .join('\n');
}
