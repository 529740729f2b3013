import { skerrySystem } from '../clusters/skerry.ts';
import type { Flags } from '../flags.ts';
import type { Run } from '../generator.ts';
import { MeasuredSystem, type Measurement } from '../lib/measured-system.ts';
import { interleaved } from '../lib/rounds.ts';
import { ratioByPairs, spreadOf } from '../lib/statistics.ts';

/** The share of the consistent sets per second that must remain with history. */
const keptMin = 0.85;

export type HistoryCost = Readonly<Record<'off' | 'on', readonly Measurement[]>>;

interface Context {
  /** The built checkout to measure. */
  readonly directory: string;
  readonly folder: string;
  readonly say: (line: string) => void;
}

/** Two regions, one of them with history, take the same load in turns. A long `--prime` fills the history, so that it is trimmed too. */
export async function measureHistory(flags: Flags, { directory, folder, say }: Context): Promise<HistoryCost> {
  const running: MeasuredSystem[] = [];
  try {
    for (const id of ['off', 'on']) {
      const system = {
        ...skerrySystem(id, directory, { partitions: flags.partitions, settings: { history: id === 'on' } }),
        label: `History ${id}`,
      };
      const options = { nodes: flags.nodes, folder, profileFolder: flags.profile, connections: 1, quietMsMax: 2_000 };
      running.push(await MeasuredSystem.start(system, options));
    }
    const run: Run = {
      workload: 'set',
      kind: 'closed',
      distribution: 'uniform',
      keys: flags.keys[0] ?? 10_000,
      valueBytes: flags.valueBytes[0] ?? 256,
      inFlight: flags.inFlight[0] ?? 256,
      warmUpMs: flags.warmUpSeconds * 1_000,
      measureMs: flags.seconds * 1_000,
      seed: 1,
    };
    await interleaved(running, { ...run, measureMs: flags.primeSeconds * 1_000 }, { rounds: 1, say });
    const measured = await interleaved(running, run, { rounds: flags.rounds, say });
    const roundsOf = (id: string): readonly Measurement[] => measured.find(({ system }) => system === id)?.rounds ?? [];
    return { off: roundsOf('off'), on: roundsOf('on') };
  } finally {
    await Promise.all(running.map((system) => system.stop()));
  }
}

export function historyLine({ off, on }: HistoryCost): string {
  const [rates, costs] = [(one: Measurement) => one.perSecond, (one: Measurement) => one.serverUsPerCall].map((of) =>
    [on, off].map((rounds) => Math.round(spreadOf(rounds.map(of)).median).toLocaleString('en-GB')).join(' versus '),
  );
  const { median, min, max } = ratioByPairs(
    on.map(({ perSecond }) => perSecond),
    off.map(({ perSecond }) => perSecond),
  );
  const percent = (value: number): string => `${(100 * value).toFixed(1)} %`;
  return (
    `History: ${percent(median)} of the throughput remains (${percent(min)} to ${percent(max)}), ${rates} sets per second; ` +
    `node CPU time per set ${costs} µs. Target: at least ${percent(keptMin)}. Result: ${median >= keptMin ? 'PASS' : 'MISSED'}`
  );
}
