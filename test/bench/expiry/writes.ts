import type { SystemUnderTest } from '../clusters/cluster.ts';
import { judged, type Figure } from '../figures.ts';
import type { Flags } from '../flags.ts';
import { ratioByPairs, sum } from '../lib/statistics.ts';
import { workloads } from '../lib/workloads.ts';
import { matrixTable, measureMatrix, type MatrixResult } from '../matrix.ts';
import type { ModeContext } from '../modes.ts';
import { atMost, type ExpiryData } from './report.ts';

const comparisons = [
  { ours: 'skerry', theirs: 'baseline', reach: 0.95, label: 'without a deadline, against the baseline' },
  { ours: 'deadlines', theirs: 'baseline', reach: 0.8, label: 'with a deadline, against the baseline' },
  { ours: 'deadlines', theirs: 'skerry', reach: null, label: 'with a deadline, against one without' },
] as const;

/** Writes with deadlines get a region of their own, so that the plain writes never replace a value that has one. */
export async function measureExpiryWrites(flags: Flags, { systems, folder, say }: ModeContext): Promise<ExpiryData> {
  const [skerry, baseline] = ['skerry', 'baseline'].map((name) => systems.find(({ id }) => id === name));
  if (skerry === undefined || baseline === undefined)
    throw new Error('--experiment expiry-writes needs skerry and baseline in --only');
  if (flags.workloads.some((name) => name !== 'set' && name !== 'weak-set'))
    throw new Error('--experiment expiry-writes takes only set and weak-set in --workload');
  const compared = [skerry, baseline, withDeadlines(skerry)];
  const { results } = await measureMatrix(compared, { ...flags, folder }, { say });
  return {
    method:
      `Three separate regions of ${flags.nodes} nodes take turns, in ${flags.rounds} rounds of ${flags.seconds} s. In the system \`deadlines\`, every write expires in an hour. ` +
      'Each ratio is the median over the rounds, with its quartiles.',
    figures: results.flatMap(figuresOf),
    table: matrixTable(results, compared),
  };
}

function withDeadlines(system: SystemUnderTest): SystemUnderTest {
  return {
    ...system,
    id: 'deadlines',
    start: async (options) => {
      const cluster = await system.start(options);
      return { ...cluster, target: { ...cluster.target, expiresInMs: 3_600_000 } };
    },
  };
}

function figuresOf({ workload, series }: MatrixResult): Figure<string>[] {
  const { summary } = workloads[workload];
  const ratesOf = (id: string): number[] =>
    series.find(({ system }) => system === id)?.rounds.map(({ perSecond }) => perSecond) ?? [];
  const failed = sum(series.flatMap(({ rounds }) => rounds.map((round) => round.failed)));
  return [
    ...comparisons.map(({ ours, theirs, reach, label }) => {
      const spread = ratioByPairs(ratesOf(ours), ratesOf(theirs));
      const kind = { label: `Rate of a ${summary} ${label}`, reach, aim: reach, lowerIsBetter: false };
      return judged(`${workload}-${ours}-vs-${theirs}`, { ...kind, unit: 'ratio' }, { value: spread.median, spread });
    }),
    judged(`${workload}-failed`, atMost(0, 'count', `Failures of a ${summary}`), { value: failed }),
  ];
}
