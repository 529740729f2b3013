import { pause } from '../../support/harness/until.ts';
import type { ClosedRun } from '../generator.ts';
import type { Measurement } from '../lib/measured-system.ts';
import { ratioByPairs, spreadOf } from '../lib/statistics.ts';
import { warmUp } from '../lib/warm-up.ts';
import type { Setup } from './records.ts';
import { rareWritePauseMs, type Metrics } from './scenarios.ts';
import type { Stage } from './stage.ts';

// The scenarios that measure the calls of one client, without a fleet.

function closedRun({ instances: keys, seconds }: Setup, load: Pick<ClosedRun, 'workload' | 'inFlight'>): ClosedRun {
  const times = { warmUpMs: 200, measureMs: 1_000 * seconds };
  return { kind: 'closed', keys, valueBytes: 256, distribution: 'uniform', seed: 1, ...times, ...load };
}

async function measure({ measured }: Stage, run: ClosedRun): Promise<Measurement> {
  const measurement = (await measured.measureNow(run))?.[0];
  if (measurement?.failed !== 0) throw new Error(`calls of ${run.workload} failed: ${measurement?.firstError}`);
  return measurement;
}

async function fillAndWarmUp({ measured }: Stage, run: ClosedRun, seconds: number): Promise<void> {
  await measured.fill(run.keys, run.valueBytes);
  await warmUp([measured], run, { ms: 1_000 * seconds });
}

export async function reads(stage: Stage, setup: Setup): Promise<Metrics> {
  const run = closedRun(setup, { workload: 'get', inFlight: 256 });
  await fillAndWarmUp(stage, run, setup.warmUpSeconds);
  await stage.measured.fill(1, run.valueBytes);
  return stage.phase(setup.scenario, async () => ({ readsPerSecond: (await measure(stage, run)).perSecond }));
}

export async function rareWrites(stage: Stage, setup: Setup): Promise<Metrics> {
  await pause(1_000 * setup.warmUpSeconds);
  const run = { ...closedRun(setup, { workload: 'set', inFlight: 1 }), warmUpMs: 0, pauseMs: rareWritePauseMs };
  return stage.phase(setup.scenario, async () => {
    const { p50Ms, maxMs } = (await measure(stage, run)).latency;
    return { writeMs: p50Ms, writeMsMax: maxMs };
  });
}

const windowPairs = 3;

export async function serialWrites(stage: Stage, setup: Setup): Promise<Metrics> {
  const window = { ...setup, seconds: setup.seconds / (2 * windowPairs) };
  const [consistent, quorumless]: [number[], number[]] = [[], []];
  const sides = [
    { run: closedRun(window, { workload: 'set', inFlight: 1 }), mediansMs: consistent },
    { run: closedRun(window, { workload: 'weak-set', inFlight: 1 }), mediansMs: quorumless },
  ];
  for (const { run } of sides) await fillAndWarmUp(stage, run, setup.warmUpSeconds / 2);
  return stage.phase(setup.scenario, async () => {
    for (let pair = 0, seed = 1; pair < windowPairs; pair++) {
      for (const { run, mediansMs } of pair % 2 === 0 ? sides : sides.toReversed()) {
        mediansMs.push((await measure(stage, { ...run, seed: seed++ })).latency.p50Ms);
        // Promotions that are still pending must not slow down the consistent writes.
        await stage.measured.quiet();
      }
    }
    return {
      writeMs: spreadOf(consistent).median,
      quorumlessMs: spreadOf(quorumless).median,
      latencyRatio: ratioByPairs(quorumless, consistent).median,
    };
  });
}

export async function quorumlessRate(stage: Stage, setup: Setup): Promise<Metrics> {
  const run = closedRun(setup, { workload: 'weak-set', inFlight: 256 });
  await fillAndWarmUp(stage, run, setup.warmUpSeconds);
  return stage.phase(setup.scenario, async () => ({ writesPerSecond: (await measure(stage, run)).perSecond }));
}
