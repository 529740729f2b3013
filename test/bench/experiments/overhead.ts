import type { SystemUnderTest } from '../clusters/cluster.ts';
import { skerrySystem } from '../clusters/skerry.ts';
import type { Flags } from '../flags.ts';
import type { ClosedRun } from '../generator.ts';
import { MeasuredSystem, type Measurement } from '../lib/measured-system.ts';
import { interleaved } from '../lib/rounds.ts';
import { ratioByPairs, spreadOf } from '../lib/statistics.ts';
import { warmUp } from '../lib/warm-up.ts';

/** The share of the consistent sets per second that must remain with each feature. */
const keptMin = { history: 0.85, schemas: 0.95, rules: 0.95 };
/** How many schemas, and how many protections and freezes, are set. */
const counts = { schemas: 1_000, rules: 100 };
const changesInFlight = 50;

export type Feature = keyof typeof keptMin;
export type Overhead = Readonly<Record<'off' | 'on', readonly Measurement[]>>;

interface Context {
  /** The built checkout to measure. */
  readonly directory: string;
  readonly folder: string;
  readonly say: (line: string) => void;
}

export function measureOverhead(feature: Feature, flags: Flags, context: Context): Promise<Overhead> {
  return feature === 'history' ? measureHistory(flags, context) : measurePatterns(feature, flags, context);
}

/** Two regions, one of them with history, take the same load in turns. A long `--prime` fills the history, so that it is trimmed too. */
async function measureHistory(flags: Flags, { directory, folder, say }: Context): Promise<Overhead> {
  const running: MeasuredSystem[] = [];
  try {
    for (const id of ['off', 'on']) {
      const system = skerrySystem(id, directory, { partitions: flags.partitions, settings: { history: id === 'on' } });
      running.push(await start({ ...system, label: `History ${id}` }, flags, folder));
    }
    await warmUp(running, runOf(flags), { ms: 1_000 * flags.primeSeconds });
    const measured = await interleaved(running, runOf(flags), { rounds: flags.rounds, say });
    const roundsOf = (id: string): readonly Measurement[] => measured.find(({ system }) => system === id)?.rounds ?? [];
    return { off: roundsOf('off'), on: roundsOf('on') };
  } finally {
    await Promise.all(running.map((system) => system.stop()));
  }
}

/**
 * One region takes the load with and without schemas or rules in turns, because two regions of the same build differ by more than the target allows.
 * The order reverses each round.
 */
async function measurePatterns(
  feature: keyof typeof counts,
  flags: Flags,
  { directory, folder, say }: Context,
): Promise<Overhead> {
  const plain = skerrySystem('skerry', directory, { partitions: flags.partitions });
  let url = '';
  const startAndLocate: SystemUnderTest['start'] = async (options) => {
    const cluster = await plain.start(options);
    url = String(cluster.target.endpoints[0]).replace('ws:', 'http:');
    return cluster;
  };
  const system = await start({ ...plain, start: startAndLocate }, flags, folder);
  try {
    await warmUp([system], runOf(flags), { ms: 1_000 * flags.primeSeconds });
    const measured: Record<'off' | 'on', Measurement[]> = { off: [], on: [] };
    let state: 'off' | 'on' = 'off';
    for (let turn = 0; turn < 2 * flags.rounds; turn++) {
      if (turn % 2 === 1) {
        state = state === 'on' ? 'off' : 'on';
        await changePatterns(feature, url, state === 'on' ? 'PUT' : 'DELETE');
        say(`The ${feature} are ${state}`);
      }
      const [series] = await interleaved([system], runOf(flags), { rounds: 1, say });
      measured[state].push(...(series?.rounds ?? []));
    }
    return measured;
  } finally {
    await system.stop();
  }
}

/** No pattern matches a key of the load, but those that start with a wildcard keep the match going to its last character. */
async function changePatterns(feature: keyof typeof counts, url: string, method: 'PUT' | 'DELETE'): Promise<void> {
  const change = async (at: number): Promise<void> => {
    const pattern = [`service-${at}/*/app.yaml`, `k1/${at}/**`, `*/service-${at}.json`, `**.${at}.json`][at % 4];
    const isFreeze = feature === 'rules' && at % 3 === 0;
    const path = feature === 'schemas' ? `schemas/s${at}` : `rules/${isFreeze ? 'freeze' : 'protection'}/r${at}`;
    const body = JSON.stringify({ keys: [pattern], ...(isFreeze && { untilMs: Date.now() + 3_600_000 }) });
    const content = { headers: { 'content-type': 'application/json' }, body };
    const response = await (method === 'PUT'
      ? fetch(`${url}/v1/${path}${feature === 'schemas' ? '?allowExisting=true' : ''}`, { method, ...content })
      : fetch(`${url}/v1/${path}`, { method }));
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} of ${path} failed: ${text}`);
  };
  for (let first = 0; first < counts[feature]; first += changesInFlight)
    await Promise.all(Array.from({ length: changesInFlight }, (_, at) => change(first + at)));
}

function start(system: SystemUnderTest, { nodes, profile }: Flags, folder: string): Promise<MeasuredSystem> {
  return MeasuredSystem.start(system, { nodes, folder, profileFolder: profile, connections: 1, quietMsMax: 2_000 });
}

function runOf(flags: Flags): ClosedRun {
  return {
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
