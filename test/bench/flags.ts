import { parseArgs } from 'node:util';
import type { LinkKind } from '../support/harness/cluster.ts';
import { scenarioNames, scenarios, type ScenarioName } from './fleet/scenarios.ts';
import type { Distribution } from './lib/keys.ts';
import { quickParts, type QuickPart } from './quick/part.ts';
import { workloadNames, workloads, type WorkloadName } from './lib/workloads.ts';
import { costParts, type CostPart } from './two-regions/costs-report.ts';

export const usage = `usage: npm run bench -- [--only skerry,redis-always,…] [--workload set,get,…] [options]

  --experiment fleet    measure a fleet of instances beside etcd, in each --scenario (all; listed below); takes about 30
                        minutes; --only, --instances, --rounds, --seconds and --warm-up replace the defaults of each
                        scenario; instances join --starting (200) at a time; --against adds the systems baseline and
                        baseline-clients (these nodes with the baseline's clients); --save keeps the saved results of
                        other scenarios, systems and sizes; --profile writes a profile for each round, process and phase
  --experiment paging   time etcd ranges of --keys (20000) with and without a limit, and page through three times as
                        many keys with --page-size (500); accepts --nodes, --rounds and --against
  --experiment regions  run --regions (3,12,24) regions of one node over each --link (direct,nats): rest for --warm-up (40),
                        measure idle CPU and bytes for --seconds (10), time --writes (100) to the last region at five a
                        second, and check a majority write, a global lock and a rollout; takes about 25 minutes;
                        --only defaults to skerry,baseline (the previous release); accepts --rounds (1), --against and
                        --profile
  --experiment global   time global calls between three regions that are 80 ms apart, over each --link (direct,nats): swaps,
                        reads and 100 writers for --seconds (5) in each region, a contended key, and the loss of a region;
                        takes about four minutes; accepts --prime
  --quick               measure the main figures within twelve minutes, beside the previous release; accepts --only,
                        --against, --rounds, --seconds and --ramp-seconds
  --part NAMES          with --quick: peers (other systems), ramp, allocation, size (and idle CPU), regions, restart;
                        default all; --save keeps the saved figures of the other parts
  --against DIR         compare this checkout with the built checkout in DIR, or with the last release if DIR is
                        "previous", in under a minute; defaults to --workload set,weak-set,local-get, which fail
                        below 0.9 times the baseline, also with --quick
  --experiment allocation
                        measure the heap allocated per call by the client and all nodes, for --workload (set);
                        --top N lists the N functions that allocate most; accepts --against
  --full                measure the main figures, the ramp, elections, flame graphs and the load matrix; --seconds
                        (default 0.8) and --warm-up (default 0.4) apply to the matrix
  --minutes N           with --full: skip and list the parts that would finish later; default 35
  --ramp-seconds N      duration of each step of the ramp; default 5 with --quick, 30 with --full
  --long                with --full: 5 s per measurement and no time limit; takes hours
  --experiment ramp     offer 2,500, 5,000 and 10,000 sets/s to five nodes, for --seconds (30) each;
                        --only defaults to skerry,etcd
  --experiment election time elections after a leader crash, as in Figure 16 of the Raft paper: --trials (1000) in the
                        simulator per timeout range, and --real-trials (50; 0 for none) with real processes
  --experiment flame    draw flame graphs of each node and the client, for --workload and --seconds (5)
  --experiment start    measure throughput in the first --seconds (20) of a region of --nodes, started from the bundle
                        and from the packages, --rounds times
  --experiment secure   measure the overhead of TLS and access rules by alternating between two regions, --rounds times;
                        accepts --in-flight and --value
  --experiment history  measure the overhead of history by alternating between two regions, --rounds times
  --experiment schemas  measure the overhead of 1,000 schemas for writes of other keys, in one region, --rounds times
  --experiment rules    the same for 100 protections and freezes
  --experiment expiry-writes
                        alternate writes with and without a deadline with those of the previous release, for --workload
                        (set), in --rounds (21) of --seconds (1); accepts --against
  --experiment expiry-steady
                        write --rate (1000) short sessions a second for --seconds (300), and check that stored bytes and
                        memory level off
  --experiment expiry-burst
                        let --keys (100000) random keys expire together, and check elections, a probe, reads and events for
                        --seconds (120); accepts --profile
  --experiment sessions compare sessions in two regions with Redis and its replica, and NATS KV and its mirror: CPU time
                        and delay at --rate (1000), the highest sustained rate, and catching up on --writes (100000), in
                        --rounds (3) of --seconds (4); takes about eight minutes
  --experiment many-keys
                        measure the memory of Skerry and etcd with --keys (1000000), after --seconds (30) of writes and
                        after five minutes of rest
  --experiment sizing   measure a node's memory, disk and CPU time with --keys (100000,1000000), at 100 and 1,000 writes
                        and sessions a second for --seconds (12) after --warm-up (6), and idle among --regions (2,3) over
                        each --link (direct,nats); takes about seven minutes, and needs Linux's ss; to try it, pass
                        --keys 1000 --nodes 1 --regions 2 --seconds 1 --warm-up 0.5
  --experiment session-costs
                        compare the cost of sessions with the previous release or --against, in --rounds (5) of
                        --seconds (3); takes about ten minutes; --part selects among
                        ${costParts.join(', ')}
  --experiment scaling  measure the throughput of 3, 6 and 12 nodes in the simulator
  --save DIR            also write JSON, a page and plots to DIR; published results are in docs/benchmarks, which
                        accepts only runs of committed code
  --only SYSTEMS        systems to measure; default all that are installed
  --workload NAMES      default set,get
  --in-flight N,…       concurrent calls; default 256
  --value BYTES,…       value size; default 256
  --keys N,…            number of keys; default 10000
  --distribution NAMES  uniform, zipf; default uniform
  --nodes N             nodes per cluster; default 3
  --partitions N        partitions of a Skerry region; default 1
  --rounds N            each round measures every system in turn; default 3, with --quick or --against 5
  --seconds N           duration of one measurement; default 5, with --quick 1.5, with --against 0.7
  --warm-up SECONDS     warm-up before each measurement; default 2, with --quick 0.2, with --against 0.15
  --prime SECONDS       warm-up before the first round; default 4, with --quick 9
  --rate N              open loop: send N calls per second, and measure latency from when each call was due
  --connections N       connections of the load generator; default 1
  --data DIR            parent of the servers' data directories; default a temporary directory
  --profile DIR         write a .cpuprofile of every Skerry process and load generator to DIR
  --etcd PATH, --nats-server PATH, --redis-server PATH
                        use this executable instead of the installed one
  --install-peers       install missing systems first (apt-get, as root); Debian's versions are old
  -o json|table         output format; default table; --json is the same as -o json
  --list                list the workloads and the installed systems

etcd and NATS are measured through their Go clients. Without Go, their Node clients are used, which flatters Skerry.

Scenarios of the fleet:
${scenarioNames.map((name) => `  ${name.padEnd(14)} ${scenarios[name].title}`).join('\n')}

Workloads:
${workloadNames.map((name) => `  ${name.padEnd(12)} ${workloads[name].summary}`).join('\n')}
`;

