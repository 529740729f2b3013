import { nodeId } from '@skerry/base';
import { expect, it } from 'vitest';
import { placePartitions } from './place.ts';

it('placing 4,096 partitions on 50 nodes takes less than 200 ms', () => {
  const members = Array.from({ length: 50 }, (_, i) => ({ node: nodeId(`n${i + 1}`), zone: `z${i}`, weight: 1 }));
  placePartitions(members, 4_096, 3);
  const startMs = performance.now();
  placePartitions(members, 4_096, 3);
  expect(performance.now() - startMs).toBeLessThan(200);
});
