import { readFileSync } from 'node:fs';
import { pause } from '../../support/harness/until.ts';
import type { RaftState } from '../clusters/cluster.ts';
import { quorumlessRate, rareWrites, reads, serialWrites } from './call-steps.ts';
import { longestTurnMs, probeSummaryOf } from './counting.ts';
import type { Setup } from './records.ts';
import { waitSecondsMax, type Metrics, type ScenarioName } from './scenarios.ts';
import { orderTimeoutMs, poll, type Stage } from './stage.ts';

// The procedure of each scenario that runs on a stage. `scenarios.ts` has their parameters and descriptions.

export type StagedName = Exclude<ScenarioName, 'watchers' | 'empty'>;
type Step = (stage: Stage, setup: Setup & { readonly starting: number }) => Promise<Metrics>;

export const steps: Readonly<Record<StagedName, Step>> = {
  idle: withFleet(idle),
  'paused-leader': withFleet(pausedLeader),
  pause: withFleet(pausedNodes),
  'long-pause': withFleet(pausedNodes),
  starved: withFleet(starved),
  'killed-leader': withFleet(killedLeader),
  recovery: withFleet(recovery),
  expiry,
  reads,
  'rare-writes': rareWrites,
  'serial-writes': serialWrites,
  'one-node': quorumlessRate,
  capacity,
};

/** Lets the fleet join first, unless an earlier scenario has. */
function withFleet(step: Step): Step {
  return async (stage, setup) => {
    const { instances, starting } = setup;
    const joined = stage.instances || (await stage.join({ instances, starting, hasOneEndpoint: false }));
    if (joined < instances) throw new Error(`only ${joined} of ${instances} instances joined in ${waitSecondsMax} s`);
    return step(stage, setup);
  };
}

async function idle(stage: Stage, setup: Setup): Promise<Metrics> {
  await pause(1_000 * setup.warmUpSeconds);
  const before = await stage.raftStates();
  const startMs = Date.now();
  const cpu = await stage.phase(setup.scenario, () => pause(1_000 * setup.seconds).then(() => ({})));
  const after = await stage.raftStates();
  const seconds = (Date.now() - startMs) / 1_000;
  return {
    ...cpu,
    entriesPerSecond: growthOf('commitIndex', before, after) / seconds,
    syncsPerSecond: growthOf('syncs', before, after) / seconds,
    lost: (await stage.census()).lost,
  };
}

/** The largest growth on any node. */
function growthOf(counter: 'commitIndex' | 'syncs' | 'term', before: RaftState[], after: RaftState[]): number {
  return Math.max(...after.map((state, node) => state[counter] - (before[node] as RaftState)[counter]));
}

async function capacity(stage: Stage, setup: Parameters<Step>[1]): Promise<Metrics> {
  const startMs = Date.now();
  const joined = await stage.join({ instances: setup.instances, starting: setup.starting, hasOneEndpoint: true });
  const joinSeconds = (Date.now() - startMs) / 1_000;
  return { joined, joinSeconds, ...(await idle(stage, setup)) };
}

interface Disturbed {
  /** The period that the figures of the probe cover. It defaults to the whole disturbance with its recovery. */
  readonly probed?: { readonly fromMs: number; readonly toMs: number };
  readonly metrics?: Metrics;
}

/** Runs a disturbance beside the probe and the lock holder. */
async function disturb(stage: Stage, setup: Setup, disturbance: () => Promise<Disturbed>): Promise<Metrics> {
  await stage.startProbe(setup.scenario);
  await pause(1_000 * setup.warmUpSeconds);
  const before = await stage.census();
  return stage.phase(setup.scenario, async () => {
    const fromMs = Date.now();
    const { probed = { fromMs, toMs: Date.now() }, metrics = {} } = await disturbance();
    const { lost, dials } = await stage.census({ lostSinceMs: fromMs });
    const { writes, isLockLost } = await stage.stopProbe();
    const { probeBackSeconds, ...gaps } = probeSummaryOf(writes, probed);
    return {
      ...(stage.instances > 0 && { lost, dials: (dials - before.dials) / stage.instances }),
      ...('backSeconds' in metrics && { probeBackSeconds }),
      ...gaps,
      locksLost: Number(isLockLost),
      ...metrics,
    };
  });
}