const experiments = [
  'fleet',
  'paging',
  'regions',
  'global',
  'allocation',
  'ramp',
  'election',
  'flame',
  'start',
  'secure',
  'history',
  'schemas',
  'rules',
  'expiry-writes',
  'expiry-steady',
  'expiry-burst',
  'sessions',
  'many-keys',
  'sizing',
  'session-costs',
  'scaling',
] as const;

const usual = { rounds: 3, seconds: 5, warmUpSeconds: 2, primeSeconds: 4, rampSeconds: 30 };
export const quickTimes = { rounds: 5, seconds: 1.5, warmUpSeconds: 0.2, primeSeconds: 9, rampSeconds: 5 };
const defaultTimes = {
  other: usual,
  quick: quickTimes,
  against: { ...usual, rounds: 5, seconds: 0.7, warmUpSeconds: 0.15 },
  full: { ...usual, seconds: 0.8, warmUpSeconds: 0.4, primeSeconds: 0 },
  allocation: { ...usual, primeSeconds: 8 },
  ramp: { ...usual, seconds: 30 },
  start: { ...usual, seconds: 20 },
  global: { ...usual, primeSeconds: 12 },
  // The rest outlasts a burst of work about 30 s after a node's start, which would inflate the figure of a small cluster.
  regions: { ...usual, rounds: 1, seconds: 10, warmUpSeconds: 40 },
  'expiry-writes': { ...usual, rounds: 21, seconds: 1, warmUpSeconds: 0.15, primeSeconds: 9 },
  'expiry-steady': { ...usual, seconds: 300 },
  'expiry-burst': { ...usual, seconds: 120 },
  sessions: { ...usual, seconds: 4, primeSeconds: 10 },
  'many-keys': { ...usual, seconds: 30 },
  sizing: { ...usual, seconds: 12, warmUpSeconds: 6 },
  'session-costs': { ...usual, rounds: 5, seconds: 3, primeSeconds: 8 },
};
const defaultWorkloads: Readonly<Record<string, string>> = {
  allocation: 'set',
  against: 'set,weak-set,local-get',
  'expiry-writes': 'set',
};
const defaultKeys: Readonly<Record<string, string>> = {
  paging: '20000',
  'expiry-burst': '100000',
  'many-keys': '1000000',
  sizing: '100000,1000000',
};
const defaultWrites: Readonly<Record<string, string>> = { regions: '100', sessions: '100000' };

