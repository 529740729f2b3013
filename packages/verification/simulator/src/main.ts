import { judgeHistory } from '@skerry/checkers';
import { historyIn } from './judges/judge.ts';
import type { Option } from './framework/option.ts';
import { planFromJson, planToJson, type JsonObject } from './framework/plan-json.ts';
import { RefusedOptions, select } from './framework/planner.ts';
import { drawPlan, options } from './options.ts';
import type { Plan } from './plan.ts';
import { runPlan, type RunResult } from './runner.ts';
import { shrinkPlan } from './shrink.ts';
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
  /** The number of runs that had each option. */
  options: Record<string, number>;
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
  /** The names of the requested options. */
  readonly names: readonly string[];
  readonly shrink: boolean;
  readonly replay: string | null;
}

function helpOf(kind: Option['kind']): string {
  const lines = options.filter((one) => one.kind === kind).map(({ name, help }) => `  --${name.padEnd(13)} ${help}`);
  return lines.sort().join('\n');
}

function flagsOf(names: readonly string[]): string {
  return names.map((name) => `--${name}`).join(' ');
}

export const usage: string = `usage: sim [--seeds N] [--first N] [--seed N [--trace]] [--time 10m] [-o json] [OPTION...]
       sim --shrink --seed N [--time 2m] [OPTION...]
       sim --replay FILE [--seed N] [--trace]

Each seed determines one simulation run: a topology, faults and workloads. Workloads and disturbances combine, and a
combination that cannot run is refused with the reason. Without any of them, each seed draws a combination.

Runs:
  --seeds N     run N consecutive seeds (default: 20)
  --first N     start at seed N (default: a random seed)
  --seed N      run only seed N
  --trace       print the event trace of each run
  --time T      keep running seeds for this duration, such as 30s, 10m or 2h
  --shrink      minimize the failing run of --seed for at most --time (default: 1m), and write test/plans/ci/seed-N.json
  --replay FILE run a stored plan, such as one that --shrink wrote; with --seed, run its shape with another seed
  -o json       print the summary as one JSON object

Workloads:
${helpOf('workload')}

Disturbances (without a workload, the seed draws from --keys, --bank and --users):
${helpOf('disturbance')}

Scripted scenarios:
${helpOf('scenario')}`;

/**
 * Runs seeds until the count or the time limit is reached. Returns the exit code: 0 if all passed, 1 if a seed had a
 * violation or an undecided check, and 2 for a usage error or a refused combination.
 */
export async function main(argv: readonly string[], host: Host): Promise<number> {
  if (argv.includes('--help')) {
    host.print(usage);
    return 0;
  }
  const settings = parse(argv);
  if (settings === null) return misused(host);
  try {
    select(options, settings.names);
  } catch (error) {
    if (!(error instanceof RefusedOptions)) throw error;
    host.note(error.message);
    return 2;
  }
  if (settings.replay !== null) return replayFile(settings.replay, settings, host);
  if (settings.shrink) return settings.seed === null ? misused(host) : shrinkOne(settings.seed, settings, host);
  return runSeeds(settings, host);
}