async function whilePaused(processIds: readonly number[], wait: () => Promise<unknown>): Promise<void> {
  for (const id of processIds) process.kill(id, 'SIGSTOP');
  try {
    await wait();
  } finally {
    for (const id of processIds) process.kill(id, 'SIGCONT');
  }
}

/** Pauses all nodes, and waits for 90% of the fleet and then for `finish`. */
function pauseAll(stage: Stage, setup: Setup, finish: (resumedMs: number) => Promise<void>): Promise<Metrics> {
  return disturb(stage, setup, async () => {
    await whilePaused(stage.nodeIds, () => pause(1_000 * setup.seconds));
    const fromMs = Date.now();
    await stage.confirmed(fromMs, { share: 0.9 });
    const backSeconds = (Date.now() - fromMs) / 1_000;
    await finish(fromMs);
    return { probed: { fromMs, toMs: Date.now() }, metrics: { backSeconds } };
  });
}

function pausedNodes(stage: Stage, setup: Setup): Promise<Metrics> {
  return pauseAll(stage, setup, (resumedMs) => stage.recover(resumedMs));
}

function recovery(stage: Stage, setup: Setup): Promise<Metrics> {
  stage.isReusable = false;
  stage.limitCpu(25);
  return pauseAll(stage, setup, () => Promise.resolve());
}

function starved(stage: Stage, setup: Setup): Promise<Metrics> {
  return disturb(stage, setup, async () => {
    const fromMs = Date.now();
    stage.limitCpu(10);
    await pause(1_000 * setup.seconds);
    stage.limitCpu(null);
    const toMs = Date.now();
    await stage.recover(toMs);
    return { probed: { fromMs, toMs } };
  });
}

async function pausedLeader(stage: Stage, setup: Setup): Promise<Metrics> {
  const leader = await stage.leaderId();
  return disturb(stage, setup, async () => {
    const pausedMs = Date.now();
    // A response that was already on its way does not show that an instance can renew without the leader.
    await whilePaused([leader], () => stage.confirmed(pausedMs + 100, { seconds: setup.seconds }));
    await stage.recover(pausedMs);
    return {};
  });
}

async function killedLeader(stage: Stage, setup: Setup): Promise<Metrics> {
  const leader = await stage.leaderId();
  stage.isReusable = false;
  return disturb(stage, setup, async () => {
    process.kill(leader, 'SIGKILL');
    await stage.recover(Date.now());
    return {};
  });
}

/** The arguments for Node that the scenario `expiry` needs. */
export function turnProbeArgs(directory: string): string[] {
  const probe = new URL('turn-probe.js', import.meta.url);
  probe.searchParams.set('directory', directory);
  return ['--import', probe.href];
}

async function expiry(stage: Stage, setup: Setup): Promise<Metrics> {
  const { measured, nodeIds, options } = stage;
  const expiresAtMs = Date.now() + 1_000 * setup.warmUpSeconds;
  const load = { prefix: 'expiring/', leases: setup.instances, inFlight: 256, expiresAtMs };
  await measured.ask({ order: 'grant', target: measured.cluster.target, expiry: load }, orderTimeoutMs);
  const before = await stage.raftStates();
  const isExpired = (): Promise<boolean> => measured.ask({ order: 'expired', expiry: load }, orderTimeoutMs);
  const leadMs = 1_000;
  // The first query also compiles the node's code for it, which must not count as a turn of the expiry.
  if ((await isExpired()) || Date.now() > expiresAtMs - leadMs)
    throw new Error(`the leases were not granted within ${setup.warmUpSeconds} s. Raise --warm-up`);
  await pause(expiresAtMs - leadMs - Date.now());
  const metrics = await disturb(stage, { ...setup, warmUpSeconds: 0 }, async () => {
    await pause(expiresAtMs - Date.now());
    await poll(isExpired);
    const expirySeconds = (Date.now() - expiresAtMs) / 1_000;
    // The followers and the stores finish after the leader has responded.
    await pause(1_000);
    const turnMsOf = (id: number): number =>
      longestTurnMs(readFileSync(`${options.folder}/${id}.turns`, 'utf8'), expiresAtMs);
    const turns = measured.system.runsOnNode === true && { turnMs: Math.max(...nodeIds.map(turnMsOf)) };
    return { metrics: { expirySeconds, ...turns } };
  });
  return { ...metrics, terms: growthOf('term', before, await stage.raftStates()) };
}
