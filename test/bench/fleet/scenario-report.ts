import { bound, judged, shown, type Figure, type FigureKind, type Finding } from '../figures.ts';
import { runLineOf } from '../lib/results.ts';
import { spreadOf } from '../lib/statistics.ts';
import { filledTable, textTable } from '../lib/table.ts';
import { medianText, ratioByRound, systemName, valuesByRound } from '../lib/turns.ts';
import { keyOfSetup, releaseOfRecord, runsOf, type ScenarioRecord, type Setup } from './records.ts';
import {
  leaseTtlMs,
  metricLabels,
  probeTiming,
  scenarioNames,
  scenarios,
  type Metric,
  type Scenario,
  type ScenarioName,
} from './scenarios.ts';

// These functions are pure, so `npm run generate` can apply them to saved data.

type Records = readonly ScenarioRecord[];

interface Target {
  readonly label: string;
  readonly of: readonly [ScenarioName, Metric];
  /** Default `skerry`. */
  readonly system?: string;
  /** With a peer, the figure is the ratio to that system. */
  readonly peer?: keyof typeof peerNames;
  readonly reach?: number;
  readonly aim?: number | 'etcd';
}

const peerNames = { etcd: 'etcd', baseline: 'the previous release', 'redis-always': 'Redis with fsync' } as const;

const targets: Readonly<Record<string, Target>> = {
  'idle-entries': { label: '2,000 idle instances: Raft entries a second', of: ['idle', 'entriesPerSecond'], reach: 5 },
  'idle-syncs': {
    label: '2,000 idle instances: disk syncs a second on each node',
    of: ['idle', 'syncsPerSecond'],
    reach: 10,
  },
  'idle-fleet-vs-etcd': {
    label: '2,000 idle instances: server CPU',
    of: ['idle', 'serverCpu'],
    peer: 'etcd',
    reach: 1.2,
    aim: 0.7,
  },
  'idle-fleet-secure': {
    label: '2,000 idle instances, with TLS and access control in Skerry: server CPU',
    of: ['idle', 'serverCpu'],
    system: 'skerry-secure',
    peer: 'etcd',
  },
  capacity: {
    label: 'idle instances that join, and keep their leases for two minutes',
    of: ['capacity', 'joined'],
    reach: 10_000,
  },
  'pause-lost': {
    label: 'all nodes pause for 10 s: leases lost of 2,000',
    of: ['pause', 'lost'],
    peer: 'etcd',
    reach: 2,
    aim: 1,
  },
  'long-pause-dials': {
    label: 'all nodes pause for 20 s: connection attempts per instance',
    of: ['long-pause', 'dials'],
    reach: 6,
  },
  recovery: {
    label: 'nodes with 25% of a core pause for 10 s: time until 90% of 1,500 instances are back',
    of: ['recovery', 'backSeconds'],
    reach: 25,
    aim: 'etcd',
  },
  'starved-gap': { label: 'nodes have 10% of a core: longest interruption of writes', of: ['starved', 'gapMs'] },
  'expiry-turn': {
    label: '10,000 leases expire together: longest block of the event loop',
    of: ['expiry', 'turnMs'],
    reach: 100,
    aim: 20,
  },
  'reads-after-write': {
    label: 'consistent reads a second',
    of: ['reads', 'readsPerSecond'],
    peer: 'etcd',
    reach: 2.5,
    aim: 4,
  },
  'killed-leader-lost': {
    label: 'the leader is killed: leases lost in the worst round',
    of: ['killed-leader', 'lost'],
    reach: 0,
  },
  'killed-leader-gap': {
    label: 'the leader is killed: longest interruption of writes',
    of: ['killed-leader', 'gapMs'],
    peer: 'etcd',
    reach: 1,
  },
  'paused-leader-lost': {
    label: 'the leader pauses for up to 20 s: leases lost in the worst round',
    of: ['paused-leader', 'lost'],
    reach: 0,
  },
  'paused-leader-gap': {
    label: 'the leader pauses for up to 20 s: longest interruption of writes',
    of: ['paused-leader', 'gapMs'],
    peer: 'etcd',
    reach: 1,
  },
  'idle-vs-previous': {
    label: 'no clients: server CPU',
    of: ['empty', 'serverCpu'],
    peer: 'baseline',
    reach: 1,
  },
  'idle-vs-etcd': {
    label: 'no clients: server CPU',
    of: ['empty', 'serverCpu'],
    peer: 'etcd',
    reach: 0.8,
    aim: 0.4,
  },
  'idle-memory': { label: 'no clients: memory of a node', of: ['empty', 'memoryMiB'] },
  'idle-memory-etcd': {
    label: 'no clients: memory of an etcd node',
    of: ['empty', 'memoryMiB'],
    system: 'etcd',
  },
  'rare-write': { label: 'rare writes on a new cluster: median latency', of: ['rare-writes', 'writeMs'] },
  'rare-write-etcd': {
    label: 'rare writes on a new etcd cluster: median latency',
    of: ['rare-writes', 'writeMs'],
    system: 'etcd',
  },
  'quorumless-latency': {
    label: 'latency of back-to-back quorum-less writes, relative to consistent ones',
    of: ['serial-writes', 'latencyRatio'],
    reach: 0.5,
    aim: 0.3,
  },
  'one-node-vs-redis': {
    label: 'one node: quorum-less writes a second',
    of: ['one-node', 'writesPerSecond'],
    peer: 'redis-always',
  },
};

