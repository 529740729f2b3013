import { expect, test } from 'vitest';
import { untilBacklogIsApplied } from './maintenance.ts';

test.each([
  ['a node without a backlog needs one read', [5, 5], 1],
  ['a node is not caught up while its backlog shrinks', [4_000, 1_300, 400, 130, 40], 4],
  ['a distant leader does not keep a node from catching up', [900, 300, 300, 300], 3],
])('%s', async (_, durationsMs, expectedReads) => {
  let [nowMs, reads] = [0, 0];
  const read = async () => void (nowMs += durationsMs[reads++] ?? 0);
  await untilBacklogIsApplied(read, () => nowMs);
  expect(reads).toBe(expectedReads);
});
