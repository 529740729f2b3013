import { randomChance, randomInt, randomPick } from '@skerry/base';
import type { Drawing, Option } from '../framework/option.ts';
import type { Plan } from '../plan.ts';
import type { RunViolation } from '../violation.ts';
import { judgeHistories } from './judge-history.ts';
import { OldReads } from './old-reads.ts';
import { operateHistory } from './operator.ts';

export const history: Option = {
  name: 'history',
  help: 'the regions record history, which is trimmed and purged',
  kind: 'disturbance',
  chance: 0.1,
  shape,
  draw,
  create({ system, random }) {
    const violations: RunViolation[] = [];
    const oldReads = new OldReads(system);
    return {
      violations,
      play() {
        operateHistory(system, random);
        oldReads.start();
      },
      verify: () => void violations.push(...judgeHistories(system), ...oldReads.judge()),
    };
  },
};

/** Three small regions that write and delete a few keys while links are cut, nodes restart, and followers need snapshots. */
function shape(plan: Plan): Plan {
  const single = { nodeCount: 1, spareCount: 0, clientCount: 1 };
  return {
    ...plan,
    nodeCount: Math.min(plan.nodeCount, 3),
    spareCount: 0,
    clientCount: Math.min(plan.clientCount, 2),
    others: [single, single],
    partitionCount: Math.min(plan.partitionCount, 2),
    keyCount: Math.min(plan.keyCount, 2),
    safetyMs: Math.min(plan.safetyMs, 3_000),
    thinkMsMax: Math.min(plan.thinkMsMax, 150),
    types: plan.types.filter((type) => type !== 'document'),
    operations: [...new Set([...plan.operations, 'delete' as const])],
    faults: new Set([...plan.faults, 'crash']),
    limits: { ...plan.limits, logKeepEntries: Math.min(plan.limits.logKeepEntries ?? 30, 30) },
    link: {
      ...plan.link,
      faults: new Set([...plan.link.faults, 'linkCut']),
      faultEveryMs: Math.min(plan.link.faultEveryMs, 800),
    },
  };
}

/**
 * Adds history to a plan, with limits that often trim it. In some runs, an operator enables history under
 * load.
 */
function draw(plan: Plan, { random }: Drawing): Plan {
  return {
    ...plan,
    history: {
      enableAtMs: randomChance(random, 0.25) ? randomInt(random, 0, plan.safetyMs) : null,
      purgeEveryMs: randomChance(random, 0.3) ? 1_000 : null,
    },
    limits: {
      ...plan.limits,
      historyBytesMax: randomPick(random, [4_000, 12_000, 2 ** 28, 2 ** 28]),
      historyAgeMs: randomPick(random, [3_000, 3_600_000, 3_600_000, 3_600_000]),
    },
  };
}