const units: Readonly<Partial<Record<Metric, FigureKind['unit']>>> = {
  backSeconds: 's',
  gapMs: 'ms',
  turnMs: 'ms',
  writeMs: 'ms',
  latencyRatio: 'ratio',
  memoryMiB: 'MiB',
  serverCpu: '% of a core',
};
const higherIsBetter: ReadonlySet<Metric> = new Set(['joined', 'readsPerSecond', 'writesPerSecond']);

/** Only a run with the default parameters counts for a target. The size of `capacity` is its result. */
function isStandard(setup: Setup): boolean {
  const { scenario } = setup;
  const instances = scenario === 'capacity' ? setup.instances : scenarios[scenario].instances;
  return keyOfSetup(setup) === keyOfSetup({ nodes: 3, ...scenarios[scenario], scenario, instances });
}

function standardRecords(records: Records, scenario: ScenarioName, system: string): Records {
  return records.filter((one) => one.setup.scenario === scenario && one.system === system && isStandard(one.setup));
}

function valuesOf(records: Records, metric: Metric): Map<number, number> {
  const [{ turns, system } = { turns: [], system: '' }] = records;
  return valuesByRound(turns, system, (result) => result[metric] ?? null);
}

function findingFor(records: Records, { of: [scenario, metric], system = 'skerry', peer, reach }: Target): Finding {
  const own = standardRecords(records, scenario, system);
  const ours = valuesOf(own, metric);
  if (own.length === 0) return { value: null, note: 'no run with the default parameters' };
  if (scenario === 'capacity') return capacityOf(own);
  if (ours.size < (own[0]?.turns.length ?? 0)) return { value: null, note: 'a round failed' };
  if (peer === undefined) {
    const { median, max } = spreadOf([...ours.values()]);
    return { value: reach === 0 ? max : median };
  }
  // The speed of a machine changes between runs, so a ratio needs both sides from the same run.
  const peers = standardRecords(records, scenario, peer).filter(({ run }) => run.startedAt === own[0]?.run.startedAt);
  const theirs = [...valuesOf(peers, metric)];
  // A peer that loses no lease counts as losing one, so that the round has a ratio.
  const divisors = theirs.map(([round, value]) => [round, metric === 'lost' ? Math.max(1, value) : value] as const);
  return ratioByRound(ours, new Map(divisors));
}

/** The largest fleet in which every instance joined and kept its lease, in every round. */
function capacityOf(records: Records): Finding {
  const held = records.filter(({ setup, turns }) =>
    turns.every((turn) => 'result' in turn && turn.result.joined === setup.instances && turn.result.lost === 0),
  );
  const tried = records.map(({ setup }) => setup.instances.toLocaleString('en')).join(' and ');
  return { value: Math.max(0, ...held.map(({ setup }) => setup.instances)), note: `tried: ${tried}` };
}

export function scenarioFigures(records: Records): Figure<string>[] {
  return Object.entries(targets).map(([id, target]) => {
    const {
      label,
      of: [scenario, metric],
      peer,
      reach = null,
      aim = reach,
    } = target;
    const kind: FigureKind = {
      label: peer === undefined ? label : `${label}, relative to ${peerNames[peer]}`,
      reach,
      aim: aim === 'etcd' ? findingFor(records, { ...target, system: 'etcd' }).value : aim,
      unit: peer === undefined ? (units[metric] ?? 'count') : 'ratio',
      lowerIsBetter: !higherIsBetter.has(metric),
    };
    const [record] = standardRecords(records, scenario, target.system ?? 'skerry');
    return { ...judged(id, kind, findingFor(records, target)), release: record && releaseOfRecord(record) };
  });
}

