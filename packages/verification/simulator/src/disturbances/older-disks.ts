import { randomShuffle } from '@skerry/base';
import { atLeast } from '../framework/needs.ts';
import type { Option } from '../framework/option.ts';

/**
 * The region must be quiet both when a copy is taken and when it is used, so the plan keeps at most two of its other
 * faults, and its clients pause between calls.
 */
export const olderDisks: Option = {
  name: 'older-disks',
  help: 'nodes return with older copies of their disks, and are rebuilt',
  kind: 'disturbance',
  chance: 0.04,
  causes: ['olderDisk'],
  cannotTolerate: {
    regionLoss: 'a node with an older disk is detected and rebuilt only while the other disks of its region are intact',
  },
  fit: (plan, { random }) => ({
    ...atLeast(plan, { nodes: 3 }),
    faults: new Set([...randomShuffle(random, [...plan.faults]).slice(0, 2), 'olderDisk']),
    faultEveryMs: 500,
    clientCount: Math.min(2, plan.clientCount),
    thinkMsMax: Math.max(400, plan.thinkMsMax),
    delayMs: { min: 0.1, max: Math.min(3, plan.delayMs.max) },
  }),
};