/** Where a number is null, each scenario of the fleet uses its own default. */
export interface FleetFlags {
  readonly scenarios: readonly ScenarioName[];
  readonly instances: number | null;
  readonly rounds: number | null;
  readonly seconds: number | null;
  readonly warmUpSeconds: number | null;
}

export interface Flags {
  readonly against: string | null;
  readonly partitions: number | null;
  /** No flag changes the number or length of the measurements. */
  readonly hasDefaultTimes: boolean;
  readonly top: number;
  readonly primeSeconds: number;
  readonly only: readonly string[] | null;
  readonly workloads: readonly WorkloadName[];
  readonly inFlight: readonly number[];
  readonly valueBytes: readonly number[];
  readonly keys: readonly number[];
  readonly distributions: readonly Distribution[];
  readonly nodes: number;
  readonly rounds: number;
  readonly seconds: number;
  readonly warmUpSeconds: number;
  readonly parts: readonly QuickPart[];
  readonly costParts: readonly CostPart[];
  readonly rate: number | null;
  readonly connections: number;
  readonly data: string | null;
  readonly profile: string | null;
  readonly etcd: string | null;
  readonly natsServer: string | null;
  readonly redisServer: string | null;
  readonly installPeers: boolean;
  readonly quick: boolean;
  readonly full: boolean;
  readonly experiment: (typeof experiments)[number] | null;
  readonly long: boolean;
  /** null: no limit. */
  readonly minutesMax: number | null;
  readonly rampSeconds: number;
  readonly fleet: FleetFlags;
  readonly starting: number;
  readonly writes: number;
  readonly pageSize: number;
  readonly regionCounts: readonly number[];
  readonly links: readonly LinkKind[];
  readonly trials: number;
  readonly realTrials: number;
  readonly save: string | null;
  readonly json: boolean;
  readonly list: boolean;
  readonly help: boolean;
}

