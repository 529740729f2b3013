import type { ClosedRun } from '../generator.ts';
import type { MeasuredSystem, Measurement } from './measured-system.ts';
import type { RoundOptions } from './rounds.ts';

const turnMs = 1_000;
/** Each turn has its own seed, far from those of the rounds and of further connections, so that it does not repeat their keys. */
const seedStep = 1_000;

/**
 * Applies the load to each system for `ms`, so that V8 has optimized the nodes and the client. A system without Node has no such
 * compiler and gets only the first second. Resolves to the first second of each system that has the call, by its ID.
 *
 * The systems take turns, so that none begins its rounds after a longer rest than another.
 */
export async function warmUp(
  systems: readonly MeasuredSystem[],
  load: ClosedRun | ((system: MeasuredSystem) => ClosedRun),
  { ms, onFailure }: { readonly ms: number } & Pick<RoundOptions, 'onFailure'>,
): Promise<Map<string, Measurement>> {
  const colds = new Map<string, Measurement>();
  const turnCounts = new Map<string, number>();
  const turn = async (measured: MeasuredSystem, measureMs: number): Promise<void> => {
    const { id } = measured.system;
    const run = typeof load === 'function' ? load(measured) : load;
    const count = (turnCounts.get(id) ?? 0) + 1;
    turnCounts.set(id, count);
    const seed = run.seed + count * seedStep;
    try {
      const measurement = (await measured.measureNow({ ...run, seed, warmUpMs: 0, measureMs }))?.[0];
      if (measurement !== undefined && !colds.has(id)) colds.set(id, measurement);
      if (systems.length > 1) await measured.quiet();
    } catch (error) {
      if (onFailure === undefined) throw error;
      colds.delete(id);
      onFailure(id, error);
    }
  };
  for (const measured of systems) await turn(measured, turnMs);
  const compiling = systems.filter(({ system }) => system.runsOnNode === true || system.goGenerator === undefined);
  const stepMs = compiling.length > 1 ? turnMs : ms;
  for (let leftMs = ms - turnMs; leftMs > 0; leftMs -= stepMs)
    for (const measured of compiling) if (colds.has(measured.system.id)) await turn(measured, Math.min(stepMs, leftMs));
  if (systems.length === 1) await systems[0]?.quiet();
  return colds;
}