async function runSeeds(settings: Settings, host: Host): Promise<number> {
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
    options: {},
    processorSeconds: 0,
    seedsPerMinute: 0,
    medianSeedsPerMinute: 0,
  };
  const isOver = (): boolean =>
    settings.timeMs > 0
      ? host.elapsedMs() - startMs >= settings.timeMs
      : summary.seeds >= (settings.seed === null ? settings.seeds : 1);
  const runOptions = settings.trace ? { sink: host.print } : {};
  const worldsMs: number[] = [];
  for (let seed = first; !isOver(); seed++) {
    const fromMs = host.processorMs();
    add(summary, await runPlan(drawPlan(seed, settings.names), runOptions), settings, host);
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
 * Shrinks a failing seed, and writes its plan to `test/plans/ci/`, where tests replay it. Returns 1 if the seed fails.
 */
async function shrinkOne(seed: number, settings: Settings, host: Host): Promise<number> {
  const { timeMs } = settings;
  const endMs = host.elapsedMs() + (timeMs > 0 ? timeMs : shrinkMsMax);
  const found = await shrinkPlan(drawPlan(seed, settings.names), {
    isOver: () => host.elapsedMs() >= endMs,
    onStep: host.print,
  });
  if (found === null) {
    host.print(`seed ${seed} has no violations`);
    return 0;
  }
  const name = `test/plans/ci/seed-${seed}`;
  const note = `${found.invariant}: ${found.message.split('\n', 1)[0]}`;
  const stored = { reaches: [], note, plan: planToJson(found.plan) };
  host.writeFile(`${name}.json`, `${JSON.stringify(stored, null, 2)}\n`);
  host.print(note);
  if (found.invariant === 'I3') await drawHistory(found.plan, name, host);
  host.print(`npm run sim -- --replay ${name}.json`);
  return 1;
}

/** Draws the smallest non-linearizable part of the clients' history as a timeline. */
async function drawHistory(plan: Plan, name: string, host: Host): Promise<void> {
  await runPlan(plan, {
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

/** Runs a stored plan. Returns 0 if it passes. */
async function replayFile(path: string, { trace, seed }: Settings, host: Host): Promise<number> {
  const { plan = {} } = JSON.parse(host.readFile(path)) as { readonly plan?: JsonObject };
  const { violations, unknown } = await runPlan(
    planFromJson(seed === null ? plan : { ...plan, seed }),
    trace ? { sink: host.print } : {},
  );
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
  for (const name of result.plan.options) summary.options[name] = (summary.options[name] ?? 0) + 1;
  const { seed, violations, unknown } = result;
  if (violations.length > 0) summary.violations++;
  if (unknown.length > 0) summary.unknown++;
  if (violations.length + unknown.length === 0) return;
  for (const { invariant, message } of violations.slice(0, 5)) print(`seed ${seed}: ${invariant}: ${message}`);
  if (violations.length > 5) print(`seed ${seed}: and ${violations.length - 5} more`);
  for (const what of unknown) print(`seed ${seed}: ${what} could not be decided`);
  const rerun = `npm run sim -- --seed ${seed} ${flagsOf(result.plan.options)}`;
  const at = host.commit();
  print(
    `${rerun}${at === null ? '' : `   # at commit ${at}`}${violations.length > 0 ? `   # smaller: ${rerun} --shrink` : ''}`,
  );
}

function printSummary(summary: SimSummary, first: number, { print }: Host): void {
  const { seeds, violations, unknown, operations, simulatedSeconds, seconds } = summary;
  for (const [name, count] of Object.entries(summary.sometimes)) print(`${String(count).padStart(9)}  ${name}`);
  for (const [name, count] of Object.entries(summary.options))
    print(`${String(count).padStart(9)}  runs with --${name}`);
  print(
    `${seeds} seeds from ${first}: ${violations} with violations, ${unknown} undecided; ${operations} operations in ${Math.round(simulatedSeconds)} simulated and ${seconds.toFixed(1)} real seconds`,
  );
  const perSecond = (count: number): string => (seconds === 0 ? '–' : (count / seconds).toFixed(0));
  print(
    `${perSecond(60 * seeds)} seeds per minute, ${perSecond(operations)} operations and ${perSecond(simulatedSeconds)} simulated seconds per second; CPU time ${summary.processorSeconds.toFixed(1)} s, or ${summary.seedsPerMinute} seeds per minute per core (${summary.medianSeedsPerMinute} based on the median run)`,
  );
}

function parse(argv: readonly string[]): Settings | null {
  let settings: Settings = {
    seed: null,
    first: null,
    seeds: 20,
    timeMs: 0,
    json: false,
    trace: false,
    names: [],
    shrink: false,
    replay: null,
  };
  for (let i = 0; i < argv.length; i++) {
    const name = argv[i];
    const option = options.find((one) => name === `--${one.name}`);
    if (option !== undefined) {
      settings = { ...settings, names: [...settings.names, option.name] };
      continue;
    }
    if (name === '--trace' || name === '--shrink') {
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
