import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { crossRegionChecks, delaysToLastRegion, withManyRegions } from '../../scenarios/lib/many-regions.ts';
import { sharedNowMs } from '../../scenarios/lib/paced-writers.ts';
import type { Cluster, LinkKind } from '../../support/harness/cluster.ts';
import { pause } from '../../support/harness/until.ts';
import type { SystemUnderTest } from '../clusters/cluster.ts';
import { savePhaseProfiles, type Period } from '../fleet/profiles.ts';
import type { Flags } from '../flags.ts';
import { threadCpuMs } from '../lib/cpu-time.ts';
import { sum } from '../lib/statistics.ts';
import { takeTurns, type Turn, type TurnOptions } from '../lib/turns.ts';

export interface RegionsLoad {
  readonly votersMax: number;
  readonly writes: number;
  readonly perSecond: number;
  readonly restSeconds: number;
  readonly idleSeconds: number;
}

/** What one cluster showed. The idle figures are means over its nodes. */
export interface RegionsResult {
  readonly formSeconds: number;
  readonly idleCpuPercent: number;
  readonly idleBytesPerSecond: number;
  readonly idleWakeUpsPerSecond: number;
  /** From a write to the last region. */
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** By check: null if it passed, otherwise the error. The baseline is not checked. */
  readonly checks: Readonly<Record<string, string | null>>;
}

/** All turns with one link and one number of regions. */
export interface RegionsSetup {
  readonly link: LinkKind;
  readonly count: number;
  readonly turns: readonly Turn<RegionsResult>[];
}

export interface RegionsData {
  readonly load: RegionsLoad;
  readonly rounds: number;
  readonly setups: readonly RegionsSetup[];
}

type Options = TurnOptions & Pick<Flags, 'regionCounts' | 'links' | 'writes' | 'seconds' | 'warmUpSeconds' | 'profile'>;

/** Measures the smallest cluster first. A baseline that fails at one size is left out of the larger ones. */
export async function measureManyRegions(systems: readonly SystemUnderTest[], options: Options): Promise<RegionsData> {
  const { writes, warmUpSeconds: restSeconds, seconds: idleSeconds, rounds, profile, say } = options;
  const load = { votersMax: 5, writes, perSecond: 5, restSeconds, idleSeconds };
  const setups: RegionsSetup[] = [];
  for (const link of options.links) {
    let following = systems;
    for (const count of options.regionCounts.toSorted((a, b) => a - b)) {
      const turns = await takeTurns(following, options, async (system, { round, folder }) => {
        const name = `${system.id}-${link}-${count}-round-${round}`;
        const profilePrefix = profile === null ? null : join(profile, name);
        const result = await measureTurn(system, { link, count, load, folder, profilePrefix });
        say(`round ${round}: ${system.id}, ${count} regions, ${link}: ${describe(result)}`);
        return result;
      });
      setups.push({ link, count, turns });
      following = following.filter(
        ({ id }) => id === 'skerry' || turns.some((turn) => turn.system === id && 'result' in turn),
      );
    }
  }
  return { load, rounds, setups };
}

interface TurnSetup extends Pick<RegionsSetup, 'link' | 'count'> {
  readonly load: RegionsLoad;
  readonly folder: string;
  /** The start of the paths of CPU profiles; null: none are taken. */
  readonly profilePrefix: string | null;
}

function measureTurn(system: SystemUnderTest, setup: TurnSetup): Promise<RegionsResult> {
  const { link, count, load, folder, profilePrefix } = setup;
  if (system.binOf === undefined) throw new Error(`${system.id} has no regions`);
  const nodeArgs = profilePrefix === null ? [] : ['--cpu-prof', `--cpu-prof-dir=${folder}`];
  const voterCount = /^0\.[1-4]\b/.test(system.version) ? count : Math.min(count, load.votersMax);
  const startMs = performance.now();
  const options = { link, count, voterCount, folder, nodeArgs, bin: system.binOf(nodeArgs) };
  return withManyRegions(options, async (cluster) => {
    const formSeconds = (performance.now() - startMs) / 1_000;
    const nodeIds = cluster.nodes.map(({ pid }) => pid ?? 0);
    await pause(1_000 * load.restSeconds);
    const { period: idle, ...idleFigures } = await measureIdle(nodeIds, load.idleSeconds);
    const delaysMs = (await delaysToLastRegion(cluster, load)).toSorted((a, b) => a - b);
    const quantileMs = (share: number): number => delaysMs[Math.ceil(share * delaysMs.length) - 1] ?? Number.NaN;
    const phases = { idle, writes: { startMs: idle.endMs, endMs: sharedNowMs() } };
    const checks = system.id === 'skerry' ? await runChecks(cluster) : {};
    if (profilePrefix !== null) {
      // A profile is written only on a graceful stop.
      await Promise.all(cluster.nodes.map((node) => node.stop()));
      savePhaseProfiles(folder, { nodeIds, phases, prefix: profilePrefix });
    }
    return { formSeconds, p50Ms: quantileMs(0.5), p99Ms: quantileMs(0.99), checks, ...idleFigures };
  });
}

async function measureIdle(
  nodeIds: readonly number[],
  seconds: number,
): Promise<Pick<RegionsResult, `idle${string}` & keyof RegionsResult> & { readonly period: Period }> {
  const total = (file: string, field: string): number => sum(nodeIds.map((pid) => processCounter(pid, file, field)));
  const sample = (): Record<'atMs' | 'cpuMs' | 'bytes' | 'wakeUps', number> => ({
    atMs: sharedNowMs(),
    cpuMs: threadCpuMs(nodeIds),
    bytes: total('io', 'wchar'),
    wakeUps: total('status', 'voluntary_ctxt_switches'),
  });
  const before = sample();
  await pause(1_000 * seconds);
  const after = sample();
  const nodeSeconds = (nodeIds.length * (after.atMs - before.atMs)) / 1_000;
  return {
    period: { startMs: before.atMs, endMs: after.atMs },
    idleCpuPercent: (after.cpuMs - before.cpuMs) / nodeSeconds / 10,
    idleBytesPerSecond: (after.bytes - before.bytes) / nodeSeconds,
    idleWakeUpsPerSecond: (after.wakeUps - before.wakeUps) / nodeSeconds,
  };
}

/** A counter of Linux's `/proc`, or NaN if there is none. */
function processCounter(pid: number, file: string, field: string): number {
  try {
    return Number(new RegExp(`^${field}:\\s*(\\d+)`, 'm').exec(readFileSync(`/proc/${pid}/${file}`, 'utf8'))?.[1]);
  } catch {
    return Number.NaN;
  }
}

async function runChecks(cluster: Cluster): Promise<RegionsResult['checks']> {
  const checks: Record<string, string | null> = {};
  for (const [name, check] of Object.entries(crossRegionChecks))
    checks[name] = await check(cluster).then(
      () => null,
      (error: Error) => error.message.replaceAll('\n', ' '),
    );
  return checks;
}

function describe(result: RegionsResult): string {
  return [
    `formed in ${result.formSeconds.toFixed(0)} s`,
    `idle ${result.idleCpuPercent.toFixed(2)} % and ${result.idleBytesPerSecond.toFixed(0)} B/s`,
    `p99 ${result.p99Ms.toFixed(0)} ms`,
    ...Object.entries(result.checks).map(([name, error]) => `${name} ${error === null ? 'works' : `FAILED: ${error}`}`),
  ].join(', ');
}
