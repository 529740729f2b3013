import { defaultTiming, type Answer, type KeyAnswer } from '@skerry/replica';
import { afterEach, expect, test, vi } from 'vitest';
import { HttpApiHarness } from '../testing/http-api-harness.ts';
import { until } from '../testing/until.ts';
import { ClientIdPool } from '../../../node/src/requests/client-id-pool.ts';
import { systemRuntime } from '../../../node/src/runtime/system-runtime.ts';

const applied: KeyAnswer = { kind: 'key', valid: true, timeout: false, value: null, version: '1', outcome: 'applied' };
const undecided: Answer = { ...applied, valid: false, timeout: true, outcome: 'undecided', ticket: 't' };
const large: Answer = { ...applied, valid: false, outcome: 'refused', value: new Uint8Array(100_000) };

afterEach(() => {
  vi.useRealTimers();
});

test('after a write with an undecided outcome, other HTTP writes use another deduplication session, and their results are still acknowledged', async () => {
  const harness = new HttpApiHarness(() => null);
  const put = (): Promise<unknown> => harness.call('PUT', '/v1/kv/k', { body: 'v' });
  const puts = [put(), put()];
  await until('both writes', () => harness.requests.length === 2);
  harness.answer(1, applied);
  harness.answer(0, undecided);
  await Promise.all(puts);
  harness.reply = () => applied;
  await put();
  await put();
  const [ticket, ...others] = harness.requests.map(({ id }) => id);
  expect(others.map((id) => id?.client)).not.toContain(ticket?.client);
  expect(others.map((id) => id?.answeredBelow)).toEqual([1, 2, 3]);
});

test('a deduplication session is used for only one caller, and never for both consistent and quorum-less writes', () => {
  const sessions = new ClientIdPool({
    runtime: systemRuntime,
    timing: defaultTiming,
    clusterNowMs: () => 1,
    acknowledge: () => {},
  });
  const clientIdOf = (caller: string, consistent: boolean): string => {
    const write = sessions.begin({ partition: 0, caller, consistent });
    write.release(applied);
    return write.id.client;
  };
  const first = clientIdOf('shop', true);
  expect([clientIdOf('admin', true), clientIdOf('shop', false)]).not.toContain(first);
  expect(clientIdOf('shop', true)).toBe(first);
});

test('a large write result is acknowledged by a separate request only if no later write acknowledges it', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const harness = new HttpApiHarness(() => large);
  const swap = (): Promise<unknown> =>
    harness.call('POST', '/v1/kv/k/swap', { body: { newValue: 'a', oldValue: 'b' } });
  await swap();
  await swap();
  vi.advanceTimersByTime(60_000);
  const { client } = harness.requests[0]?.id ?? {};
  expect(harness.requests.slice(2).map(({ operation }) => operation)).toEqual([
    { kind: 'resolve', ticket: expect.stringContaining(`:${client}:3:ack`) as string },
  ]);
});
