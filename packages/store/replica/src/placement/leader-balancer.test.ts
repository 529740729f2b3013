import { nodeId, partitionId, type NodeId } from '@skerry/base';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { nextLeaderTransfer, type LedGroup } from './leader-balancer.ts';
import { placePartitions } from './place.ts';

const node = (number: number): NodeId => nodeId(`n${number}`);

function groupsOf(leaders: readonly number[], voters: readonly number[]): LedGroup[] {
  return leaders.map((leader, partition) => ({
    partition: partitionId(partition),
    leader: node(leader),
    voters: voters.map(node),
  }));
}

describe('leadership', () => {
  it('moves to the replica whose node leads the fewest partitions', () => {
    expect(nextLeaderTransfer(node(1), groupsOf([1, 1, 1, 2], [1, 2, 3]))).toEqual({ partition: 0, to: node(3) });
  });

  it('does not move if that would not improve the balance', () => {
    expect(nextLeaderTransfer(node(1), groupsOf([1, 1, 2], [1, 2]))).toBeNull();
    expect(nextLeaderTransfer(node(2), groupsOf([1, 1, 1], [1, 2]))).toBeNull();
  });

  it('spreads to every node from any initial assignment, and then stops moving', () => {
    fc.assert(
      fc.property(fc.integer({ min: 3, max: 9 }), fc.infiniteStream(fc.nat()), (nodeCount, chance) => {
        const members = Array.from({ length: nodeCount }, (_, i) => ({ node: node(i), zone: `${i}`, weight: 1 }));
        const groups = placePartitions(members, 8 * nodeCount, 3).map((voters, partition) => ({
          partition: partitionId(partition),
          leader: voters[(chance.next().value as number) % voters.length] as NodeId,
          voters,
        }));
        let steps = 0;
        for (let isMoving = true; isMoving; steps++) {
          isMoving = false;
          for (const { node: one } of members) {
            const next = nextLeaderTransfer(one, groups);
            if (next === null) continue;
            isMoving = true;
            (groups[next.partition] as { leader: NodeId }).leader = next.to;
          }
          expect(steps).toBeLessThan(groups.length);
        }
        const counts = members.map(({ node: one }) => groups.filter(({ leader }) => leader === one).length);
        expect(Math.min(...counts)).toBeGreaterThan(0);
      }),
    );
  });
});
