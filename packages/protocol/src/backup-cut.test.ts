import { expect, test } from 'vitest';
import { consistentCut, type PartitionHistory } from './backup-cut.ts';

function history(partition: number, steps: Record<string, [number | null, number | null]>): PartitionHistory {
  const transactions = Object.entries(steps).map(([name, [voted, committed]]) => ({ name, voted, committed }));
  return { partition, applied: 10, transactions };
}

test("a transaction that one partition's view has committed is completed in the partitions that had only voted", () => {
  expect(consistentCut([history(0, { t: [null, 9] }), history(1, { t: [8, 12] })])).toEqual([
    { partition: 0, upTo: 10, completed: [] },
    { partition: 1, upTo: 10, completed: ['t'] },
  ]);
});

test("a transaction that no partition's view has committed is left out of the backup", () => {
  const cut = consistentCut([history(0, { t: [9, 11] }), history(1, { t: [10, null] })]);
  expect(cut.map(({ upTo, completed }) => [upTo, completed])).toEqual([
    [10, []],
    [10, []],
  ]);
});

test('a lagging partition advances to its vote, and transactions that it committed before that are completed too', () => {
  const histories = [
    history(0, { u: [13, 15], later: [16, 17] }),
    history(1, { u: [11, 12], t: [14, 16], later: [17, 18] }),
    history(2, { t: [9, 10] }),
  ];
  expect(consistentCut(histories)).toEqual([
    { partition: 0, upTo: 13, completed: ['u'] },
    { partition: 1, upTo: 14, completed: ['t'] },
    { partition: 2, upTo: 10, completed: [] },
  ]);
});
