import { judgeHistory } from '@skerry/checkers';
import { historyIn } from './judges/judge.ts';
import { adjustOf, modeNames } from './modes.ts';
import { runSeed, type RunResult } from './run-seed.ts';
import { parseRegression, replay, shrinkSeed, type Regression } from './shrink.ts';
import { sometimesNames } from './sometimes.ts';

/** The I/O and clocks that the command line needs. */
export interface Host {
  readonly print: (line: string) => void;
  /** Prints a diagnostic to standard error, because with `-o json` standard output must contain only the result. */
  readonly note: (line: string) => void;
  /** Reads a monotonic clock, in milliseconds. */
  readonly elapsedMs: () => number;
  /**
   * The CPU time that this process has used, in milliseconds. Rates per core use it, so that other load does not affect
   * them.
   */
  readonly processorMs: () => number;
  /** Returns a random seed, which is used if the command line specifies none. */
  readonly freshSeed: () => number;
  /** Returns the git commit of the running sources, or null if it is unknown. */
  readonly commit: () => string | null;
  /** Paths are relative to the repository root. */
  readonly readFile: (path: string) => string;
  readonly writeFile: (path: string, text: string) => void;
}

/** What `-o json` prints. `violations` and `unknown` count seeds, `sometimes` says how often each event was seen. */
export interface SimSummary {
  seeds: number;
  violations: number;
  unknown: number;
  operations: number;
  simulatedSeconds: number;
  seconds: number;
  sometimes: Record<string, number>;
  processorSeconds: number;
  /**
   * Seeds per minute of CPU time on one core, based on the mean run. `medianSeedsPerMinute` is based on the median run.
   */
  seedsPerMinute: number;
  medianSeedsPerMinute: number;
}

interface Settings {
  readonly seed: number | null;
  readonly first: number | null;
  readonly seeds: number;
  readonly timeMs: number;
  readonly json: boolean;
  readonly trace: boolean;
  readonly evictions: boolean;
  readonly returns: boolean;
  readonly survivors: boolean;
  readonly users: boolean;
  readonly placement: boolean;
  readonly bank: boolean;
  readonly splits: boolean;
  readonly lasting: boolean;
  readonly voters: boolean;
  readonly history: boolean;
  readonly 'front-ends': boolean;
  readonly rollouts: boolean;
  readonly repositories: boolean;
  readonly instances: boolean;
  readonly restarts: boolean;
  readonly sessions: boolean;
  readonly age: boolean;
  readonly topologies: boolean;
  readonly identity: boolean;
  readonly load: boolean;
  readonly 'slow-links': boolean;
  readonly upgrade: boolean;
  readonly 'older-disks': boolean;
  readonly shrink: boolean;
  readonly replay: string | null;
}

export const usage = `usage: sim [--seeds N] [--first N] [--seed N [--trace]] [--time 10m] [--evictions] [--returns] [--survivors] [--users] [--placement] [--bank] [--splits] [--lasting] [--voters] [--history] [--front-ends] [--rollouts] [--repositories] [--instances] [--restarts] [--sessions] [--age] [--topologies] [--identity] [--load] [--slow-links] [--older-disks] [--upgrade] [-o json]
       sim --shrink --seed N [--users] [--placement] [--time 2m]
       sim --replay FILE [--trace]

Each seed determines one simulation run: the cluster, the workload and the faults.

Options:
  --seeds N     run N consecutive seeds (default: 20)
  --first N     start at seed N (default: a random seed)
  --seed N      run only seed N
  --trace       print the event trace of each run
  --time T      keep running seeds for this duration, such as 30s, 10m or 2h
  --shrink      minimize the failing run of --seed for at most --time (default: 1m), and write regressions/seed-N.json
  --replay FILE replay a file that --shrink wrote
  -o json       print the summary as one JSON object

Modes:
  --evictions   evict regions in every multi-region run, instead of only in some
  --returns     regions evict each other, start with incomplete peer lists and are restored from backups; results are also checked against the merge model
  --survivors   like --returns, and one region recovers from a stale node with --sole-survivor
  --bank        clients transfer money between accounts in all partitions
  --users       the real client library, with its defaults, and the recipes make the calls
  --placement   regions have up to 12 nodes, and the replicas of each partition move between them
  --older-disks nodes return with older copies of their disks, and are rebuilt; combines with --bank, --placement and --splits
  --splits      partitions split in two, once or several times
  --lasting     links stay slow or broken and nodes stay down, but a majority remains; calls must complete during the fault
  --voters      real clients wait for a majority of regions and take global locks, while regions are partitioned, evicted, rebuilt, restored and added
  --history     three small regions record history, which is trimmed and purged; combined with another mode, that mode determines the cluster
  --front-ends  clients use the operations behind the etcd and Consul APIs (program, range, changes), while operators move lock regions
  --rollouts    controllers and instances run staged rollouts, with layers, deployments, crashes, failovers, concurrent starts and hotfixes
  --repositories pipelines apply the commits of a repository, while all instances restart, regions are partitioned and operators abort
  --instances   instances must run complete versions and never revert to an older one, through failovers, restarts and cluster restores
  --restarts    changes restart applications within a budget, and a bad write stops at its first failure, through kills, lost leases and partitions
  --sessions    sessions write cross-partition transactions, and continue in another region while that still holds them back
  --age         bursts of load alternate with skipped idle periods of up to 40 days; leases must expire and state must not grow
  --topologies  up to eight regions run with permanently broken links, non-voters, evictions, rebuilds, removals and reused names
  --identity    a second cluster has the same names, removed regions return, and two regions share a name; links exchange introductions
  --load        nodes pay for CPU time and syncs, while a fleet keeps leases and locks through pauses, CPU quotas and slow disks
  --slow-links  large values and anti-entropy cross slow, pausing and intermittent lines; no region may seem down, and little may be sent twice
  --upgrade     every run starts as an upgraded cluster that an operator finalizes at a random time; combines with any mode`;

