import { notRequested } from '../figures.ts';
import type { Circumstances } from '../lib/machine.ts';
import { releaseOf } from '../lib/results.ts';
import { earlierRampOf, type FiguresData } from '../reports.ts';

/** Adds the saved figures of the parts that this run did not measure. Each keeps the release and the run that it came from. */
export function withEarlierFigures(fresh: FiguresData, saved: Circumstances & FiguresData): FiguresData {
  const { figures: savedFigures, method: _method, series: _series, ramps, systems, ...run } = saved;
  const figures = fresh.figures.map((figure) => {
    const earlier = savedFigures.find(({ id, value }) => id === figure.id && value !== null);
    return figure.note === notRequested && earlier !== undefined
      ? { release: releaseOf(systems), run, ...earlier }
      : figure;
  });
  return { ...fresh, figures, ramps: earlierRampOf({ figures }) === undefined ? fresh.ramps : ramps };
}
