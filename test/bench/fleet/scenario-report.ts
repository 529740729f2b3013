import { bound, judged, shown, type Figure, type FigureKind, type Finding } from '../figures.ts';
import { isBusy } from '../lib/machine.ts';
import { spreadOf } from '../lib/statistics.ts';
import { filledTable, textTable } from '../lib/table.ts';
import { medianText, ratioByRound, systemName, valuesByRound } from '../lib/turns.ts';
import { keyOfSetup, runsOf, type ScenarioRecord, type Setup } from './records.ts';
import {
  leaseTtlMs,
  metricLabels,
  probeTiming,
  scenarioNames,
  scenarios,
  waitSecondsMax,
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

const peerNames = { etcd: 'etcd', baseline: 'the baseline', 'redis-always': 'one Redis server with fsync' } as const;

const targets: Readonly<Record<string, Target>> = {
  'idle-entries': { label: '2,000 idle instances: log entries a second', of: ['idle', 'entriesPerSecond'], reach: 5 },
  'idle-syncs': {
    label: '2,000 idle instances: syncs a second on each node',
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
    label: '2,000 idle instances, with access control and TLS only in Skerry: server CPU',
    of: ['idle', 'serverCpu'],
    system: 'skerry-secure',
    peer: 'etcd',
  },
  'idle-fleet-old-clients': {
    label: '2,000 idle instances with baseline clients: server CPU',
    of: ['idle', 'serverCpu'],
    system: 'baseline-clients',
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
  'long-pause-dials': { label: 'all nodes pause for 20 s: dials per instance', of: ['long-pause', 'dials'], reach: 6 },
  recovery: {
    label: 'a pause at a quarter of a core: time until 90% of 1,500 instances are registered again',
    of: ['recovery', 'backSeconds'],
    reach: 25,
    aim: 'etcd',
  },
  'recovery-old-clients': {
    label: 'a pause at a quarter of a core, with baseline clients: time until 90% are registered again',
    of: ['recovery', 'backSeconds'],
    system: 'baseline-clients',
  },
  'starved-gap': { label: 'a tenth of a core: longest gap of the probe', of: ['starved', 'gapMs'] },
  'expiry-turn': {
    label: '10,000 leases expire: CPU time of the longest turn',
    of: ['expiry', 'turnMs'],
    reach: 100,
    aim: 20,
  },
  'reads-after-write': {
    label: 'consistent reads after a write',
    of: ['reads', 'readsPerSecond'],
    peer: 'etcd',
    reach: 2.5,
    aim: 4,
  },
  'killed-leader-lost': {
    label: 'a killed leader: leases lost in the worst round',
    of: ['killed-leader', 'lost'],
    reach: 0,
  },
  'killed-leader-gap': {
    label: 'a killed leader: longest gap of the probe',
    of: ['killed-leader', 'gapMs'],
    peer: 'etcd',
    reach: 1,
  },
  'paused-leader-lost': {
    label: 'a paused leader: leases lost in the worst round',
    of: ['paused-leader', 'lost'],
    reach: 0,
  },
  'paused-leader-gap': {
    label: 'a paused leader: longest gap of the probe',
    of: ['paused-leader', 'gapMs'],
    peer: 'etcd',
    reach: 1,
  },
  'idle-vs-previous': {
    label: 'no clients, settled: server CPU',
    of: ['empty', 'serverCpu'],
    peer: 'baseline',
    reach: 1,
  },
  'idle-vs-etcd': {
    label: 'no clients, settled: server CPU',
    of: ['empty', 'serverCpu'],
    peer: 'etcd',
    reach: 0.8,
    aim: 0.4,
  },
  'idle-memory': { label: 'no clients, settled: memory of a node', of: ['empty', 'memoryMiB'] },
  'idle-memory-etcd': {
    label: 'no clients, settled: memory of an etcd node',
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
    label: 'one node only: quorum-less writes a second',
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
      of: [, metric],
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
    return judged(id, kind, findingFor(records, target));
  });
}

function measuredFigures(records: Records): (Figure<string> & { readonly value: number })[] {
  return scenarioFigures(records).flatMap(({ value, ...figure }) => (value === null ? [] : [{ ...figure, value }]));
}

function targetTable(records: Records): string[] {
  const rows = measuredFigures(records).map((figure) => {
    const { label, value, reach, aim, lowerIsBetter, note } = figure;
    const cells = (limit: number | null): string[] =>
      limit === null
        ? ['', '']
        : [bound(figure, limit), (lowerIsBetter ? value <= limit : value >= limit) ? 'yes' : '**no**'];
    return [label, shown(figure, value), ...cells(reach), ...cells(aim === reach ? null : aim), note];
  });
  const header = ['three nodes', 'measured', 'required', 'holds', 'aim', 'holds', 'notes'];
  return rows.length === 0 ? [] : [filledTable(header, rows)];
}

const method = [
  `Each instance is a client with default settings, a watch, and a lease of ${leaseTtlMs / 1_000} s with a key. An instance that loses its lease registers again.`,
  `Disturbances run beside a lock holder and a probe, which writes every ${probeTiming.intervalMs} ms and gives each write ${probeTiming.timeoutMs / 1_000} s.`,
  `A wait for the fleet ends after ${waitSecondsMax} s, so a time of that length means that the fleet did not recover.`,
  'Each figure is the median of its rounds. The generator shares the cores with the servers.',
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

function provenanceLines(records: Records): string[] {
  const runs = runsOf(records).map((run) => {
    const { command, commit, changed, startedAt, cores, processor, node, loadBefore } = run;
    const code = `commit ${commit}${changed ? ', **with uncommitted changes**' : ''}`;
    const load = `load average ${loadBefore}${isBusy(run) ? ' (**busy, so the figures are hints**)' : ''}`;
    return `- \`${command}\`: measured at ${startedAt} with ${code}; ${cores} cores of \`${processor}\`, Node ${node}; ${load}`;
  });
  return [...runs, ...new Set(records.map(({ system, description }) => `- \`${system}\` is ${description}`))];
}

export function scenarioSections(records: Records): string[] {
  if (records.length === 0) return [];
  const ordered = scenarioNames.flatMap((name) => records.filter(({ setup }) => setup.scenario === name));
  const setups = [...new Set(ordered.map(({ setup }) => keyOfSetup(setup)))];
  return [
    '## Registered instances',
    method,
    ...targetTable(records),
    ...setups.flatMap((key) => setupSection(ordered.filter(({ setup }) => keyOfSetup(setup) === key))),
    '### Runs of these scenarios',
    provenanceLines(records).join('\n'),
  ];
}

/** The failed rounds of the code under test. */
export function scenarioProblems(records: Records): string[] {
  return failureLines(records.filter(({ system }) => system.startsWith('skerry') || system === 'baseline-clients'));
}