/**
 * Runs seeds until the count or the time limit is reached. Returns the exit code: 0 if all passed, 1 if a seed had a
 * violation or an undecided check, and 2 for a usage error.
 */
export async function main(argv: readonly string[], host: Host): Promise<number> {
  if (argv.includes('--help')) {
    host.print(usage);
    return 0;
  }
  const settings = parse(argv);
  if (settings === null) return misused(host);
  if (settings.replay !== null) return replayFile(settings.replay, settings, host);
  if (settings.shrink) return settings.seed === null ? misused(host) : shrinkOne(settings.seed, settings, host);
  const startMs = host.elapsedMs();
  const first = settings.seed ?? settings.first ?? host.freshSeed();
  const summary: SimSummary = {
    seeds: 0,
    violations: 0,
    unknown: 0,
    operations: 0,
    simulatedSeconds: 0,
    seconds: 0,
    sometimes: Object.fromEntries(sometimesNames.map((name) => [name, 0])),
    processorSeconds: 0,
    seedsPerMinute: 0,
    medianSeedsPerMinute: 0,
  };
  const isOver = (): boolean =>
    settings.timeMs > 0
      ? host.elapsedMs() - startMs >= settings.timeMs
      : summary.seeds >= (settings.seed === null ? settings.seeds : 1);
  const runOptions = {
    ...(settings.trace ? { sink: host.print } : {}),
    adjust: adjustOf(settings),
  };
  const worldsMs: number[] = [];
  for (let seed = first; !isOver(); seed++) {
    const fromMs = host.processorMs();
    add(summary, await runSeed(seed, runOptions), settings, host);
    worldsMs.push(host.processorMs() - fromMs);
  }
  summary.seconds = (host.elapsedMs() - startMs) / 1_000;
  addRates(summary, worldsMs);
  if (settings.json) host.print(JSON.stringify(summary));
  else printSummary(summary, first, host);
  return summary.violations + summary.unknown === 0 ? 0 : 1;
}

function addRates(summary: SimSummary, worldsMs: readonly number[]): void {
  const perMinute = (ms: number): number => (ms === 0 ? 0 : Math.round(60_000 / ms));
  const sumMs = worldsMs.reduce((a, b) => a + b, 0);
  summary.processorSeconds = sumMs / 1_000;
  summary.seedsPerMinute = perMinute(sumMs / Math.max(1, worldsMs.length));
  summary.medianSeedsPerMinute = perMinute([...worldsMs].sort((a, b) => a - b)[worldsMs.length >> 1] ?? 0);
}

function misused({ print }: Host): number {
  print(usage);
  return 2;
}

const shrinkMsMax = 60_000;

/**
 * Shrinks a failing seed, and writes its plan to `regressions/`, where tests replay it. Returns 1 if the seed fails.
 */
async function shrinkOne(seed: number, settings: Settings, host: Host): Promise<number> {
  const { timeMs } = settings;
  const endMs = host.elapsedMs() + (timeMs > 0 ? timeMs : shrinkMsMax);
  const found = await shrinkSeed(seed, {
    isOver: () => host.elapsedMs() >= endMs,
    onStep: host.print,
    adjust: adjustOf(settings),
  });
  if (found === null) {
    host.print(`seed ${seed} has no violations`);
    return 0;
  }
  const name = `regressions/seed-${seed}`;
  host.writeFile(`${name}.json`, `${JSON.stringify(found, null, 2)}\n`);
  host.print(`${found.invariant}: ${found.message}`);
  if (found.invariant === 'I3') await drawHistory(found, name, host);
  host.print(`npm run sim -- --replay ${name}.json`);
  return 1;
}

/** Draws the smallest non-linearizable part of the clients' history as a timeline. */
async function drawHistory(regression: Regression, name: string, host: Host): Promise<void> {
  await replay(regression, {
    inspect: (system, journal) => {
      const { worlds } = system;
      const verdict = worlds
        .map((world) => judgeHistory(historyIn(world, journal, system)))
        .find((one) => one.verdict === 'violated');
      if (verdict?.verdict !== 'violated') return;
      host.print(verdict.counterexample.text);
      host.writeFile(`${name}.txt`, `${verdict.counterexample.explanation}\n\n${verdict.counterexample.text}`);
      host.writeFile(`${name}.svg`, verdict.counterexample.svg);
    },
  });
}

