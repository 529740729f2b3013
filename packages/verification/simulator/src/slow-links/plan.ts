import { randomChance, randomInt, randomPick, SeededRandom } from '@skerry/base';
import type { BreakEvent, LinePattern, Transfer } from '../plan-slow-links.ts';
import type { Plan } from '../plan.ts';

const salt = 227 * 2 ** 33;
const events: readonly BreakEvent[] = ['restartWriter', 'restartReader', 'evictReader'];

/** Two or three regions with the default timeouts of links. The first one is behind slow lines. */
export function withSlowLinks(plan: Plan): Plan {
  const random = new SeededRandom(plan.seed + salt);
  const count = randomPick(random, [2, 2, 2, 3]);
  const largeRegion = randomChance(random, 0.1) ? randomInt(random, 0, count - 1) : null;
  const nodeCountOf = (index: number): number => (index === largeRegion ? 3 : 1);
  const pattern = drawPattern(random);
  const transfer = drawTransfer(random);
  const { legacyRuleShare: _rule, finalizeShare: _share, ...rest } = plan;
  return {
    ...rest,
    users: null,
    accounts: 0,
    calmMs: 0,
    nodeCount: nodeCountOf(0),
    spareCount: 0,
    partitionCount: randomPick(random, [1, 1, 1, 2]),
    others: Array.from({ length: count - 1 }, (_, at) => ({
      nodeCount: nodeCountOf(at + 1),
      spareCount: 0,
      clientCount: 1,
    })),
    thinkMsMax: randomPick(random, [4_000, 20_000]),
    faults: new Set(),
    delayMs: { min: 0.1, max: 1 },
    syncMs: { min: 0.1, max: 3 },
    timing: { tickMs: 100, heartbeatTicks: 3, electionTicksMin: 9, electionTicksMax: 18, tombstoneKeepMs: 1_000 },
    limits: transfer.kind === 'catchUp' ? { regionLogBytesMax: 50_000 } : {},
    link: { ...plan.link, delayMs: { min: 1, max: 20 }, hasLog: false, faults: new Set() },
    slowLinks: {
      bytesPerMs: randomPick(random, [64, 125]),
      roundTripMs: randomPick(random, [100, 300, 700, 700]),
      lineCount: randomInt(random, 1, count - 1),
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
