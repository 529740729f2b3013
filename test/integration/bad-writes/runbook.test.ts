import { expect, test } from 'vitest';
import { recoveryCommands } from './runbook.ts';

test('the recovery without a corrected build takes at most 15 commands for five nodes, if a loop counts once for each node', () => {
  const counts = recoveryCommands().map(
    (command) => /^for host in (.*); do/.exec(command)?.[1]?.split(' ').length ?? 1,
  );
  expect(counts.filter((count) => count > 1)).toEqual([5]);
  expect(counts.reduce((sum, count) => sum + count)).toBeLessThanOrEqual(15);
});
