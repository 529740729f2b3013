import { figureSections, judged, type Figure } from '../figures.ts';
import type { Results } from '../lib/results.ts';
import { spreadOf } from '../lib/statistics.ts';
import { textTable } from '../lib/table.ts';
import { medianText, ratioByRound, systemsOf, valuesByRound } from '../lib/turns.ts';
import type { RegionsData, RegionsResult, RegionsSetup } from './measure.ts';

const linkNames = { direct: 'direct', nats: 'NATS' } as const;

const columns: Readonly<Record<string, (result: RegionsResult) => number>> = {
  'formed in, s': ({ formSeconds }) => formSeconds,
  'idle CPU, % of a core': ({ idleCpuPercent }) => idleCpuPercent,
  'idle kB/s': ({ idleBytesPerSecond }) => idleBytesPerSecond / 1_000,
  'idle wake-ups/s': ({ idleWakeUpsPerSecond }) => idleWakeUpsPerSecond,
  'p50, ms': ({ p50Ms }) => p50Ms,
  'p99, ms': ({ p99Ms }) => p99Ms,
};

/** With up to this many regions, a p99 of one second is a target. With more, it is a stretch target. */
const latencyTargetRegionsMax = 12;

function regionsTable({ setups }: RegionsData): string {
  const rows = setups.flatMap(({ link, count, turns }) =>
    systemsOf(turns).map((system) => {
      const own = turns.filter((turn) => turn.system === system);
      const checks = own.flatMap((turn) => ('result' in turn ? Object.values(turn.result.checks) : []));
      const hasFailed = own.some((turn) => 'error' in turn) || checks.some((error) => error !== null);
      return [
        linkNames[link],
        String(count),
        system === 'skerry' ? 'Skerry' : system,
        ...Object.values(columns).map((figure) => medianText(valuesByRound(turns, system, figure))),
        hasFailed ? 'failed' : checks.length === 0 ? '–' : 'passed',
      ];
    }),
  );
  return textTable(['link', 'regions', 'build', ...Object.keys(columns), 'checks'], rows);
}

export function regionsFigures({ setups }: RegionsData): Figure<string>[] {
  return setups.flatMap((setup) => {
    const { link, count } = setup;
    const ofLink = setups.filter((other) => other.link === link);
    const smallest = ofLink[0] as RegionsSetup;
    if (setup === smallest && ofLink.length > 1) return [];
    const p99s = [...valuesByRound(setup.turns, 'skerry', ({ p99Ms }) => p99Ms).values()];
    const latency = judged(
      `regions-${link}-${count}-p99`,
      {
        label: `p99 from a write to the last of ${count} regions (${linkNames[link]})`,
        reach: count <= latencyTargetRegionsMax ? 1_000 : null,
        aim: 1_000,
        unit: 'ms',
        lowerIsBetter: true,
      },
      p99s.length === 0 ? { value: null, note: 'every round failed' } : { value: spreadOf(p99s).median },
    );
    if (setup === smallest || setup !== ofLink.at(-1)) return [latency];
    const cpuOf = ({ turns }: RegionsSetup): Map<number, number> =>
      valuesByRound(turns, 'skerry', ({ idleCpuPercent }) => idleCpuPercent);
    const label = `idle CPU of a node among ${count} regions, relative to ${smallest.count} (${linkNames[link]})`;
    const kind = { label, reach: null, aim: 1.5, unit: 'ratio', lowerIsBetter: true } as const;
    return [latency, judged(`regions-${link}-idle`, kind, ratioByRound(cpuOf(setup), cpuOf(smallest)))];
  });
}

function failuresOf({ setups }: RegionsData): { readonly system: string; readonly text: string }[] {
  return setups.flatMap(({ link, count, turns }) =>
    turns.flatMap((turn) => {
      const { system, round } = turn;
      const errors =
        'error' in turn
          ? [turn.error]
          : Object.entries(turn.result.checks).flatMap(([name, error]) => (error === null ? [] : `${name}: ${error}`));
      const where = `${system}, ${count} regions, ${linkNames[link]}, round ${round}`;
      return errors.map((error) => ({ system, text: `${where}: \`${error}\`` }));
    }),
  );
}

/** A baseline that cannot follow is listed under the failures, but does not fail the run. */
export function regionsReport({ load, rounds, setups }: RegionsData): Results {
  const data = { load, rounds, setups };
  const figures = regionsFigures(data);
  const failures = failuresOf(data);
  const page = [
    [
      `Each region has one node with default timers, and all of them share this machine. At most ${load.votersMax} regions vote.`,
      `The idle figures are per node, over ${load.idleSeconds} s after a rest of ${load.restSeconds} s. The quantiles are the time from a write to the last region,`,
      `for ${load.writes} writes at ${load.perSecond} a second. The checks are a majority write, a global lock and a rollout. Lower is better (median of rounds: ${rounds}).`,
    ].join('\n'),
    regionsTable(data),
    figureSections(figures),
    ...(failures.length === 0 ? [] : ['## Failures', failures.map(({ text }) => `- ${text}`).join('\n')]),
  ].join('\n\n');
  const problems = failures.filter(({ system }) => system === 'skerry').map(({ text }) => text);
  return {
    name: 'regions',
    title: 'Many regions',
    page,
    plots: {},
    isTimed: true,
    data: { ...data, figures },
    problems,
  };
}
