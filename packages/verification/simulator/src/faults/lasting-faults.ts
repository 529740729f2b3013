import { randomChance, randomInt, randomPick, randomShuffle, SeededRandom, type NodeId } from '@skerry/base';
import type { Plan } from '../plan.ts';
import { Probes } from './probes.ts';
import type { Range } from '../range.ts';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';

const planSalt = 97 * 2 ** 33;
const faultSalt = 101 * 2 ** 33;
/**
 * A call's deadline is this time, for detecting the fault and electing leaders, plus `callDelaysMax` message delays.
 */
const callMsBase = 12_000;
const callDelaysMax = 60;
/** How long to wait for the nodes to notice a fault. The network reports a broken connection sooner than this. */
const noticeMs = 3_000;
const checkEveryMs = 50;

/**
 * A fault that leaves every partition with a connected majority, and leaves one node connected to all running nodes.
 */
interface LastingFault {
  readonly delayMs: Range;
  readonly down: readonly NodeId[];
  readonly cuts: readonly (readonly [NodeId, NodeId])[];
}

/**
 * Changes a plan to one region with production settings and the bank test. Each fault lasts until calls have completed
 * despite it.
 */
export function withLastingFaults({ legacyRuleShare: _, ...plan }: Plan): Plan {
  const random = new SeededRandom(plan.seed + planSalt);
  const nodeCount = randomPick(random, [3, 3, 3, 4, 5]);
  return {
    ...plan,
    ...(nodeCount > 3 && randomChance(random, 0.5) ? { replication: 3 } : {}),
    lastingFaults: 2,
    nodeCount,
    spareCount: 0,
    partitionCount: randomPick(random, [2, 2, 3]),
    accounts: randomInt(random, 2, 6),
    clientCount: randomInt(random, 1, 3),
    thinkMsMax: 400,
    others: [],
    types: [],
    moveChance: 0,
    users: null,
    faults: new Set(),
    timing: {},
    limits: { logKeepEntries: randomPick(random, [30, 10_000]) },
  };
}

/** I15: while each fault lasts, every running node completes calls, without any retry by the caller. */
export async function runLastingFaults(system: System, count: number): Promise<RunViolation[]> {
  const world = system.worlds[0] as World;
  const { queue, network, sometimes } = world;
  const random = new SeededRandom(world.plan.seed + faultSalt);
  const probes = new Probes(world, random.fork());
  const violations: RunViolation[] = [];
  for (let left = count; left > 0 && violations.length === 0; left--) {
    await system.run(queue.nowMs + randomPick(random, [0, 1_500, 1_500]));
    const fault = drawFault(world, random);
    begin(world, fault);
    // The first calls meet the fault before any node has noticed it, and the second ones afterwards.
    probes.send();
    await system.run(queue.nowMs + noticeMs);
    probes.send();
    const limitMs = callMsBase + callDelaysMax * fault.delayMs.max;
    const endMs = queue.nowMs + limitMs;
    while (probes.unfinished.length > 0 && queue.nowMs < endMs) await system.run(queue.nowMs + checkEveryMs);
    const { unfinished } = probes;
    if (unfinished.length > 0) {
      const message = `not completed after ${limitMs} ms of ${JSON.stringify(fault)}: ${unfinished.join(', ')}`;
      violations.push({ invariant: 'I15', message });
    } else {
      if (fault.delayMs.max >= 250) sometimes.saw('calls completed on slow links');
      if (fault.cuts.length > 0) sometimes.saw('calls completed with a broken link');
      if (fault.down.length > 0) sometimes.saw('calls completed with a node down');
    }
    network.delayMs = world.plan.delayMs;
    network.healAll();
    for (const name of fault.down) world.start(world.machine(name));
  }
  return violations;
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