/** Replays a regression file. Returns 0 if it no longer fails. */
async function replayFile(path: string, { trace }: Settings, host: Host): Promise<number> {
  const regression = parseRegression(host.readFile(path));
  const { violations, unknown } = await replay(regression, trace ? { sink: host.print } : {});
  for (const { invariant, message } of violations) host.print(`${path}: ${invariant}: ${message}`);
  for (const what of unknown) host.print(`${path}: ${what} could not be decided`);
  if (violations.length + unknown.length > 0) return 1;
  host.print(`${path}: no violations`);
  return 0;
}

function add(summary: SimSummary, result: RunResult, settings: Settings, host: Host): void {
  const print = settings.json ? host.note : host.print;
  summary.seeds++;
  summary.operations += result.operations;
  summary.simulatedSeconds += result.simulatedMs / 1_000;
  for (const [name, count] of Object.entries(result.sometimes))
    summary.sometimes[name] = (summary.sometimes[name] ?? 0) + count;
  const { seed, violations, unknown } = result;
  if (violations.length > 0) summary.violations++;
  if (unknown.length > 0) summary.unknown++;
  if (violations.length + unknown.length === 0) return;
  for (const { invariant, message } of violations.slice(0, 5)) print(`seed ${seed}: ${invariant}: ${message}`);
  if (violations.length > 5) print(`seed ${seed}: and ${violations.length - 5} more`);
  for (const what of unknown) print(`seed ${seed}: ${what} could not be decided`);
  const kinds = modeNames.filter((kind) => settings[kind]);
  const rerun = `npm run sim -- --seed ${seed}${kinds.map((kind) => ` --${kind}`).join('')}`;
  const at = host.commit();
  print(
    `${rerun}${at === null ? '' : `   # at commit ${at}`}${violations.length > 0 ? `   # smaller: ${rerun} --shrink` : ''}`,
  );
}

function printSummary(summary: SimSummary, first: number, { print }: Host): void {
  const { seeds, violations, unknown, operations, simulatedSeconds, seconds } = summary;
  for (const [name, count] of Object.entries(summary.sometimes)) print(`${String(count).padStart(9)}  ${name}`);
  print(
    `${seeds} seeds from ${first}: ${violations} with violations, ${unknown} undecided; ${operations} operations in ${Math.round(simulatedSeconds)} simulated and ${seconds.toFixed(1)} real seconds`,
  );
  const perSecond = (count: number): string => (seconds === 0 ? '–' : (count / seconds).toFixed(0));
  print(
    `${perSecond(60 * seeds)} seeds per minute, ${perSecond(operations)} operations and ${perSecond(simulatedSeconds)} simulated seconds per second; CPU time ${summary.processorSeconds.toFixed(1)} s, or ${summary.seedsPerMinute} seeds per minute per core (${summary.medianSeedsPerMinute} based on the median run)`,
  );
}

const flags: ReadonlySet<string> = new Set(['--trace', '--shrink', ...modeNames.map((name) => `--${name}`)]);

function parse(argv: readonly string[]): Settings | null {
  let settings: Settings = {
    seed: null,
    first: null,
    seeds: 20,
    timeMs: 0,
    json: false,
    trace: false,
    evictions: false,
    returns: false,
    survivors: false,
    users: false,
    placement: false,
    bank: false,
    splits: false,
    lasting: false,
    voters: false,
    history: false,
    'front-ends': false,
    rollouts: false,
    repositories: false,
    instances: false,
    restarts: false,
    sessions: false,
    age: false,
    topologies: false,
    identity: false,
    load: false,
    'slow-links': false,
    upgrade: false,
    'older-disks': false,
    shrink: false,
    replay: null,
  };
  for (let i = 0; i < argv.length; i++) {
    const name = argv[i];
    if (name !== undefined && flags.has(name)) {
      settings = { ...settings, [name.slice(2)]: true };
      continue;
    }
    const value = argv[++i];
    if (value === undefined) return null;
    if (name === '--replay') {
      settings = { ...settings, replay: value };
      continue;
    }
    const number = Number(value);
    if (name === '-o' && (value === 'json' || value === 'table')) settings = { ...settings, json: value === 'json' };
    else if (name === '--time') {
      const match = /^([0-9]+)(s|m|h)$/.exec(value);
      if (match === null) return null;
      settings = {
        ...settings,
        timeMs: Number(match[1]) * { s: 1_000, m: 60_000, h: 3_600_000 }[match[2] as 's' | 'm' | 'h'],
      };
    } else if (!Number.isSafeInteger(number) || number < 0) return null;
    else if (name === '--seed') settings = { ...settings, seed: number };
    else if (name === '--first') settings = { ...settings, first: number };
    else if (name === '--seeds') settings = { ...settings, seeds: number };
    else return null;
  }
  return settings;
}
