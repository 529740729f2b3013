import { randomInt } from 'node:crypto';
import { mkdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { parseArgs } from 'node:util';
import { partsOf } from './parts.ts';
import { runJob } from './run-job.ts';
import { soak, type Job, type Outcome, type Part, type SoakResult } from './schedule.ts';

const usage = `usage: npm run soak -- [PART…] [--time 30m] [--seed N]

Searches for bugs with fresh seeds and long tests. Run it on an idle machine, because it asserts times.

  PART      run only these parts:
              simulator    fresh seeds in every mode
              properties   property tests with fresh seeds
              fuzz         malformed input for every decoder
              tests        *.soak.test.ts, wider ranges of seeded tests, and timing assertions
              mutations    mutation tests
              churn        real nodes under churn, whose heap, descriptors and disk must level off
              faults       the full fault scenarios; some need root or the git history
  --time T  the time limit, such as 90s, 30m or 8h (default: 30m). Jobs that do not fit count as skipped.
  --seed N  repeat the seeds and the job order of an earlier run

Exits with 0 if no job failed and at least one passed, with 1 otherwise, and with 2 for invalid arguments.`;

const root = process.cwd();

interface Settings {
  readonly parts: readonly Part[];
  readonly timeMs: number;
  readonly seed: number;
}

process.exitCode = await main(process.argv.slice(2));

async function main(args: readonly string[]): Promise<number> {
  if (args.includes('--help') || args.includes('-h')) {
    console.log(usage);
    return 0;
  }
  let settings: Settings;
  try {
    settings = parse(args);
  } catch (error) {
    console.error(`${(error as Error).message}\n\n${usage}`);
    return 2;
  }
  const { passed, failed, skipped } = await run(settings);
  if (failed.length > 0) console.log(`\nFailed:\n${failed.map(({ command }) => `  ${command}`).join('\n')}`);
  else if (passed === 0) console.log('\nNo job finished. Allow more time with --time.');
  console.log(`\n${passed} passed, ${failed.length} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`);
  return failed.length === 0 && passed > 0 ? 0 : 1;
}

function parse(args: readonly string[]): Settings {
  const { values, positionals } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: { time: { type: 'string', default: '30m' }, seed: { type: 'string', default: `${randomInt(2 ** 31)}` } },
  });
  const [, amount, unit] = /^([1-9]\d*)([smh])$/.exec(values.time) ?? [];
  const timeMs = Number(amount) * (unit === 'h' ? 3_600_000 : unit === 'm' ? 60_000 : 1_000);
  if (!(timeMs <= 168 * 3_600_000)) throw new Error(`--time ${values.time} is not a duration from 1s to 168h`);
  if (!/^\d{1,10}$/.test(values.seed)) throw new Error(`--seed ${values.seed} is not an integer of up to 10 digits`);
  const seed = Number(values.seed);
  const all = partsOf(root, seed);
  const unknown = positionals.find((name) => !all.some((part) => part.name === name));
  if (unknown !== undefined) throw new Error(`unknown part: ${unknown}`);
  return { parts: all.filter(({ name }) => positionals.length === 0 || positionals.includes(name)), timeMs, seed };
}

function run({ parts, timeMs, seed }: Settings): Promise<SoakResult> {
  const logs = join(root, '.cache', 'soak', `${seed}`);
  mkdirSync(logs, { recursive: true });
  console.log(`Seed ${seed}. The output of each job is in ${relative(root, logs)}.`);
  const cancel = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => cancel.abort());

  let jobCount = 0;
  const runAndReport = async (job: Job, limitMs: number): Promise<Outcome> => {
    const logFile = join(logs, `${++jobCount}.log`);
    const startMs = performance.now();
    process.stdout.write(`${jobCount}. ${job.command} … `);
    const timeout = AbortSignal.timeout(Math.ceil(limitMs));
    const outcome = await runJob(job, { cwd: root, logFile, signal: AbortSignal.any([cancel.signal, timeout]) });
    const verdict = outcome === 'interrupted' && timeout.aborted ? 'out of time' : outcome;
    console.log(`${verdict} (${Math.round((performance.now() - startMs) / 1_000)} s)`);
    if (outcome === 'failed') console.log(readFileSync(logFile, 'utf8').split('\n').slice(-30).join('\n'));
    return outcome;
  };
  return soak(parts, timeMs, {
    nowMs: () => performance.now(),
    run: runAndReport,
    print: (line) => console.log(line),
    isCancelled: () => cancel.signal.aborted,
  });
}
