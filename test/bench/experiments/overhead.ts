import { setTimeout as pause } from 'node:timers/promises';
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

export type Feature = keyof typeof keptMin;
export type Overhead = Readonly<Record<'off' | 'on', readonly Measurement[]>>;

interface Context {
  /** The built checkout to measure. */
  readonly directory: string;
  readonly folder: string;
  readonly say: (line: string) => void;
}

/** Two regions, one of them with the feature, take the same load in turns. A long `--prime` fills the history, so that it is trimmed too. */
export async function measureOverhead(
  feature: Feature,
  flags: Flags,
  { directory, folder, say }: Context,
): Promise<Overhead> {
  const running: MeasuredSystem[] = [];
  try {
    for (const id of ['off', 'on']) {
      const settings = feature === 'history' ? { history: id === 'on' } : {};
      const plain = {
        ...skerrySystem(id, directory, { partitions: flags.partitions, settings }),
        label: `With ${feature} ${id}`,
      };
      const system = feature === 'schemas' && id === 'on' ? withSchemas(plain) : plain;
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

/** No pattern matches a key of the load, but those that start with a wildcard keep the match going to its last character. */
function withSchemas(system: SystemUnderTest): SystemUnderTest {
  const start: SystemUnderTest['start'] = async (options) => {
    const cluster = await system.start(options);
    const url = String(cluster.target.endpoints[0]).replace('ws:', 'http:');
    const isFinalized = async (): Promise<boolean> => (await setSchema(url, 0)) !== 503;
    for (let waits = 0; waits < 100 && !(await isFinalized()); waits++) await pause(100);
    for (let at = 0; at < schemaCount; at++) {
      const status = await setSchema(url, at);
      if (status !== 200) throw new Error(`setting schema ${at} failed with status ${status}`);
    }
    return cluster;
  };
  return { ...system, start };
}

async function setSchema(url: string, at: number): Promise<number> {
  const pattern = [`service-${at}/*/app.yaml`, `k1/${at}/**`, `*/service-${at}.json`, `**.${at}.json`][at % 4];
  const response = await fetch(`${url}/v1/schemas/s${at}?allowExisting=true`, {
    method: 'PUT',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ keys: [pattern], schema: { type: 'object', required: [`field${at}`] } }),
  });
  await response.arrayBuffer();
  return response.status;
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
