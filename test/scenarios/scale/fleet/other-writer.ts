import type { RegionNode } from '../../../support/harness/node.ts';
import { PacedWriter, sharedNowMs } from '../../lib/paced-writers.ts';
import { percentiles, report, type Figure, type Report } from '../../lib/scenario.ts';

/** Runs one phase of a scenario, and returns its duration as a figure. */
export type Phase = (name: string, run: () => Promise<unknown>) => Promise<Figure>;

/** Runs `use` while another process writes unwatched keys through `nodes`. Adds the latency of its writes in each phase to the report. */
export async function besideWriter(
  nodes: readonly RegionNode[],
  use: (phase: Phase) => Promise<Report>,
): Promise<Report> {
  const writer = await PacedWriter.start(nodes, { prefix: 'other/', keyCount: 10, perSecond: 50, openMax: 1_000 });
  const phases: { readonly name: string; readonly fromMs: number; readonly toMs: number }[] = [];
  const phase: Phase = async (name, run) => {
    const fromMs = sharedNowMs();
    await run();
    const toMs = sharedNowMs();
    phases.push({ name, fromMs, toMs });
    return { name, value: toMs - fromMs, unit: 'ms' };
  };
  let result: Report;
  try {
    result = await use(phase);
  } finally {
    await writer.stop();
  }
  const { figures, violations } = result;
  const latencies = phases.flatMap(({ name, fromMs, toMs }) => {
    const during = writer.done.filter(([, dueMs, , ackMs]) => ackMs >= fromMs && dueMs <= toMs);
    const samples = during.map(([, dueMs, , ackMs]) => ackMs - dueMs);
    return percentiles(`${name}: another client's writes`, samples, { p99: 1_000 });
  });
  return report([...figures, ...latencies], [...violations, ...writer.failures]);
}
