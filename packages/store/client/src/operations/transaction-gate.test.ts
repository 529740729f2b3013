import type { StatePart, WatchEvent, WatchSpan } from '@skerry/protocol';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { TransactionGate } from './transaction-gate.ts';

const event = (key: string, version = '1'): WatchEvent => ({ key, value: null, version });
const mark = (name: string, partitions = [0, 1]) => ({ name, partitions });
const part = (partition: number, txns: StatePart['txns'] = [], inDoubt = false) => ({
  partition,
  txns,
  inDoubt,
  mayBeLost: false,
  hasRetiredSeen: false,
});

/** Gives the gate one log entry, and returns the keys that it releases. */
function entry(gate: TransactionGate, partition: number, keys: string, ...txns: WatchSpan['txns']): string {
  const events = keys.split('').map((key) => event(key));
  return gate
    .take(events, [{ partition, count: events.length, txns }], [])
    .map(({ key }) => key)
    .join('');
}

function syncedGate(partitions = [0, 1, 2]): TransactionGate {
  const gate = new TransactionGate(partitions.map((one) => part(one)));
  gate.beginRound();
  gate.take([], [], partitions);
  return gate;
}

test('a watch holds back the events of a transaction, and later changes of the same keys, until all its partitions have reported', () => {
  const gate = syncedGate();
  expect(entry(gate, 0, 'a', mark('t'))).toBe('');
  expect(entry(gate, 0, 'ab')).toBe('');
  expect(entry(gate, 0, 'c')).toBe('c');
  expect(entry(gate, 1, 'x', mark('t'))).toBe('aabx');
  expect(gate.isEmpty).toBe(true);
});

test('a watch releases a transaction when its last partition reports, even if that partition changed no key', () => {
  const gate = syncedGate();
  entry(gate, 0, 'a', mark('t'));
  expect(entry(gate, 1, '', mark('t'))).toBe('a');
});

test('a watch holds back a complete transaction that shares a key with an earlier incomplete transaction', () => {
  const gate = syncedGate();
  entry(gate, 2, 'z', mark('later', [0, 2]));
  entry(gate, 0, 'a', mark('earlier'));
  expect(entry(gate, 0, 'a', mark('later', [0, 2]))).toBe('');
  expect(entry(gate, 1, 'x', mark('earlier'))).toBe('zaax');
});

test('the initial snapshot of a watch on a single partition is complete without a sync request', () => {
  expect(new TransactionGate([part(0)])).toMatchObject({ isStateWhole: true, wantsSync: false });
});

test('the initial snapshot of a watch on several partitions needs a sync request, and another if half a transaction arrives meanwhile', () => {
  const gate = new TransactionGate([part(0), part(1)]);
  gate.take([], [], [0, 1]);
  expect(gate.isStateWhole).toBe(false);
  gate.beginRound();
  entry(gate, 1, 'x', mark('t'));
  gate.take([], [], [0, 1]);
  expect([gate.isStateWhole, gate.hasOverdue(), gate.hasOverdue()]).toEqual([false, false, true]);
  gate.beginRound();
  expect(gate.take([], [], [0, 1])).toEqual([event('x')]);
  expect([gate.isStateWhole, gate.wantsSync, gate.hasOverdue()]).toEqual([true, false, false]);
});

test('without a quorum, a watch detects half a transaction in its initial snapshot from the recent transactions of each partition', () => {
  const seems = (...parts: StatePart[]): boolean => new TransactionGate(parts).seemsStateWhole;
  expect(seems(part(0, [mark('old'), mark('t')]), part(1, [mark('t')]))).toBe(true);
  expect(seems(part(0), part(1, [], true))).toBe(false);
  const gate = new TransactionGate([part(0, [mark('t')]), part(1)]);
  expect(gate.seemsStateWhole).toBe(false);
  expect(entry(gate, 1, 'x', mark('t'))).toBe('x');
  expect(gate.seemsStateWhole).toBe(true);
});

test('a watch exposes only complete transactions, for any initial snapshot and any interleaving of the partition logs', () => {
  const partitions = [0, 1, 2];
  const keysOfTxn = fc.uniqueArray(fc.nat(5), { minLength: 1, maxLength: 4 });
  const picks = fc.array(fc.nat(1_000), { minLength: 80, maxLength: 80 });
  const property = fc.property(fc.array(keysOfTxn, { maxLength: 12 }), picks, (txns, choices) => {
    const pick = (count: number): number => (choices.pop() ?? 0) % count;
    const logs = partitions.map((partition) =>
      txns.flatMap((keys, at) => {
        const events = keys.filter((key) => key % 3 === partition).map((key) => event(`${key}`, `${at}`));
        const involved = [...new Set(keys.map((key) => key % 3))];
        const span = { partition, count: events.length, txns: involved.length > 1 ? [mark(`${at}`, involved)] : [] };
        return events.length === 0 ? [] : [{ events, span }];
      }),
    );
    // The state is an arbitrary cut, and names none of its transactions.
    const applied = logs.flatMap((log) => log.splice(0, pick(log.length + 1))).flatMap(({ events }) => events);
    const gate = new TransactionGate(partitions.map((one) => part(one)));
    const isWhole = (): boolean =>
      txns.every((keys, at) => [0, keys.length].includes(applied.filter(({ version }) => version === `${at}`).length));
    gate.beginRound();
    for (const open = [...partitions]; open.length > 0;) {
      const partition = open[pick(open.length)] as number;
      const next = logs[partition]?.shift();
      if (next === undefined) open.splice(open.indexOf(partition), 1);
      applied.push(...(next ? gate.take(next.events, [next.span], []) : gate.take([], [], [partition])));
      if (gate.isStateWhole) expect(isWhole()).toBe(true);
    }
    gate.beginRound();
    applied.push(...gate.take([], [], partitions));
    expect([gate.isStateWhole, gate.isEmpty, applied.length]).toEqual([true, true, txns.flat().length]);
    for (let key = 0; key <= 5; key++) {
      const order = applied.filter((one) => one.key === `${key}`).map(({ version }) => Number(version));
      expect(order).toEqual(order.toSorted((a, b) => a - b));
    }
  });
  fc.assert(property, { seed: 24, numRuns: 300 });
});
