import { randomInt } from '@skerry/base';
import type { Run } from '../framework/option.ts';
import { sleep, until } from '../framework/time.ts';

/** From a random moment early in the faults, calls `begin` until it succeeds. It prolongs the faults by at most `safetyMs`. */
export async function atRandomMoment({ system, random }: Run, begin: () => boolean): Promise<void> {
  const { calmMs = 0, safetyMs } = system.plan;
  await sleep(system, calmMs + randomInt(random, 0, Math.floor(0.6 * Math.max(0, safetyMs - calmMs))));
  await until(system, begin, safetyMs);
}
