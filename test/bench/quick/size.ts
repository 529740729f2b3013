import { measureIdle } from '../experiments/idle.ts';
import { ownMemoryMiB } from '../experiments/memory.ts';
import { MeasuredSystem } from '../lib/measured-system.ts';
import { interleaved, type Series } from '../lib/rounds.ts';
import { ratioByPairs } from '../lib/statistics.ts';
import { warmUp } from '../lib/warm-up.ts';
import { closedRun, defaultLoad, type Collected, type QuickOptions } from './part.ts';

const manyKeys = 1_000_000;

/** Alternates between a large and a small cluster. A third cluster meanwhile rests for the minute that the idle figure needs. */
export async function measureSize(options: QuickOptions, { findings, series }: Collected): Promise<void> {
  const { skerry, folder, primeMs, say } = options;
  const running: MeasuredSystem[] = [];
  const start = async (id: string, keys: number): Promise<MeasuredSystem> => {
    say(`Starting ${id} with ${keys} keys…`);
    const measured = await MeasuredSystem.startFilled({ ...skerry, id }, { ...defaultLoad, keys, nodes: 3, folder });
    running.push(measured);
    return measured;
  };
  try {
    const resting = await start('skerry-idle', defaultLoad.keys);
    await warmUp([resting], closedRun(options, {}), { ms: primeMs / 3 });
    const lastCallMs = performance.now();
    const large = await start(`skerry-${manyKeys}`, manyKeys);
    const small = await start(`skerry-${defaultLoad.keys}`, defaultLoad.keys);
    const runOf = (measured: MeasuredSystem) => closedRun(options, measured === large ? { keys: manyKeys } : {});
    await warmUp([large, small], runOf, { ms: primeMs });
    const [many, few] = (await interleaved([large, small], runOf, options)) as [Series, Series];
    series['set-with-size'] = [many, few];
    const rates = ({ rounds }: Series): number[] => rounds.map(({ perSecond }) => perSecond);
    const spread = ratioByPairs(rates(many), rates(few));
    findings['set-with-size'] = { value: spread.median, spread };

    await large.quiet();
    const memory = large.cluster.processIds().map(ownMemoryMiB);
    findings.heap = { value: Math.max(...memory), note: `the largest of ${listOf(memory, 0)} after the load` };

    await Promise.all([large.stop(), small.stop()]);
    const idle = await measureIdle(resting, { lastCallMs, measureMs: options.stepMs });
    const note = `the busiest of ${listOf(idle, 1)}, at least a minute after the last call`;
    findings.idle = { value: Math.max(...idle), note };
  } finally {
    await Promise.all(running.map((measured) => measured.stop()));
  }
}

function listOf(values: readonly number[], decimals: number): string {
  return values.map((value) => value.toFixed(decimals)).join(', ');
}
