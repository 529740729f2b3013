import { expect, test } from 'vitest';
import { consistentCut, type PartitionHistory } from './backup-cut.ts';

function history(partition: number, steps: Record<string, [number | null, number | null]>): PartitionHistory {
  const transactions = Object.entries(steps).map(([name, [voted, committed]]) => ({ name, voted, committed }));
  return { partition, applied: 10, transactions };
}

test('a backup completes a transaction in the partitions that had only prepared it, if the snapshot of another partition has committed it', () => {
  expect(consistentCut([history(0, { t: [null, 9] }), history(1, { t: [8, 12] })])).toEqual([
    { partition: 0, upTo: 10, completed: [] },
    { partition: 1, upTo: 10, completed: ['t'] },
  ]);
});

test('a backup omits a transaction that is not committed in the snapshot of any partition', () => {
  const cut = consistentCut([history(0, { t: [9, 11] }), history(1, { t: [10, null] })]);
  expect(cut.map(({ upTo, completed }) => [upTo, completed])).toEqual([
    [10, []],
    [10, []],
  ]);
});

test('a backup advances a lagging partition until it has prepared a committed transaction, and also completes the transactions that it commits on the way', () => {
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
