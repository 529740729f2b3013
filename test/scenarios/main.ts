import { loadavg } from 'node:os';
import { parseArgs } from 'node:util';
import { warmCodeCache } from '../support/harness/code-cache.ts';
import { compareBuilds } from './lib/compare-builds.ts';
import { show, tooSlow, type Report, type Scenario, type ScenarioContext } from './lib/scenario.ts';
import { scenarios } from './scenarios.ts';

const usage = `usage: npm run faults -- [NAME…] [--trials N] [--link direct|nats] [--seed N] [--only TEXT] [--short]
                        [--against DIR [--rounds N]] [-o json] [--list] [--help]

Runs the named fault scenarios, or all of them, on real processes and prints their figures. --link and --seed apply to
scenarios with several regions. --only selects the variants whose names contain TEXT. --short selects the short variants
of the test tiers. Exits with 0 if no scenario failed, and with 1 otherwise.

--against runs each scenario in turns on this checkout and on the nodes and the client of the built checkout in DIR,
--rounds (1) times, and prints the medians of their figures side by side.
`;

interface Flags {
  readonly names: readonly string[];
  readonly trials: number | null;
  readonly context: Pick<ScenarioContext, 'link' | 'seed' | 'short' | 'only'>;
  readonly against: { readonly directory: string; readonly rounds: number } | null;
  readonly json: boolean;
  readonly list: boolean;
  readonly help: boolean;
}

// Without a handler, a signal would skip the exit handlers that stop nodes, unmount disks and remove namespaces.
process.on('SIGINT', () => process.exit(130));
process.on('SIGTERM', () => process.exit(143));

process.exitCode = await main();
// A closed etcd3 client keeps reconnecting the watches that `churn` abandons on purpose, so the event loop would never end.
process.stdout.write('', () => process.exit());

async function main(): Promise<number> {
  const flags = readFlags();
  if (typeof flags === 'string') {
    process.stderr.write(`${flags}\n${usage}`);
    return 1;
  }
  if (flags.help) {
    process.stdout.write(usage);
    return 0;
  }
  const chosen = flags.names.length === 0 ? scenarios : scenarios.filter(({ name }) => flags.names.includes(name));
  if (flags.list) {
    for (const { name, summary, trials } of chosen) print(`${name.padEnd(20)} ${summary} (${trials})`);
    return 0;
  }
  if (flags.against !== null) {
    const { trials, context } = flags;
    const values = Object.entries({ trials, link: context.link, seed: context.seed, only: context.only });
    const args = values.flatMap(([flag, value]) =>
      value === null || value === undefined ? [] : [`--${flag}=${value}`],
    );
    const options = { ...flags.against, args: context.short === true ? [...args, '--short'] : args, print };
    return chosen.map(({ name }) => compareBuilds(name, options)).every(Boolean) ? 0 : 1;
  }
  await warmCodeCache();
  const counts = { passed: 0, failed: 0, skipped: 0 };
  for (const scenario of chosen) counts[await runOne(scenario, flags)]++;
  const { passed, failed, skipped } = counts;
  if (!flags.json) print(`\n${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`);
  return failed === 0 ? 0 : 1;
}

function readFlags(): Flags | string {
  try {
    const { values, positionals } = parseArgs({
      allowPositionals: true,
      options: {
        trials: { type: 'string' },
        link: { type: 'string' },
        seed: { type: 'string' },
        only: { type: 'string' },
        against: { type: 'string' },
        rounds: { type: 'string', default: '1' },
        short: { type: 'boolean', default: false },
        output: { type: 'string', short: 'o', default: 'text' },
        list: { type: 'boolean', default: false },
        help: { type: 'boolean', short: 'h', default: false },
      },
    });
    const unknown = positionals.filter((name) => !scenarios.some((scenario) => scenario.name === name));
    if (unknown.length > 0) return `no such check: ${unknown.join(', ')}`;
    if (values.trials !== undefined && !/^[1-9]\d*$/.test(values.trials)) return '--trials takes a number above 0';
    if (values.output !== 'json' && values.output !== 'text') return '-o takes json or text';
    if (!/^[1-9]\d*$/.test(values.rounds)) return '--rounds takes a number above 0';
    if (values.against !== undefined && values.output === 'json') return '--against has no JSON output';
    const against = values.against === undefined ? null : { directory: values.against, rounds: Number(values.rounds) };
    const { link, short } = values;
    if (link !== undefined && link !== 'direct' && link !== 'nats') return '--link takes direct or nats';
    if (values.seed !== undefined && !/^\d+$/.test(values.seed)) return '--seed takes a number';
    const seed = values.seed === undefined ? {} : { seed: Number(values.seed) };
    const trials = values.trials === undefined ? null : Number(values.trials);
    const only = values.only === undefined ? {} : { only: values.only };
    const context = { ...(link === undefined ? {} : ({ link } as const)), short, ...seed, ...only };
    const { list, help } = values;
    return { names: positionals, trials, context, against, json: values.output === 'json', list, help };
  } catch (error) {
    return (error as Error).message;
  }
}

async function runOne(scenario: Scenario, flags: Flags): Promise<'passed' | 'failed' | 'skipped'> {
  const trials = flags.trials ?? scenario.trials;
  const startMs = performance.now();
  const loadBefore = loadavg()[0] ?? 0;
  const say = (line: string): void => {
    process.stderr.write(`  ${line}\n`);
  };
  if (!flags.json) print(`\n${scenario.name}: ${scenario.summary} (${trials})`);
  let outcome: Report;
  try {
    outcome = await scenario.run({ ...flags.context, trials, say });
  } catch (error) {
    outcome = { figures: [], violations: [error instanceof Error ? (error.stack ?? error.message) : String(error)] };
  }
  const problems = [...tooSlow(outcome), ...outcome.violations];
  const seconds = Math.round((performance.now() - startMs) / 1_000);
  const load = [loadBefore, loadavg()[0] ?? 0].map((value) => Number(value.toFixed(1)));
  if (flags.json)
    print(JSON.stringify({ check: scenario.name, trials, seconds, load, ...outcome, violations: problems }));
  else printReport({ ...outcome, violations: problems }, `${seconds} s, load of the machine ${load.join(' to ')}`);
  if (problems.length > 0) return 'failed';
  return outcome.skipped === undefined ? 'passed' : 'skipped';
}

function printReport({ figures, violations, skipped }: Report, circumstances: string): void {
  const width = Math.max(0, ...figures.map(({ name }) => name.length));
  for (const { name, value, unit, max } of figures) {
    print(`  ${name.padEnd(width)}  ${show(value).padStart(7)} ${unit}${max === undefined ? '' : ` (at most ${max})`}`);
  }
  for (const violation of violations) print(`  VIOLATED: ${violation}`);
  print(
    `  ${skipped === undefined ? (violations.length === 0 ? 'ok' : 'failed') : `skipped: ${skipped}`}; ${circumstances}`,
  );
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
