import type { Answer, ClientRequest } from '@skerry/protocol';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { OpenRequests } from '../requests/requests.ts';
import type { RateLimit } from './rate-limit.ts';
import { AccessTable } from './table.ts';
import { TestIssuers } from '../testing/test-issuers.ts';

const get = { kind: 'get', key: 'get', consistent: false } as const;
const renewal = { kind: 'leaseKeepAlive', lease: 'l', key: 'renewal' } as const;
const watch = (key: string) => ({ kind: 'watch', key, prefix: false, cursor: '' }) as const;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function limitedTo(openLimit: RateLimit, requestsOpenMax = 100) {
  const table = new AccessTable({
    issuers: new TestIssuers().issuers,
    bootstrapToken: null,
    always: false,
    nowMs: () => Date.now(),
    openLimit,
  });
  /** The keys of the requests that reached the replica, and the errors of the others. */
  const served: string[] = [];
  const errors: string[] = [];
  const request = (handle: number, { operation }: ClientRequest): void => {
    served.push('key' in operation ? operation.key : '');
    if (operation.kind !== 'watch') requests.deliver([{ handle, answer: { kind: 'done' } }]);
  };
  const requests = new OpenRequests(
    { request, cancel: () => {}, watchReady: () => {} },
    { limits: { requestsOpenMax, txnOperationsMax: 512 } },
  );
  const onAnswer = (_: number, answer: Answer): void => void (answer.kind === 'error' && errors.push(answer.code));
  const send = (operation: ClientRequest['operation']): number =>
    requests.open({ onAnswer }, { operation, timeoutMs: null }, table.callerOf(null));
  return { table, requests, send, served, errors };
}

describe('above the rate limit', () => {
  test('watches are queued and start in order at the allowed rate, lease renewals pass, and other calls are refused', async () => {
    const { send, served, errors } = limitedTo({ requestsPerSecond: 1 });
    for (const operation of [get, watch('a'), watch('b'), renewal, get]) send(operation);
    await vi.advanceTimersByTimeAsync(1_999);
    expect([served, errors]).toEqual([['get', 'renewal', 'a'], ['RATE_LIMITED']]);
    await vi.advanceTimersByTimeAsync(1);
    expect(served.at(-1)).toBe('b');
  });

  test.each([{ requestsPerSecond: 1 }, { bytesPerSecond: 100 }])(
    'a flood of other calls and renewals cannot starve a watch under %o',
    async (limit) => {
      const { send, served } = limitedTo(limit);
      for (let step = 0; step < 200; step++) {
        send(get);
        send(renewal);
        if (step === 100) send(watch('a'));
        await vi.advanceTimersByTimeAsync(20);
      }
      expect(served).toContain('a');
    },
  );

  test('a canceled watch gives up its turn, and the others start when the limit is lifted', async () => {
    const { table, requests, send, served } = limitedTo({ requestsPerSecond: 1 });
    send(get);
    requests.cancel(send(watch('canceled')));
    for (const key of ['a', 'b', 'c']) send(watch(key));
    await vi.advanceTimersByTimeAsync(1_000);
    expect(served).toEqual(['get', 'a']);
    table.configure({ bootstrapToken: null });
    await vi.advanceTimersByTimeAsync(1_000);
    expect(served).toEqual(['get', 'a', 'b', 'c']);
  });

  test('at most requestsOpenMax requests wait', async () => {
    const { send, errors } = limitedTo({ requestsPerSecond: 1 }, 2);
    for (const operation of [get, watch('a'), watch('b'), watch('c')]) send(operation);
    await vi.advanceTimersByTimeAsync(0);
    expect(errors).toEqual(['OVERLOADED']);
  });
});
