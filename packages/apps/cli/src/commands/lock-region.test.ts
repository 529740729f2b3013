import { regionId } from '@skerry/base';
import type { LockRegionRule } from '@skerry/protocol';
import { expect, test } from 'vitest';
import { runCli } from '../program.ts';
import { MemoryDatabase } from '../testing/memory-database.ts';
import { testTerminal, type TestTerminal } from '../testing/test-terminal.ts';

const north = regionId('north');
const rule: LockRegionRule = { prefix: 'db/', region: north, acceptedIn: [north], pending: null };

async function skerry(lockRegions: LockRegionRule[], ...args: string[]): Promise<TestTerminal & { code: number }> {
  const terminal = testTerminal();
  const code = await runCli(args, terminal, new MemoryDatabase({ lockRegions }).connect);
  return Object.assign(terminal, { code });
}

test('lock-region set exits with code 3 and prints the reason if the rule does not take effect before the timeout', async () => {
  const pending = { ...rule, acceptedIn: [], pending: 'waiting for south to confirm the rule' };
  const run = await skerry([pending], 'lock-region', 'set', 'db/', 'north', '--timeout', '1', '-o', 'json');
  expect([run.code, JSON.parse(run.printed())]).toEqual([3, pending]);
  expect(run.errors()).toContain('not in effect yet: waiting for south');
});

test('lock-region set exits with code 2 if a concurrent change wins, and so does lock-region rm if the rule does not exist', async () => {
  expect((await skerry([rule], 'lock-region', 'set', 'db/', 'south')).code).toBe(2);
  expect((await skerry([rule], 'lock-region', 'rm', 'db')).code).toBe(2);
});

test('region add warns unless every key has a lock region', async () => {
  const add = ['region', 'add', 'south', '--peer', 'ws://south:7111'];
  expect((await skerry([rule], ...add)).errors()).toContain("skerry lock-region set '' ");
  expect((await skerry([{ ...rule, prefix: '' }], ...add)).errors()).not.toContain('lock region');
});
