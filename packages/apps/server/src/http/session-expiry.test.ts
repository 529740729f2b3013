import { regionId } from '@skerry/base';
import { defaultTiming, type Answer, type ClientRequest } from '@skerry/replica';
import { describe, expect, test } from 'vitest';
import { anyone } from '../../../node/src/callers/table.ts';
import { FrontEndCalls } from '../front-ends/calls.ts';
import { OpenRequests } from '../../../node/src/requests/requests.ts';
import { ClientIdPool } from '../../../node/src/requests/client-id-pool.ts';
import { HttpApiHarness } from '../testing/http-api-harness.ts';
import { systemRuntime } from '../../../node/src/runtime/system-runtime.ts';

const set = { kind: 'set', key: 'k', value: new Uint8Array(1), consistent: true } as const;
const applied: Answer = { kind: 'key', valid: true, timeout: false, value: null, version: '1', outcome: 'applied' };
const expired = { kind: 'error', code: 'SESSION_EXPIRED', detail: 'the session was idle for too long' } as const;

const createdMs = ({ id }: Pick<ClientRequest, 'id'>): number => Number.parseInt(id?.client.slice(0, 12) ?? '', 16);

/** A region that refuses the sessions that were created before `horizonMs`. */
const regionWith =
  (horizonMs: number) =>
  (request: ClientRequest): Answer =>
    createdMs(request) < horizonMs ? expired : applied;

describe('a write of the etcd or Consul API', () => {
  function setUp() {
    const sent: { handle: number; request: ClientRequest }[] = [];
    const cancelled: number[] = [];
    const answers: Answer[] = [];
    const errors: string[] = [];
    const requests = new OpenRequests({
      request: (handle, request) => sent.push({ handle, request }),
      cancel: (handle) => cancelled.push(handle),
      watchReady: () => {},
    });
    const calls = new FrontEndCalls({
      region: regionId('north'),
      requests,
      timing: defaultTiming,
      clusterNowMs: () => 1,
      countRequest: () => {},
      countError: (code) => errors.push(code),
      logError: () => {},
    });
    calls.start();
    const call = calls.callerFor(anyone).call(set, 5_000, { onAnswer: (answer) => void answers.push(answer) });
    const respond = async (reply: (request: ClientRequest) => Answer): Promise<void> => {
      const { handle, request } = sent.at(-1)!;
      requests.deliver([{ handle, answer: reply(request) }]);
      await Promise.resolve();
    };
    return { call, respond, sent, cancelled, answers, errors };
  }

  test.each([2, 60_000, 40 * 86_400_000])(
    'is applied even if the region rejects deduplication sessions that were created before %i ms as expired',
    async (ms) => {
      const { respond, answers, errors } = setUp();
      while (answers.length === 0) await respond(regionWith(ms));
      expect([answers, errors]).toEqual([[applied], []]);
    },
  );

  test('is not repeated if an earlier attempt may have been applied', async () => {
    const { respond, sent, answers } = setUp();
    await respond(() => ({ ...expired, ticket: 't' }));
    expect([sent.length, answers.length]).toEqual([1, 1]);
  });

  test('can be canceled during its second attempt', async () => {
    const { call, respond, sent, cancelled } = setUp();
    await respond(() => expired);
    call.cancel();
    expect([sent.length, cancelled]).toEqual([2, [sent[1]?.handle]]);
  });
});

test('an HTTP write is applied even if the region also rejects its replacement session as expired', async () => {
  const harness = new HttpApiHarness(regionWith(1_700_000_060_000));
  expect(await harness.call('PUT', '/v1/kv/k', { body: 'v' })).toMatchObject({ status: 200 });
  expect(harness.codes).toEqual([]);
});

test.each(['sessionIdleMs', 'sessionIdleQuorumlessMs'])(
  'a pooled deduplication session is replaced before its age reaches half of %s',
  (setting) => {
    let nowMs = 0;
    const timing = { ...defaultTiming, [setting]: 2_000 };
    const pool = new ClientIdPool({ runtime: systemRuntime, timing, clusterNowMs: () => nowMs, acknowledge: () => {} });
    for (; nowMs < 10_000; nowMs += 100) {
      const write = pool.begin({ partition: 0, caller: '', consistent: setting === 'sessionIdleMs' });
      expect(nowMs - createdMs(write)).toBeLessThan(1_000);
      write.release(applied);
    }
  },
);
