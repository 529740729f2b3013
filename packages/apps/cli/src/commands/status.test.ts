import { expect, test } from 'vitest';
import { runCli } from '../program.ts';
import { MemoryDatabase } from '../testing/memory-database.ts';
import { testTerminal } from '../testing/test-terminal.ts';

test('the status of a node that has just been started says why it is empty', async () => {
  const terminal = testTerminal();
  const code = await runCli(['status'], terminal, new MemoryDatabase({ members: [] }).connect);
  expect(code).not.toBe(0);
  expect(terminal.errors()).toContain('it has just started or is waiting to join');
});
