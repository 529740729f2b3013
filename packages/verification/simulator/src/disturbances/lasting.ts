import {
  assertPresent,
  randomChance,
  randomInt,
  randomPick,
  randomShuffle,
  type SeededRandom,
  type NodeId,
} from '@skerry/base';
import type { Range } from '@skerry/testing/internal';
import { holdersIn } from '../placement.ts';
import type { Plan } from '../plan.ts';
import { Probes } from '../faults/probes.ts';
import { atLeast } from '../framework/needs.ts';
import type { Drawing, Option, Run } from '../framework/option.ts';
import { sleep, until } from '../framework/time.ts';
import { partitionCountIn } from '../splits.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';

/**
 * A call's deadline is this time, for detecting the fault and electing leaders, plus `callDelaysMax` message delays.
 */
const callMsBase = 12_000;
const callDelaysMax = 60;
/** How long to wait for the nodes to notice a fault. The network reports a broken connection sooner than this. */
const noticeMs = 3_000;
/** How long a membership change or another option's outage may delay a lasting fault. */
const readyMsMax = 30_000;

/**
 * A fault that leaves every partition with a connected majority, and leaves one node connected to all running nodes.
 */
interface LastingFault {
  readonly delayMs: Range;
  readonly down: readonly NodeId[];
  readonly cuts: readonly (readonly [NodeId, NodeId])[];
}

const majorityReason = 'calls must complete only while a majority of the nodes is running, on working disks (I15)';

export const lasting: Option = {
  name: 'lasting',
  help: 'links stay slow or broken and nodes stay down, but a majority remains; calls must complete during the fault',
  kind: 'disturbance',
  chance: 0.03,
  cannotTolerate: { crash: majorityReason, pause: majorityReason, slowDisk: majorityReason },
  shape,
  fit,
  // With fewer than three replicas, one broken link would leave a partition without a majority.
  draw: ({ laterReplication: _, ...plan }) => ({
    ...plan,
    ...(plan.replication !== undefined && { replication: 3 }),
    lastingFaults: 2,
  }),
  create(run) {
    const violations: RunViolation[] = [];
    return { violations, play: async () => void violations.push(...(await play(run))) };
  },
};

/** One region with production settings, and no other faults. */
function shape(plan: Plan, { random }: Drawing): Plan {
  const nodeCount = randomPick(random, [3, 3, 3, 4, 5]);
  return {
    ...plan,
    ...(nodeCount > 3 && randomChance(random, 0.5) ? { replication: 3 } : {}),
    nodeCount,
    spareCount: 0,
    partitionCount: randomPick(random, [2, 2, 3]),
    safetyMs: 2 * noticeMs,
    clientCount: randomInt(random, 1, 3),
    thinkMsMax: 400,
    others: [],
    types: [],
    moveChance: 0,
    faults: new Set(),
    timing: {},
    limits: { logKeepEntries: randomPick(random, [30, 10_000]) },
  };
}

/** Calls are not retried, so the limits must not reject them. Tiny batches and chunks would miss the deadline on slow links. */
function fit(plan: Plan): Plan {
  const {
    requestsOpenMax: _requests,
    uncommittedBytesMax: _bytes,
    batchCommandsMax: _batch,
    snapshotChunkBytes: _chunk,
    ...limits
  } = plan.limits;
  return { ...atLeast(plan, { nodes: 3 }), limits };
}

/** The lasting faults follow the first region's random faults, which could take away the majority. */
async function play({ system, faults, random }: Run): Promise<RunViolation[]> {
  const { plan } = system;
  const world = assertPresent(system.worlds[0], 'a region');
  if (plan.faults.size > 0) await sleep(system, plan.safetyMs);
  const resume = faults.suspend(world);
  // A node refuses writes until it has noticed that the disks have room again.
  if (plan.faults.has('diskFull')) await sleep(system, noticeMs);
  const isReady = (): boolean =>
    !faults.isChangingMembers(world) &&
    hasAllVoters(world) &&
    [...world.machines.values()].every(({ isUp, paused }) => isUp && !paused);
  let message: string | null = null;
  for (let left = plan.lastingFaults ?? 0; left > 0 && message === null; left--) {
    await sleep(system, randomPick(random, [0, 1_500, 1_500]));
    if (await until(system, isReady, readyMsMax)) message = await endure({ system, random }, world);
  }
  resume();
  return message === null ? [] : [{ invariant: 'I15', message }];
}

