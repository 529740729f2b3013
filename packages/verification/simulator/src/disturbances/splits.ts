import { randomInt, randomPick } from '@skerry/base';
import type { Drawing, Option } from '../framework/option.ts';
import type { Plan } from '../plan.ts';
import { askForSplits } from '../splits.ts';

/**
 * The maximum number of partitions per region after all splits. With more, one run can take as long as a hundred
 * others.
 */
const partitionsMax = 8;
/** The budget of time with faults, summed over all replicas. It shortens the runs of the largest clusters. */
const groupMsMax = 100_000;
const faultyMsMin = 3_000;

export const splits: Option = {
  name: 'splits',
  help: 'an operator splits the partitions in two, once or several times',
  kind: 'disturbance',
  chance: 0.12,
  fit: (plan, { random, isShaped }) => ({
    ...plan,
    partitionCount: Math.min(plan.partitionCount, isShaped ? 2 : randomPick(random, [1, 1, 1, 3, 3])),
    keyCount: Math.max(plan.keyCount, randomInt(random, 2, 6)),
  }),
  draw,
  create: ({ system }) => ({ play: () => askForSplits(system) }),
};

function draw(plan: Plan, { random, isShaped }: Drawing): Plan {
  const { partitionCount, others, calmMs = 0 } = plan;
  const larger = [4, 8].filter((factor) => factor * partitionCount <= (others.length > 0 ? 6 : partitionsMax));
  const count = partitionCount * randomPick(random, [2, 2, ...larger]);
  const nodes = [plan, ...others].reduce((sum, { nodeCount, spareCount }) => sum + nodeCount + spareCount, 0);
  const faultyMsMax = Math.max(faultyMsMin, Math.floor(groupMsMax / (count * nodes)));
  const safetyMs = isShaped ? plan.safetyMs : Math.min(plan.safetyMs, calmMs + faultyMsMax);
  return { ...plan, safetyMs, splits: { count, atMs: randomInt(random, 0, Math.floor(safetyMs * 0.7)) } };
}
