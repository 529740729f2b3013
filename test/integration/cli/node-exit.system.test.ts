import { expect, test } from 'vitest';
import { withRegion } from '../../support/harness/region.ts';

test('a node exits once it has stopped, although a library has left a timer running', async () => {
  const env = () => ({ NODE_OPTIONS: '--import=data:text/javascript,setInterval(Date,1000)' });
  await withRegion({ nodes: 1, env }, async (region) => {
    expect(await region.nodes[0]!.stop()).toBe(0);
  });
});
