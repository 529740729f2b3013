import { replicaId } from '@skerry/base';
import { expect, it } from 'vitest';
import { dotToText } from '../../dot.ts';
import { collect, open, take } from './accounts.ts';

it('a share does not become negative if a transfer that it has spent was never committed', () => {
  const giver = open({ replica: replicaId(1), sequence: 1 }, 'r1');
  const receiver = open({ replica: replicaId(2), sequence: 1 }, 'r2');
  const stale = { ...giver, given: new Map([[dotToText(receiver.name), 50n]]) };
  const spent = take(collect(receiver, [stale]), 40n);
  expect(collect(spent, [giver]).left).toBe(10n);
});
