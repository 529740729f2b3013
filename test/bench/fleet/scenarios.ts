/** The figures that a scenario can report, with their labels. */
export const metricLabels = {
  joined: 'instances that joined',
  joinSeconds: 'time until all instances have joined, s',
  entriesPerSecond: 'log entries a second',
  syncsPerSecond: 'syncs a second on the node with the most',
  lost: 'instances that lost a lease',
  dials: 'dials per instance',
  backSeconds: 'time until 90% of the instances are registered again, s',
  probeBackSeconds: 'time until the probe succeeds again, s',
  gapMs: 'longest gap of the probe, ms',
  failedSeconds: 'time in which writes of the probe failed, s',
  locksLost: 'locks lost, of one',
  turnMs: 'CPU time of the longest turn, ms',
  expirySeconds: 'time until all keys are deleted, s',
  terms: 'new Raft terms',
  readsPerSecond: 'consistent reads a second',
  writeMs: 'median latency of a consistent write, ms',
  writeMsMax: 'max latency of a consistent write, ms',
  quorumlessMs: 'median latency of a quorum-less write, ms',
  latencyRatio: 'quorum-less latency, relative to consistent',
  writesPerSecond: 'writes a second',
  memoryMiB: 'memory of a node, MiB',
  serverCpu: 'CPU of all servers, % of a core',
  generatorCpu: 'CPU of the generator, % of a core',
} as const;

export type Metric = keyof typeof metricLabels;
/** A figure is absent, NaN or (once saved) null if it was not measured. */
export type Metrics = Readonly<Partial<Record<Metric, number | null>>>;

export interface Scenario {
  readonly title: string;
  /** The method, for the published page. */
  readonly method: string;
  /** Scenarios of one group share a turn: they run in order, on one cluster and one fleet. */
  readonly group: string;
  /** The number of instances, leases or keys. */
  readonly instances: number;
  /** What `instances` counts. Default: instances. */
  readonly noun?: 'instances' | 'leases' | 'keys';
  /** Replaces `--nodes`. */
  readonly nodes?: number;
  /** Matches the systems that can run it. Default: Skerry and etcd. */
  readonly capable?: RegExp;
  /** The length of the measurement or of the disturbance. */
  readonly seconds: number;
  /** The time before it. */
  readonly warmUpSeconds: number;
  /** The systems that are measured by default, with their number of rounds. Only ratios need three. */
  readonly rounds: Readonly<Record<string, number>>;
}

export const leaseTtlMs = 15_000;
/** Long enough for a partition to fall quiet. */
export const rareWritePauseMs = 1_500;
export const probeTiming = { intervalMs: 100, timeoutMs: 2_000 } as const;
/** The longest wait for a fleet to join or to recover. */
export const waitSecondsMax = 90;

const once = { skerry: 1, etcd: 1 };
const thrice = { skerry: 3, etcd: 3 };
const anySystem = /./;
const shared = { group: 'shared', instances: 2_000, warmUpSeconds: 1 };

