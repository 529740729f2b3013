import type { Client } from '@skerry/client';
import { expect } from 'vitest';
import { skerry } from '../../support/harness/in-process.ts';

export const accounts: readonly string[] = Array.from({ length: 24 }, (_, i) => `bank/${i}`);

/** Saves three backups during concurrent transfers, and checks the total balance in each. Returns how many parts each has. */
export async function expectBalancedBackups(endpoint: string, db: Client): Promise<number[]> {
  await Promise.all(accounts.map((key) => db.set(key, '100')));

  let isBusy = true;
  let transfers = 0;
  // Each teller has three accounts of its own, so it knows their balances.
  const tellers = Array.from({ length: accounts.length / 3 }, async (_unused, teller) => {
    const own = accounts.slice(3 * teller, 3 * teller + 3).map((key) => ({ key, balance: 100 }));
    for (let round = 0; isBusy; round++) {
      const pair = own.filter((_account, i) => i !== round % 3);
      for (const [i, account] of pair.entries()) account.balance += (i === 0 ? 1 : -1) * (round + 1);
      await db.txn({ then: pair.map(({ key, balance }) => ({ set: key, value: String(balance) })) });
      transfers++;
    }
  });
  const sums: number[] = [];
  const partCounts: number[] = [];
  for (let round = 0; round < 3; round++) {
    const { out, ...rest } = await skerry(endpoint, ['backup', 'save', '-']);
    expect(rest).toEqual({ code: 0, err: '' });
    partCounts.push(out.match(/"skerry":"backup"/g)?.length ?? 0);
    const balances = [...out.matchAll(/"key":"bank\/\d+","value":"(-?\d+)"/g)].map(([, value]) => Number(value));
    sums.push(balances.reduce((sum, balance) => sum + balance, 0));
  }
  isBusy = false;
  await Promise.all(tellers);
  expect(transfers).toBeGreaterThan(sums.length);
  expect(sums).toEqual(sums.map(() => 100 * accounts.length));
  return partCounts;
}
