import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ownerOf } from '../experiments/flame.ts';
import type { CpuProfile } from '../lib/flame.ts';

/** Times on the system's monotonic clock, which V8's profiler also uses. */
export interface Period {
  readonly startMs: number;
  readonly endMs: number;
}

/** The times are in microseconds. */
export type TimedProfile = CpuProfile & { readonly startTime: number; readonly endTime: number };

interface PhaseOptions {
  readonly nodeIds: readonly number[];
  /** The load generator whose profile is kept, if there are several. */
  readonly clientId?: number;
  readonly phases: Readonly<Record<string, Period>>;
  readonly prefix: string;
}

/** Splits the main thread's profile of each process in `directory` into files such as `PREFIX-node-1-join.cpuprofile`. */
export function savePhaseProfiles(directory: string, { nodeIds, clientId, phases, prefix }: PhaseOptions): void {
  for (const file of readdirSync(directory)) {
    const owner = ownerOf(file, nodeIds);
    const isOtherClient = owner === 'client' && clientId !== undefined && !file.includes(`.${clientId}.0.`);
    if (owner === null || isOtherClient) continue;
    const profile = JSON.parse(readFileSync(join(directory, file), 'utf8')) as TimedProfile;
    for (const [phase, period] of Object.entries(phases))
      writeFileSync(`${prefix}-${owner}-${phase}.cpuprofile`, JSON.stringify(sliceOf(profile, period)));
  }
}

/** The samples of one period. The nodes lose their hit counts, which cover the whole life of the process. */
export function sliceOf(profile: TimedProfile, { startMs, endMs }: Period): TimedProfile {
  const [startTime, endTime] = [Math.round(startMs * 1_000), Math.round(endMs * 1_000)];
  const samples: number[] = [];
  const timeDeltas: number[] = [];
  let [time, previous] = [profile.startTime, startTime];
  for (const [index, sample] of profile.samples.entries()) {
    time += profile.timeDeltas[index] as number;
    if (time < startTime || time >= endTime) continue;
    samples.push(sample);
    timeDeltas.push(time - previous);
    previous = time;
  }
  const nodes = profile.nodes.map(({ id, callFrame, children = [] }) => ({ id, callFrame, children }));
  return { nodes, startTime, endTime, samples, timeDeltas };
}
