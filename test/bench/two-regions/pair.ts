import { randomUUID } from 'node:crypto';
import { inParallel } from '../../scenarios/lib/in-parallel.ts';
import { pause, until } from '../../support/harness/until.ts';
import { threadCpuMs } from '../lib/cpu-time.ts';
import { openLoop, type Call, type LoadResult } from '../lib/load.ts';

export const sessionValue = 'v'.repeat(256);
export const shortLifetimeMs = 1_000;
export const longLifetimeMs = 3_600_000;
export const inFlight = 256;
/** A pair has finished its background work once it uses less than this share of a core. */
const quietShare = 0.04;
const quietSampleMs = 250;

export interface PairOptions {
  readonly folder: string;
  /** The lifetime of every session. */
  readonly lifetimeMs: number;
}

/** Two regions of one server each, with a client in each. The first takes the writes, and the second receives them. */
export interface Pair {
  readonly processIds: readonly [writing: number, receiving: number];
  /** How long an expired session leaves work behind, before and again after its deletion. */
  readonly retentionMs: number;
  /** Stores a session, which the first region syncs before it responds. */
  readonly write: (key: string) => Promise<unknown>;
  /** Whether the second region has this session. */
  readonly hasArrived: (key: string) => Promise<boolean>;
  /** Whether both regions have deleted all sessions. */
  readonly isEmpty: () => Promise<boolean>;
  readonly stop: () => Promise<void>;
}

export function sessionKey(): string {
  return `session/${randomUUID()}`;
}

/** Throws if a call fails, because a system that drops work would look cheaper. */
export async function steadyLoad(call: Call, callsPerSecond: number, durationMs: number): Promise<LoadResult> {
  const result = await openLoop(call, { callsPerSecond, durationMs, drainMs: 30_000 });
  if (result.failed > 0) throw new Error(`${result.failed} calls failed: ${result.firstError}`);
  return result;
}

/** The CPU time that these processes use during `work`, in milliseconds. */
export async function cpuMsOf(processIds: readonly number[], work: () => Promise<unknown>): Promise<number> {
  const before = threadCpuMs(processIds);
  await work();
  return threadCpuMs(processIds) - before;
}

export async function untilQuiet({ processIds }: Pair): Promise<void> {
  const isQuiet = async (): Promise<boolean> =>
    (await cpuMsOf(processIds, () => pause(quietSampleMs))) < quietShare * quietSampleMs;
  await until('the servers to become idle', isQuiet, 120_000);
}

/**
 * Waits until the short sessions of a load that ended at `endMs` have been deleted, and all work that follows is done. It polls
 * rarely, because polls cost CPU time.
 */
export async function untilGone(pair: Pair, endMs: number = performance.now()): Promise<void> {
  await pause(Math.max(0, endMs + shortLifetimeMs + pair.retentionMs - performance.now()));
  await until('the sessions to be deleted', () => pause(200).then(pair.isEmpty), 120_000);
  await pause(pair.retentionMs);
  await untilQuiet(pair);
}

/** The CPU time of both regions for one short session, from its write until its last trace is gone, in microseconds. */
export async function sessionCpuUs(pair: Pair, perSecond: number, durationMs: number): Promise<number> {
  const cpuMs = await cpuMsOf(pair.processIds, async () => {
    await steadyLoad(() => pair.write(sessionKey()), perSecond, durationMs);
    await untilGone(pair);
  });
  return (1e6 * cpuMs) / (perSecond * durationMs);
}

/** Pauses the second region during `count` writes. Resolves to the seconds from its resumption until it has the last write. */
export async function catchUpSeconds(pair: Pair, count: number): Promise<number> {
  const [, receiving] = pair.processIds;
  const last = sessionKey();
  process.kill(receiving, 'SIGSTOP');
  try {
    await inParallel({ count: count - 1, open: inFlight }, async () => void (await pair.write(sessionKey())));
    await pair.write(last);
    await untilQuiet(pair);
  } finally {
    process.kill(receiving, 'SIGCONT');
  }
  const startMs = performance.now();
  await until('the second region to catch up', () => pair.hasArrived(last), 300_000);
  const seconds = (performance.now() - startMs) / 1_000;
  await untilQuiet(pair);
  return seconds;
}

/** Runs `use` with a pair of each system, and then stops them all. */
export async function withPairs<System, P extends Pair, T>(
  systems: readonly System[],
  start: (system: System) => Promise<P>,
  use: (pairs: readonly P[]) => Promise<T>,
): Promise<T> {
  const pairs: P[] = [];
  try {
    for (const system of systems) pairs.push(await start(system));
    return await use(pairs);
  } finally {
    await Promise.all(pairs.map((pair) => pair.stop()));
  }
}