/** The value of one system with its unit, or null if the run of Skerry did not measure that system. */
function valueText(records: Records, { peer: _, ...target }: Target, system: string): string | null {
  const [scenario, metric] = target.of;
  const [own] = standardRecords(records, scenario, target.system ?? 'skerry');
  const ofRun = records.filter(({ run }) => scenario === 'capacity' || run.startedAt === own?.run.startedAt);
  const { value } = findingFor(ofRun, { ...target, system });
  const unit = units[metric] ?? 'count';
  if (value === null) return null;
  return unit === 'count' ? Number(value.toPrecision(3)).toLocaleString('en') : shown({ unit }, value);
}

function targetTable(records: Records): string[] {
  const rows = scenarioFigures(records).flatMap((figure) => {
    const { id, value, reach, verdict, release = '' } = figure;
    const target = targets[id] as Target;
    const { label, system = 'skerry', peer } = target;
    if (value === null || system === 'etcd') return [];
    const theirs = valueText(records, target, peer ?? 'etcd') ?? '';
    const other = peer === undefined || peer === 'etcd' ? theirs : `${peerNames[peer]}: ${theirs}`;
    const ratio = peer === undefined ? '' : shown(figure, value);
    const goal = `${bound(figure, reach)}${verdict === 'missed' ? ', **missed**' : ''}`;
    return [[label, valueText(records, target, system) ?? '', other, ratio, goal, release]];
  });
  return rows.length === 0 ? [] : [filledTable(['figure', 'Skerry', 'etcd', 'ratio', 'target', 'release'], rows)];
}

const method = [
  `Each instance is a client with a watch and a lease of ${leaseTtlMs / 1_000} s, and registers again if it loses the lease. Three nodes serve 2,000 instances, unless a row says otherwise.`,
  `During a fault, one more client writes every ${probeTiming.intervalMs} ms. Server CPU is the total of all nodes, as a share of one core. Each figure is the median of its rounds.`,
].join('\n');

/** The records of one setup. */
function setupSection(records: Records): string[] {
  const { scenario, nodes, instances, seconds, warmUpSeconds } = (records[0] as ScenarioRecord).setup;
  const { noun = 'instances' }: Scenario = scenarios[scenario];
  const parameters = [
    nodes === 1 ? '1 node' : `${nodes} nodes`,
    ...(instances === 0 ? [] : [`${instances.toLocaleString('en')} ${noun}`]),
    ...(warmUpSeconds === 0 ? [] : [`${warmUpSeconds} s of warm-up`]),
    ...(seconds === 0 ? [] : [`a duration of ${seconds} s`]),
  ];
  const rows = (Object.keys(metricLabels) as Metric[])
    .filter((metric) => records.some((record) => valuesOf([record], metric).size > 0))
    .map((metric) => [metricLabels[metric], ...records.map((record) => medianText(valuesOf([record], metric)))]);
  const rounds = ['rounds', ...records.map(({ turns }) => String(turns.filter((turn) => 'result' in turn).length))];
  const failures = failureLines(records).map((line) => `- ${line}`);
  return [
    `### ${scenarios[scenario].title}`,
    `\`--scenario ${scenario}\`: ${parameters.join(', ')}. ${scenarios[scenario].method}`,
    textTable(['figure', ...records.map(({ system }) => systemName(system))], [...rows, rounds]),
    ...(failures.length === 0 ? [] : [failures.join('\n')]),
  ];
}

function failureLines(records: Records): string[] {
  return records.flatMap(({ setup, system, turns }) =>
    turns.flatMap((turn) =>
      'error' in turn ? [`${setup.scenario}, ${systemName(system)}, round ${turn.round}: \`${turn.error}\``] : [],
    ),
  );
}

/** The published page leaves out the table of each scenario, which the JSON file still has. */
export function scenarioSections(records: Records, { isBrief = false } = {}): string[] {
  if (records.length === 0) return [];
  const ordered = scenarioNames.flatMap((name) => records.filter(({ setup }) => setup.scenario === name));
  const setups = [...new Set(ordered.map(({ setup }) => keyOfSetup(setup)))];
  const others = records.filter(({ system }) => !system.startsWith('skerry') && system !== 'baseline-clients');
  return [
    '## Registered instances',
    method,
    ...targetTable(records),
    ...(isBrief
      ? failureLines(records)
      : setups.flatMap((key) => setupSection(ordered.filter(({ setup }) => keyOfSetup(setup) === key)))),
    '### Runs of these scenarios',
    [...runsOf(records).map(runLineOf), ...new Set(others.map(({ description }) => `- ${description}`))].join('\n'),
  ];
}

/** The failed rounds of the code under test. */
export function scenarioProblems(records: Records): string[] {
  return failureLines(records.filter(({ system }) => system.startsWith('skerry') || system === 'baseline-clients'));
}
