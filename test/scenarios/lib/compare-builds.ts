import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { spreadOf } from '../../bench/lib/statistics.ts';
import { textTable } from '../../bench/lib/table.ts';
import { show, type Report } from './scenario.ts';

export interface Comparison {
  /** The built checkout of the baseline. */
  readonly directory: string;
  readonly rounds: number;
  /** The flags for each run. */
  readonly args: readonly string[];
  readonly print: (line: string) => void;
}

/**
 * Runs this checkout's scenario on both builds, in an order that reverses each round. Returns false if it failed on this
 * checkout. The baseline's violations are only printed.
 */
export function compareBuilds(name: string, { directory, rounds, args, print }: Comparison): boolean {
  const ours = { label: 'this checkout', nodeArgs: [], env: {}, reports: [] as Report[] };
  const builds = [ours, { label: 'baseline', ...launchOf(directory), reports: [] as Report[] }];
  for (let round = 1; round <= rounds; round++) {
    for (const { label, nodeArgs, env, reports } of round % 2 === 1 ? builds : builds.toReversed()) {
      process.stderr.write(`round ${round}: ${name}: ${label}\n`);
      const command = [...nodeArgs, process.argv[1] as string, name, ...args, '-o', 'json'];
      const { stdout, status, signal } = spawnSync(process.execPath, command, {
        env: { ...process.env, ...env },
        stdio: ['ignore', 'pipe', 'inherit'],
        encoding: 'utf8',
      });
      const crash = { figures: [], violations: [`the run ended with ${status ?? signal} and no report`] };
      reports.push(stdout === '' ? crash : (JSON.parse(stdout) as Report));
    }
  }
  const figures = builds.map(({ reports }) => reports.flatMap((report) => report.figures));
  const rows = [...new Map(figures.flat().map((figure) => [figure.name, figure.unit]))].map(([figure, unit]) => {
    const values = figures.map((all) => all.filter((one) => one.name === figure).map(({ value }) => value));
    return [figure, ...values.map((some) => (some.length === 0 ? '–' : show(spreadOf(some).median))), unit];
  });
  print(`\n${textTable([name, ...builds.map(({ label }) => label), 'unit'], rows)}`);
  for (const { label, reports } of builds) {
    for (const violation of reports.flatMap(({ violations }) => violations))
      print(`VIOLATED by ${label}: ${violation}`);
    for (const { skipped } of reports) if (skipped !== undefined) print(`skipped on ${label}: ${skipped}`);
  }
  return ours.reports.every(({ violations }) => violations.length === 0);
}

/** Selects the baseline's nodes through the environment, and its libraries through a module hook. */
function launchOf(directory: string): { readonly nodeArgs: string[]; readonly env: Record<string, string> } {
  const bin = resolve(directory, 'dist', 'skerry', 'skerry.cjs');
  if (!existsSync(bin))
    throw new Error(`${directory} is not a built checkout of Skerry: ${bin} is missing. Run npm run build there`);
  const hook = new URL('baseline-client.js', import.meta.url);
  hook.searchParams.set('checkout', pathToFileURL(resolve(directory)).href);
  const preload = `import { register } from 'node:module'; register(${JSON.stringify(hook.href)});`;
  return {
    nodeArgs: ['--import', `data:text/javascript,${encodeURIComponent(preload)}`],
    env: { BASELINE_SKERRY_BIN: bin },
  };
}
