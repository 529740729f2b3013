import { MeasuredSystem, type Measurement } from '../lib/measured-system.ts';
import { interleaved } from '../lib/rounds.ts';
import { warmUp } from '../lib/warm-up.ts';
import { compared, comparisons, diskFindings, isCompared, sidesOf, type Comparison, type Shown } from './comparing.ts';
import { closedRun, defaultLoad, firstLineOf, type Collected, type QuickOptions } from './part.ts';

/** All systems stay up and take turns, so that the two sides of each ratio are measured seconds apart. */
export async function measurePeers(options: QuickOptions, { findings, series }: Collected): Promise<void> {
  const { systems, folder, say } = options;
  const running = new Map<string, MeasuredSystem>();
  /** The reason why a system is missing from the results, by its ID. */
  const failures = new Map<string, string>();
  const fail = (id: string, error: unknown): void => {
    say(`FAILED: ${id}: ${(error as Error).message}`);
    failures.set(id, `${id} failed: ${firstLineOf(error)}`);
  };
  try {
    for (const system of systems) {
      if (!isCompared(system.id)) continue;
      say(`Starting ${system.label} ${system.version}…`);
      try {
        running.set(system.id, await MeasuredSystem.startFilled(system, { ...defaultLoad, nodes: 3, folder }));
      } catch (error) {
        fail(system.id, error);
      }
    }
    for (const [index, name] of [...new Set(comparisons.map(nameOf))].entries()) {
      const ofLoad = comparisons.filter((comparison) => nameOf(comparison) === name);
      const { workload, inFlight } = ofLoad[0] as Comparison;
      const ids = ofLoad.flatMap(sidesOf);
      const run = closedRun(options, { workload, inFlight });
      say(`${workload}, ${inFlight} in flight`);
      const sides = [...running.values()].filter(({ system }) => ids.includes(system.id));
      // Later loads share most of their code with the first, which is compiled by then.
      const colds = await warmUp(sides, run, { ms: options.primeMs / (index === 0 ? 1 : 3), onFailure: fail });
      const participants = sides.filter(({ system }) => colds.has(system.id));
      const found = await interleaved(participants, run, { ...options, onFailure: fail });
      series[name] = found;
      const shown = found.map((one): Shown => ({ ...one, cold: colds.get(one.system) as Measurement }));
      for (const comparison of ofLoad) findings[comparison.id] = compared(comparison, shown, failures);
      if (inFlight === 1) Object.assign(findings, diskFindings(found));
    }
  } finally {
    await Promise.all([...running.values()].map((measured) => measured.stop()));
  }
}

function nameOf({ workload, inFlight }: Comparison): string {
  return `${workload}-${inFlight}`;
}
