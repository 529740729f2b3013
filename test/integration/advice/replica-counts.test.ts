/* The advice of docs/offline.md on the options `w` and `r`. */
import { nodeId } from '@skerry/base';
import { expect, test } from 'vitest';
import { connectTo, start } from './page.ts';

test.for([
  ['a read with r: 2 sees a pending write with w: 2, after the loss of the node that took it', 2, 2, 'open'],
  ['a read with r: 1 misses it', 2, 1, null],
  ['a write with w: 1 is lost with its node', 1, 2, null],
] as const)('%s', async ([, w, r, value]) => {
  const { cluster } = await start({ regions: { eu: 3, us: 1, ap: 1 } });
  const { network } = cluster.regions[0]!;
  const [writer, reader] = [await connectTo(cluster, 'eu-1'), await connectTo(cluster, 'eu-3')];
  const isolate = (node: string): void => {
    for (const other of cluster.nodes('eu').filter((name) => name !== node)) {
      network.cut(nodeId(node), nodeId(other));
      network.cut(nodeId(other), nodeId(node));
    }
  };
  // Without a leader, the write stays pending. It reaches only the nodes that it waits for.
  for (const node of ['eu-1', 'eu-3']) isolate(node);
  await cluster.advance(5_000);
  const write = writer.set('door/7', 'open', { consistent: false, w });
  await cluster.advance(500);
  if (w === 2) {
    network.healAll();
    isolate('eu-3');
  }
  await cluster.finish(write);
  cluster.stop('eu-1');
  if (r === 2) network.healAll();
  expect((await cluster.finish(reader.get('door/7', { consistent: false, r }))).value).toBe(value);
});
