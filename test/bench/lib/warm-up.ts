import type { ClosedRun } from '../generator.ts';
import type { MeasuredSystem, Measurement } from './measured-system.ts';

const coldMs = 1_000;

/**
 * Applies the load for `ms`, so that V8 has optimized the nodes and the client. A system without Node has no such
 * compiler and gets only the first second. Resolves to that first second, or to null if the system lacks the call.
 */
export async function warmUp(measured: MeasuredSystem, run: ClosedRun, ms: number): Promise<Measurement | null> {
  const cold = (await measured.measureNow({ ...run, warmUpMs: 0, measureMs: coldMs }))?.[0] ?? null;
  const { goGenerator, runsOnNode = false } = measured.system;
  if (cold !== null && ms > coldMs && (runsOnNode || goGenerator === undefined))
    await measured.measureNow({ ...run, warmUpMs: 0, measureMs: ms - coldMs });
  await measured.quiet();
  return cold;
}