const options = {
  quick: { type: 'boolean', default: false },
  full: { type: 'boolean', default: false },
  long: { type: 'boolean', default: false },
  minutes: { type: 'string' },
  'ramp-seconds': { type: 'string' },
  only: { type: 'string' },
  against: { type: 'string' },
  partitions: { type: 'string' },
  top: { type: 'string' },
  prime: { type: 'string' },
  workload: { type: 'string' },
  'in-flight': { type: 'string', default: '256' },
  value: { type: 'string', default: '256' },
  keys: { type: 'string' },
  scenario: { type: 'string' },
  instances: { type: 'string' },
  starting: { type: 'string', default: '200' },
  writes: { type: 'string' },
  regions: { type: 'string' },
  link: { type: 'string', default: 'direct,nats' },
  'page-size': { type: 'string', default: '500' },
  distribution: { type: 'string', default: 'uniform' },
  nodes: { type: 'string', default: '3' },
  rounds: { type: 'string' },
  seconds: { type: 'string' },
  'warm-up': { type: 'string' },
  part: { type: 'string' },
  experiment: { type: 'string' },
  trials: { type: 'string', default: '1000' },
  'real-trials': { type: 'string', default: '50' },
  save: { type: 'string' },
  rate: { type: 'string' },
  connections: { type: 'string', default: '1' },
  data: { type: 'string' },
  profile: { type: 'string' },
  etcd: { type: 'string' },
  'nats-server': { type: 'string' },
  'redis-server': { type: 'string' },
  'install-peers': { type: 'boolean', default: false },
  output: { type: 'string', short: 'o', default: 'table' },
  json: { type: 'boolean', default: false },
  list: { type: 'boolean', default: false },
  help: { type: 'boolean', short: 'h', default: false },
} as const;

/** Throws with a sentence for people. */
export function readFlags(args: readonly string[]): Flags {
  const { values } = parseArgs({ args: [...args], options });
  if (values.output !== 'json' && values.output !== 'table') throw new Error('-o takes json or table');
  const experiment = values.experiment === undefined ? null : oneOf('--experiment', values.experiment, experiments);
  if ((values.long || values.minutes !== undefined) && !values.full)
    throw new Error('--long and --minutes go with --full');
  if (values.scenario !== undefined && experiment !== 'fleet')
    throw new Error('--scenario goes with --experiment fleet');
  const mode = modeOf(values, experiment);
  const times = defaultTimes[mode];
  const workload = defaultWorkloads[mode] ?? 'set,get';
  const given = [values.rounds, values.seconds, values['warm-up'], values.prime, values['ramp-seconds']];
  return {
    against: values.against ?? null,
    partitions: values.partitions === undefined ? null : countOf('--partitions', values.partitions),
    top: values.top === undefined ? 0 : countOf('--top', values.top),
    experiment,
    long: values.long,
    minutesMax: values.minutes === undefined ? (mode === 'full' ? 35 : null) : countOf('--minutes', values.minutes),
    hasDefaultTimes: given.every((value) => value === undefined),
    rounds: countOf('--rounds', values.rounds ?? String(times.rounds)),
    seconds: lengthOf('--seconds', values.seconds ?? String(times.seconds)),
    warmUpSeconds: secondsOf('--warm-up', values['warm-up'] ?? String(times.warmUpSeconds)),
    primeSeconds: secondsOf('--prime', values.prime ?? String(times.primeSeconds)),
    rampSeconds: countOf('--ramp-seconds', values['ramp-seconds'] ?? String(times.rampSeconds)),
    fleet: fleetFlagsOf(values),
    starting: countOf('--starting', values.starting),
    writes: countOf('--writes', values.writes ?? defaultWrites[experiment ?? ''] ?? '40'),
    pageSize: countOf('--page-size', values['page-size']),
    regionCounts: listOf(values.regions ?? (experiment === 'sizing' ? '2,3' : '3,12,24')).map(regionCountOf),
    links: listOf(values.link).map((name) => oneOf('--link', name, ['direct', 'nats'] as const)),
    trials: countOf('--trials', values.trials),
    realTrials: secondsOf('--real-trials', values['real-trials']),
    save: values.save ?? null,
    only: values.only === undefined ? defaultSystems(values, experiment) : listOf(values.only),
    workloads: listOf(values.workload ?? workload).map((name) => oneOf('--workload', name, workloadNames)),
    inFlight: listOf(values['in-flight']).map((text) => countOf('--in-flight', text)),
    valueBytes: listOf(values.value).map((text) => countOf('--value', text)),
    keys: listOf(values.keys ?? defaultKeys[experiment ?? ''] ?? '10000').map((text) => countOf('--keys', text)),
    distributions: listOf(values.distribution).map((name) =>
      oneOf('--distribution', name, ['uniform', 'zipf'] as const),
    ),
    nodes: countOf('--nodes', values.nodes),
    parts: experiment === 'session-costs' ? [] : partsOf(values.part, quickParts),
    costParts: experiment === 'session-costs' ? partsOf(values.part, costParts) : [],
    rate: values.rate === undefined ? null : countOf('--rate', values.rate),
    connections: countOf('--connections', values.connections),
    data: values.data ?? null,
    profile: values.profile ?? null,
    etcd: values.etcd ?? null,
    natsServer: values['nats-server'] ?? null,
    redisServer: values['redis-server'] ?? null,
    installPeers: values['install-peers'],
    quick: values.quick,
    full: values.full,
    json: values.json || values.output === 'json',
    list: values.list,
    help: values.help,
  };
}

