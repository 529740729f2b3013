import { replicaId } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { dotToText } from '../../dot.ts';
import { receiveTransfers, openAccount, take } from './accounts.ts';

describe("a region's share of a bounded counter, after it spent 40 of 50 units from a transfer that was never committed", () => {
  const giver = openAccount({ replica: replicaId(1), sequence: 1 }, 'r1');
  const receiver = openAccount({ replica: replicaId(2), sequence: 1 }, 'r2');
  const third = openAccount({ replica: replicaId(3), sequence: 1 }, 'r3');
  const giving = (account: typeof giver, amount: bigint) => ({
    ...account,
    given: new Map([[dotToText(receiver.name), amount]]),
  });
  const spent = take(receiveTransfers(receiver, [giving(giver, 50n)]), 40n);

  it('does not become negative', () => {
    expect(receiveTransfers(spent, [giver]).left).toBe(10n);
    expect(receiveTransfers(spent, [giver, giving(third, 5n)], 34n).left).toBe(15n);
  });

  it('is charged for the missing units at its next transfer or addition, as in version 0.3', () => {
    expect(receiveTransfers(spent, [giver, giving(third, 45n)]).left).toBe(5n);
    expect(receiveTransfers(spent, [giver], 40n).left).toBe(-40n);
  });
});
