import { replicaId } from '@skerry/base';
import { knowsAddedFields, knowsLaterTypes } from '@skerry/protocol';
import { expect, test } from 'vitest';
import { collectGarbage } from '../../../../test/support/garbage.ts';
import { nextRequestId } from './dispatch/open-calls.ts';
import { Lease } from './operations/lease.ts';
import { NodeSeen } from './session/token.ts';
import { FakeHost } from './testing/fake-host.ts';

test('a lease does not retain the abort signals of its past renewals', async () => {
  const host = new FakeHost();
  const signals: WeakRef<AbortSignal>[] = [];
  const keepAlive = (signal: AbortSignal): Promise<boolean> => {
    signals.push(new WeakRef(signal));
    // `Renewals` listens like this.
    signal.addEventListener('abort', () => {}, { once: true });
    return Promise.resolve(true);
  };
  const calls = { keepAlive, revoke: () => Promise.resolve(), onEnded: () => {} };
  const lease = new Lease({ id: 'l', key: 'k', ttlMs: 3_000 }, { host, calls, grantedMs: host.nowMs() });
  await host.advance(100_000);
  await new Promise(setImmediate);
  collectGarbage();
  expect([lease.held, signals.length >= 100]).toEqual([true, true]);
  expect(signals.filter((signal) => signal.deref() !== undefined).length).toBeLessThanOrEqual(1);
});

test('request IDs wrap around before the two highest values, which are reserved for announcing features', () => {
  const ids = [0xffff_fffb];
  while (ids.length < 6) ids.push(nextRequestId(ids.at(-1)!));
  expect(ids).toEqual([0xffff_fffb, 0xffff_fffc, 0xffff_fffd, 0, 1, 2]);
  expect([knowsAddedFields.requestId, knowsLaterTypes.requestId]).toEqual([0xffff_fffe, 0xffff_ffff]);
});

test('a connection remembers a bounded number of the quorum-less writes that its node has confirmed', () => {
  const node = new NodeSeen();
  const promoted = { replica: replicaId(1), sequence: 0 };
  node.take({ kind: 'seen', partitions: [{ partition: 0, positions: [], promoted }] });
  const write = (sequence: number) => ({ partition: 0, positions: [], dots: [{ replica: replicaId(2), sequence }] });
  for (let sequence = 1; sequence <= 5_000; sequence++) node.confirm(0, write(sequence));
  expect(node.partitions.get(0)?.confirmed.size).toBeLessThanOrEqual(512);
  // A session token holds its last 256 writes.
  expect(node.hasAll([write(5_000 - 255), write(5_000)])).toBe(true);
});