function fleetFlagsOf(
  values: Readonly<Partial<Record<'scenario' | 'instances' | 'rounds' | 'seconds' | 'warm-up', string>>>,
): FleetFlags {
  const { scenario, instances, rounds, seconds, 'warm-up': warmUp } = values;
  return {
    scenarios:
      scenario === undefined ? scenarioNames : listOf(scenario).map((name) => oneOf('--scenario', name, scenarioNames)),
    instances: instances === undefined ? null : countOf('--instances', instances),
    rounds: rounds === undefined ? null : countOf('--rounds', rounds),
    seconds: seconds === undefined ? null : lengthOf('--seconds', seconds),
    warmUpSeconds: warmUp === undefined ? null : secondsOf('--warm-up', warmUp),
  };
}

interface ModeFlags {
  readonly quick: boolean;
  readonly full: boolean;
  readonly long: boolean;
  readonly against?: string;
}

function modeOf({ quick, full, long, against }: ModeFlags, experiment: Flags['experiment']): keyof typeof defaultTimes {
  if (full) return long ? 'other' : 'full';
  if (experiment !== null)
    return Object.hasOwn(defaultTimes, experiment) ? (experiment as keyof typeof defaultTimes) : 'other';
  if (quick) return 'quick';
  return against === undefined ? 'other' : 'against';
}

/** null: all. */
function defaultSystems({ quick, full, against }: ModeFlags, experiment: Flags['experiment']): string[] | null {
  if (experiment === 'fleet' || experiment === 'paging') return null;
  if (experiment === 'regions' || experiment === 'expiry-writes' || experiment === 'session-costs')
    return ['skerry', 'baseline'];
  if (against !== undefined && !quick && !full) return ['skerry', 'baseline'];
  if (experiment === 'ramp' || experiment === 'many-keys') return ['skerry', 'etcd'];
  if (experiment === 'sessions') return ['skerry', 'redis-always', 'nats-always'];
  return experiment === null ? null : ['skerry'];
}

function partsOf<T extends string>(text: string | undefined, all: readonly T[]): readonly T[] {
  return text === undefined ? all : listOf(text).map((name) => oneOf('--part', name, all));
}

function listOf(text: string): string[] {
  return text.split(',').map((part) => part.trim());
}

function countOf(flag: string, text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new Error(`${flag} takes a number above 0, not "${text}"`);
  return Number(text);
}

function regionCountOf(text: string): number {
  const count = countOf('--regions', text);
  if (count === 1) throw new Error('--regions takes numbers above 1, not "1"');
  return count;
}

function lengthOf(flag: string, text: string): number {
  const seconds = secondsOf(flag, text);
  if (seconds === 0) throw new Error(`${flag} takes a number above 0, not "${text}"`);
  return seconds;
}

function secondsOf(flag: string, text: string): number {
  if (!/^\d+(\.\d+)?$/.test(text)) throw new Error(`${flag} takes seconds, not "${text}"`);
  return Number(text);
}

function oneOf<T extends string>(flag: string, text: string, allowed: readonly T[]): T {
  const found = allowed.find((candidate) => candidate === text);
  if (found === undefined) throw new Error(`${flag} takes ${allowed.join(', ')}, not "${text}"`);
  return found;
}
