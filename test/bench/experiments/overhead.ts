import type { SystemUnderTest } from '../clusters/cluster.ts';
import { skerrySystem } from '../clusters/skerry.ts';
import type { Flags } from '../flags.ts';
import type { Run } from '../generator.ts';
import { MeasuredSystem, type Measurement } from '../lib/measured-system.ts';
import { interleaved } from '../lib/rounds.ts';
import { ratioByPairs, spreadOf } from '../lib/statistics.ts';

/** The share of the consistent sets per second that must remain with each feature. */
const keptMin = { history: 0.85, schemas: 0.95 };
const schemaCount = 1_000;
const schemasInFlight = 50;

export type Feature = keyof typeof keptMin;
export type Overhead = Readonly<Record<'off' | 'on', readonly Measurement[]>>;

interface Context {
  /** The built checkout to measure. */
  readonly directory: string;
  readonly folder: string;
  readonly say: (line: string) => void;
}

export function measureOverhead(feature: Feature, flags: Flags, context: Context): Promise<Overhead> {
  return feature === 'history' ? measureHistory(flags, context) : measureSchemas(flags, context);
}

/** Two regions, one of them with history, take the same load in turns. A long `--prime` fills the history, so that it is trimmed too. */
async function measureHistory(flags: Flags, { directory, folder, say }: Context): Promise<Overhead> {
  const running: MeasuredSystem[] = [];
  try {
    for (const id of ['off', 'on']) {
      const system = skerrySystem(id, directory, { partitions: flags.partitions, settings: { history: id === 'on' } });
      running.push(await start({ ...system, label: `History ${id}` }, flags, folder));
    }
    await interleaved(running, runOf(flags, flags.primeSeconds), { rounds: 1, say });
    const measured = await interleaved(running, runOf(flags, flags.seconds), { rounds: flags.rounds, say });
    const roundsOf = (id: string): readonly Measurement[] => measured.find(({ system }) => system === id)?.rounds ?? [];
    return { off: roundsOf('off'), on: roundsOf('on') };
  } finally {
    await Promise.all(running.map((system) => system.stop()));
  }
}

/**
 * One region takes the load with and without schemas in turns, because two regions of the same build differ by more than the target allows.
 * The order reverses each round.
 */
async function measureSchemas(flags: Flags, { directory, folder, say }: Context): Promise<Overhead> {
  const plain = skerrySystem('skerry', directory, { partitions: flags.partitions });
  let url = '';
  const startAndLocate: SystemUnderTest['start'] = async (options) => {
    const cluster = await plain.start(options);
    url = String(cluster.target.endpoints[0]).replace('ws:', 'http:');
    return cluster;
  };
  const system = await start({ ...plain, start: startAndLocate }, flags, folder);
  try {
    await interleaved([system], runOf(flags, flags.primeSeconds), { rounds: 1, say });
    const measured: Record<'off' | 'on', Measurement[]> = { off: [], on: [] };
    let state: 'off' | 'on' = 'off';
    for (let turn = 0; turn < 2 * flags.rounds; turn++) {
      if (turn % 2 === 1) {
        state = state === 'on' ? 'off' : 'on';
        await changeSchemas(url, state === 'on' ? 'PUT' : 'DELETE');
        say(`Schemas are ${state}`);
      }
      const [series] = await interleaved([system], runOf(flags, flags.seconds), { rounds: 1, say });
      measured[state].push(...(series?.rounds ?? []));
    }
    return measured;
  } finally {
    await system.stop();
  }
}

/** No pattern matches a key of the load, but those that start with a wildcard keep the match going to its last character. */
async function changeSchemas(url: string, method: 'PUT' | 'DELETE'): Promise<void> {
  const change = async (at: number): Promise<void> => {
    const pattern = [`service-${at}/*/app.yaml`, `k1/${at}/**`, `*/service-${at}.json`, `**.${at}.json`][at % 4];
    const content = { headers: { 'content-type': 'application/json' }, body: JSON.stringify({ keys: [pattern] }) };
    const response = await (method === 'PUT'
      ? fetch(`${url}/v1/schemas/s${at}?allowExisting=true`, { method, ...content })
      : fetch(`${url}/v1/schemas/s${at}`, { method }));
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} of schema ${at} failed: ${text}`);
  };
  for (let first = 0; first < schemaCount; first += schemasInFlight)
    await Promise.all(Array.from({ length: schemasInFlight }, (_, at) => change(first + at)));
}

function start(system: SystemUnderTest, { nodes, profile }: Flags, folder: string): Promise<MeasuredSystem> {
  return MeasuredSystem.start(system, { nodes, folder, profileFolder: profile, connections: 1, quietMsMax: 2_000 });
}

function runOf(flags: Flags, seconds: number): Run {
  return {
    workload: 'set',
    kind: 'closed',
    distribution: 'uniform',
    keys: flags.keys[0] ?? 10_000,
    valueBytes: flags.valueBytes[0] ?? 256,
    inFlight: flags.inFlight[0] ?? 256,
    warmUpMs: flags.warmUpSeconds * 1_000,
    measureMs: seconds * 1_000,
    seed: 1,
  };
}

export function overheadLine(feature: Feature, { off, on }: Overhead): string {
  const [rates, costs] = [(one: Measurement) => one.perSecond, (one: Measurement) => one.serverUsPerCall].map((of) =>
    [on, off].map((rounds) => Math.round(spreadOf(rounds.map(of)).median).toLocaleString('en-GB')).join(' versus '),
  );
  const { median, min, max } = ratioByPairs(
    on.map(({ perSecond }) => perSecond),
    off.map(({ perSecond }) => perSecond),
  );
  const percent = (value: number): string => `${(100 * value).toFixed(1)} %`;
  return (
    `With ${feature}, ${percent(median)} of the throughput remains (${percent(min)} to ${percent(max)}), ${rates} sets per second; ` +
    `node CPU time per set ${costs} µs. Target: at least ${percent(keptMin[feature])}. Result: ${median >= keptMin[feature] ? 'PASS' : 'MISSED'}`
  );
}
