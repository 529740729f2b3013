import { randomInt } from 'node:crypto';
import { inspect } from 'node:util';
import { documentChange } from '@skerry/client';
import { checkClusterOptions, checkCount, latencyMsDefault } from '../cluster/options.ts';
import { streamOf } from '../faults/schedule.ts';
import { requireRealTimers } from '../time/real-time.ts';
import { SimulationError, type FaultKind, type Scenario, type SimulationOptions } from './api.ts';
import { SimulationRun } from './simulation-run.ts';

const faultKinds: readonly FaultKind[] = ['delay', 'cut', 'restart', 'skew'];
const runsDefault = 100;
const runsMax = 1_000_000;
const timeLimitMsDefault = 3_600_000;

let engineLoaded: Promise<unknown> | null = null;

/**
 * Runs `scenario` many times, each time with a new cluster in virtual time and with other faults. It rejects with a
 * {@link SimulationError} at the first run that throws, or that exceeds its limit of virtual time.
 *
 * A seed replays a run exactly, unless the scenario uses real I/O, real timers, `Date.now()` or random numbers.
 */
export async function simulate(options: SimulationOptions, scenario: Scenario): Promise<void> {
  checkSimulation(options, scenario);
  requireRealTimers();
  // Loading Automerge is real I/O, which would otherwise shift the first run that uses a document. It may not be installed.
  await (engineLoaded ??= documentChange(new Uint8Array(), []).catch(() => {}));
  const { faults = faultKinds, latencyMs = latencyMsDefault, timeLimitMs = timeLimitMsDefault } = options;
  const { runs = options.seed === undefined ? runsDefault : 1 } = options;
  let { seed = randomInt(2 ** 32) } = options;
  for (let number = 1; number <= runs; number++, seed = streamOf(seed, 'next run').uint32()) {
    const run = new SimulationRun({ ...options, seed, faults, latencyMs, timeLimitMs });
    try {
      await run.run(scenario);
    } catch (cause) {
      throw failureOf(`Run ${number} of ${runs}`, { seed, faults: [...run.faults], cause });
    } finally {
      // Closing fails only if the run has failed already.
      await run.close().catch(() => {});
    }
  }
}

function failureOf(run: string, facts: Pick<SimulationError, 'seed' | 'faults' | 'cause'>): SimulationError {
  const { seed, faults, cause } = facts;
  const lines = [
    `${run} failed: ${cause instanceof Error ? cause.message.trimEnd() : inspect(cause)}`,
    faults.length === 0 ? 'No fault was injected.' : 'Its faults, by virtual time:',
    ...faults.map((fault) => `  ${fault}`),
    `To replay it, add the option seed: ${seed}`,
  ];
  return new SimulationError(lines.join('\n'), facts);
}

function checkSimulation(options: SimulationOptions, scenario: Scenario): void {
  checkClusterOptions(options, 'simulate', ['runs', 'seed', 'faults', 'timeLimitMs']);
  if (typeof scenario !== 'function')
    throw new TypeError('simulate takes the options, and then a function of the cluster');
  const { runs = 1, seed = 0, faults = [], timeLimitMs = 1 } = options;
  checkCount('runs', runs, runsMax);
  if (!Number.isSafeInteger(seed) || seed < 0)
    throw new RangeError(`seed must be an integer of at least 0, not ${inspect(seed)}`);
  if (!Array.isArray(faults) || !faults.every((kind: FaultKind) => faultKinds.includes(kind)))
    throw new TypeError(`faults must be an array of ${faultKinds.join(', ')}, not ${inspect(faults)}`);
  if (!Number.isFinite(timeLimitMs) || timeLimitMs <= 0)
    throw new RangeError(`timeLimitMs must be a finite number above 0, not ${inspect(timeLimitMs)}`);
}