export const scenarios = {
  watchers: {
    title: 'Instances load and watch a prefix, and receive --writes (40)',
    method: '',
    group: 'watchers',
    capable: /^(?!skerry-secure|redis)/,
    instances: 2_000,
    seconds: 0,
    warmUpSeconds: 0,
    rounds: { ...thrice, 'skerry-etcd': 3, baseline: 3, 'nats-always': 3 },
  },
  empty: {
    title: 'Settled nodes without clients',
    method:
      'The clusters of all systems run side by side, and each round is one window. Memory is anonymous resident memory, as the mean of the nodes.',
    group: 'empty',
    capable: anySystem,
    instances: 0,
    // A multiple of the interval of idle polls, so that each window has equally many.
    seconds: 10,
    // This outlasts a burst of work about 30 s after a node's start.
    warmUpSeconds: 60,
    rounds: { ...thrice, baseline: 3 },
  },
  idle: {
    title: 'Idle instances',
    method: 'The instances only renew their leases. There is no probe.',
    ...shared,
    seconds: 15,
    warmUpSeconds: 15,
    rounds: { ...thrice, 'baseline-clients': 1, 'skerry-secure': 1 },
  },
  'paused-leader': {
    title: 'The leader pauses',
    method: 'The leader resumes early if every instance has renewed without it.',
    ...shared,
    seconds: 20,
    rounds: thrice,
  },
  pause: {
    title: 'All nodes pause for less than the TTL',
    method: 'The times count from the end of the pause.',
    ...shared,
    seconds: 10,
    rounds: thrice,
  },
  'long-pause': {
    title: 'All nodes pause for longer than the TTL',
    method: 'The times count from the end of the pause. Dials count from its start until the fleet has recovered.',
    ...shared,
    seconds: 20,
    rounds: once,
  },
  starved: {
    title: 'Each node has a tenth of a core',
    method: 'The figures of the probe cover the time of the limit. Lost leases count until the fleet has recovered.',
    ...shared,
    seconds: 20,
    rounds: once,
  },
  'killed-leader': {
    title: 'The leader is killed',
    method: 'The leader is not restarted.',
    ...shared,
    seconds: 0,
    rounds: thrice,
  },
  recovery: {
    title: 'All nodes pause, and each has a quarter of a core',
    method:
      'The limit begins once the fleet has joined, and the times count from the end of the pause. The scenario ends when 90% of the instances are registered again.',
    group: 'recovery',
    instances: 1_500,
    seconds: 10,
    warmUpSeconds: 5,
    rounds: { ...thrice, 'baseline-clients': 1 },
  },
  expiry: {
    title: 'Leases expire together',
    method:
      "One client grants the leases, with a key each and TTLs that end at the same time (within a second for etcd). A turn is one iteration of a node's event loop.",
    group: 'expiry',
    noun: 'leases',
    instances: 10_000,
    seconds: 0,
    warmUpSeconds: 30,
    rounds: { skerry: 3, etcd: 1 },
  },
  reads: {
    title: 'Consistent reads after a write',
    method: 'One connection makes one write, and then keeps 256 reads in flight.',
    group: 'reads',
    noun: 'keys',
    capable: anySystem,
    instances: 10_000,
    seconds: 3,
    warmUpSeconds: 5,
    rounds: thrice,
  },
  'rare-writes': {
    title: 'Rare writes on a new cluster',
    method: `The cluster only rests during the warm-up. One client then makes consistent writes, with a pause of ${rareWritePauseMs / 1_000} s after each.`,
    group: 'writes',
    instances: 10_000,
    noun: 'keys',
    seconds: 10,
    warmUpSeconds: 2,
    rounds: thrice,
  },
  'serial-writes': {
    title: 'Back-to-back writes',
    method:
      'One client has one write in flight. Three windows of consistent writes alternate with three of quorum-less writes.',
    group: 'writes',
    instances: 10_000,
    noun: 'keys',
    capable: /^(skerry|baseline)(?!-etcd)/,
    seconds: 6,
    warmUpSeconds: 8,
    rounds: { skerry: 3 },
  },
  'one-node': {
    title: 'Quorum-less writes on one node',
    method: 'Each system is one server that syncs before it responds. One Node.js client keeps 256 writes in flight.',
    group: 'one-node',
    instances: 10_000,
    noun: 'keys',
    nodes: 1,
    capable: /^(skerry|baseline|redis)(?!-etcd)/,
    seconds: 3,
    warmUpSeconds: 5,
    rounds: { skerry: 3, 'redis-always': 3 },
  },
  capacity: {
    title: 'Many instances join and keep their leases',
    method: 'Each client is given one endpoint. Lost leases count from the first join. There is no probe.',
    group: 'capacity',
    instances: 10_000,
    seconds: 120,
    warmUpSeconds: 0,
    rounds: once,
  },
} as const satisfies Readonly<Record<string, Scenario>>;

export type ScenarioName = keyof typeof scenarios;

export const scenarioNames = Object.keys(scenarios) as readonly ScenarioName[];

/** Whether one of these scenarios measures the system without `--only`. */
export function isFleetDefault(system: string, names: readonly ScenarioName[]): boolean {
  return names.some((name) => system in scenarios[name].rounds);
}
