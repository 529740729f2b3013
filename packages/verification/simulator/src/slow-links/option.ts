import { randomChance, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import { asNewCluster } from '../framework/needs.ts';
import type { Drawing, Option } from '../framework/option.ts';
import type { BreakEvent, LinePattern, Transfer } from './plan.ts';
import type { Plan } from '../plan.ts';

const events: readonly BreakEvent[] = ['restartWriter', 'restartReader', 'evictReader'];

export const slowLinks: Option = {
  name: 'slow-links',
  help: 'large values and anti-entropy cross slow, pausing and intermittent lines; no region may seem down, and little may be sent twice',
  kind: 'workload',
  chance: 0.02,
  shape,
  draw,
  create: async (run) => new (await import('./run.ts')).SlowLinksRun(run),
};

/** Two or three regions with the default timeouts of links. The first one is behind slow lines. */
function shape(plan: Plan, { random, isAlone }: Drawing): Plan {
  const count = randomPick(random, [2, 2, 2, 3]);
  const largeRegion = randomChance(random, 0.1) ? randomInt(random, 0, count - 1) : null;
  const nodeCountOf = (index: number): number => (index === largeRegion ? 3 : 1);
  return {
    ...asNewCluster(plan),
    calmMs: 0,
    safetyMs: isAlone ? 0 : 6_000,
    nodeCount: nodeCountOf(0),
    spareCount: 0,
    partitionCount: randomPick(random, [1, 1, 1, 2]),
    others: Array.from({ length: count - 1 }, (_, at) => ({
      nodeCount: nodeCountOf(at + 1),
      spareCount: 0,
      clientCount: 1,
    })),
    faults: new Set(),
    delayMs: { min: 0.1, max: 1 },
    syncMs: { min: 0.1, max: 3 },
    timing: { tickMs: 100, heartbeatTicks: 3, electionTicksMin: 9, electionTicksMax: 18, tombstoneKeepMs: 1_000 },
    limits: {},
    link: { ...plan.link, delayMs: { min: 1, max: 20 }, hasLog: false, faults: new Set() },
  };
}

function draw(plan: Plan, { random }: Drawing): Plan {
  const pattern = drawPattern(random);
  const transfer = drawTransfer(random);
  return {
    ...plan,
    // The size of the log decides whether the data travels in it, or by anti-entropy.
    limits: { ...plan.limits, regionLogBytesMax: transfer.kind === 'catchUp' ? 50_000 : 2 ** 28 },
    slowLinks: {
      thinkMsMax: randomPick(random, [4_000, 20_000]),
      bytesPerMs: randomPick(random, [64, 125]),
      roundTripMs: randomPick(random, [100, 300, 700, 700]),
      lineCount: randomInt(random, 1, Math.min(plan.others.length, 2)),
      pattern,
      transfer,
      isFromFar: randomChance(random, 0.4),
      event: pattern.kind === 'intermittent' && randomChance(random, 0.4) ? randomPick(random, events) : null,
    },
  };
}

function drawPattern(random: SeededRandom): LinePattern {
  const kind = randomPick(random, ['steady', 'pausing', 'intermittent', 'intermittent'] as const);
  switch (kind) {
    case 'steady':
      return { kind };
    case 'pausing':
      return { kind, upMs: randomInt(random, 7_000, 17_000), forMs: randomInt(random, 1_000, 4_000) };
    case 'intermittent': {
      const forMs = randomPick(random, [1_000, 4_000, 4_000, 10_000, 25_000]);
      return { kind, upMs: randomInt(random, 10_000, 20_000), forMs, isSilent: randomChance(random, 0.3) };
    }
  }
}

/** The keys are long, because a few of them need as many pages as many short ones, and less CPU time. */
function drawTransfer(random: SeededRandom): Transfer {
  if (randomChance(random, 0.4))
    return { kind: 'largeValues', count: 3, valueBytes: randomInt(random, 300_000, 500_000) };
  return {
    kind: 'catchUp',
    count: randomInt(random, 300, 450),
    keyBytes: randomInt(random, 900, 1_000),
    valueBytes: randomPick(random, [10, 2_000]),
    deletedShare: randomPick(random, [0.3, 0.9, 1]),
  };
}
