import { bound, figureKinds, judged, measuredText, type Figure } from './figures.ts';
import { ratioByPairs } from './lib/statistics.ts';
import type { MatrixResult } from './matrix.ts';
import { comparisons } from './quick/comparing.ts';

// The regression guard: a run fails if sets, quorum-less sets or local gets are below their targets relative to the baseline.

const guarded = comparisons.filter(({ peer }) => peer === 'baseline');

export function regressionsOf(figures: readonly Figure[]): string[] {
  return figures
    .filter(({ id, verdict }) => verdict === 'missed' && guarded.some((comparison) => comparison.id === id))
    .map((figure) => `${figure.label}: ${measuredText(figure)}; target ${bound(figure, figure.reach)}`);
}

/** The guarded figures among the loads of a run with `--against`. */
export function guardedFigures(results: readonly MatrixResult[]): Figure[] {
  return results.flatMap(({ workload, inFlight, series }) => {
    const id = guarded.find((load) => load.workload === workload && load.inFlight === inFlight)?.id;
    const [ours, theirs] = ['skerry', 'baseline'].map((name) =>
      series.find(({ system }) => system === name)?.rounds.map(({ perSecond }) => perSecond),
    );
    if (id === undefined || ours === undefined || theirs === undefined) return [];
    const spread = ratioByPairs(ours, theirs);
    return [judged(id, figureKinds[id], { value: spread.median, spread })];
  });
}