/**
 * A rebuilt node is admitted before it votes again, and each partition promotes it separately. Until then, a fault among
 * the others could take away the majority.
 */
function hasAllVoters(world: World): boolean {
  for (let partition = 0; partition < partitionCountIn(world); partition++) {
    const holders = holdersIn(world, partition);
    for (const name of holders) {
      const config = world.machine(name).core?.replicasForTests[partition]?.config;
      if (config?.voters.length !== holders.length || config.votersOutgoing.length > 0) return false;
    }
  }
  return true;
}

/** I15: while a fault lasts, every running member completes calls, without any retry. Returns the problem, or null. */
async function endure({ system, random }: Pick<Run, 'system' | 'random'>, world: World): Promise<string | null> {
  const { network, sometimes, machines } = world;
  const probes = new Probes(world, random.fork());
  const fault = drawFault(world, random);
  begin(world, fault);
  // Another option may stop one of the remaining nodes. Its calls are then lost, and the majority may be too.
  const running = [...machines.values()].filter(({ isUp }) => isUp).map((machine) => ({ machine, life: machine.life }));
  const hasLostNode = (): boolean =>
    running.some(({ machine, life }) => !machine.isUp || machine.paused || machine.life !== life);
  // The first calls meet the fault before any node has noticed it, and the second ones afterwards.
  probes.send();
  await sleep(system, noticeMs);
  probes.send();
  const limitMs = callMsBase + callDelaysMax * fault.delayMs.max;
  const isInTime = await until(system, () => probes.unfinished.length === 0 || hasLostNode(), limitMs);
  const { unfinished } = probes;
  if (unfinished.length === 0) {
    if (fault.delayMs.max >= 250) sometimes.saw('calls completed on slow links');
    if (fault.cuts.length > 0) sometimes.saw('calls completed with a broken link');
    if (fault.down.length > 0) sometimes.saw('calls completed with a node down');
  }
  network.delayMs = world.plan.delayMs;
  network.healAll();
  for (const machine of fault.down.map((name) => world.machine(name)))
    if (!machine.isUp && running.some((one) => one.machine.isUp)) world.start(machine);
  return isInTime ? null : `not completed after ${limitMs} ms of ${JSON.stringify(fault)}: ${unfinished.join(', ')}`;
}

function drawFault({ members, plan }: World, random: SeededRandom): LastingFault {
  const max = randomPick(random, [2, 2, 45, 120, 250, 500]);
  const delayMs = { min: randomPick(random, [0.1, max / 2, max]), max };
  // The first node keeps all its links.
  const others = randomShuffle(random, [...members]).slice(1);
  const isPlaced = plan.replication !== undefined;
  const downMax = isPlaced ? 0 : Math.floor((members.size - 1) / 2);
  const down = others.splice(0, randomChance(random, 0.3) ? randomInt(random, 0, downMax) : 0);
  // This many other nodes stay fully connected, and form with the first node the majority that I15 assumes. One
  // well-connected node is not enough, because Raft cannot elect it if its log is behind.
  const connected = Math.floor(members.size / 2);
  const links = others.flatMap((a, i) => others.slice(Math.max(i + 1, connected)).map((b) => [a, b] as const));
  const cuts = links.filter(() => randomChance(random, 0.6));
  // With partition placement, the first node may not host every partition. Allow only one cut, so that one of a
  // partition's three replicas keeps all its links.
  return { delayMs, down, cuts: isPlaced ? cuts.slice(0, 1) : cuts };
}

function begin(world: World, fault: LastingFault): void {
  world.trace.line(`fault lasting ${JSON.stringify(fault)}`);
  world.network.delayMs = fault.delayMs;
  for (const name of fault.down) world.crash(world.machine(name), true);
  for (const [a, b] of fault.cuts) {
    world.network.cut(a, b);
    world.network.cut(b, a);
  }
}
