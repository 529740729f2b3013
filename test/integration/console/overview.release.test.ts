import { onTestFinished, test } from 'vitest';
import { ErrorNode } from '../errors/node.ts';
import { bootstrapToken, expectBoundedCost } from './overview-cost.ts';

test('the overview loads 2,000 prefixes within the same request budget as 40, and their rollouts are unknown until it has listed them', async () => {
  const node = await ErrorNode.start({ config: { bootstrapToken } });
  onTestFinished(() => node.stop());
  // The first eight listings end among the instance reports, which precede the records of rollouts.
  await expectBoundedCost(node, 2_000, { isComplete: false, states: ['unknown'] });
});
