import { regionId } from '@skerry/base';
import type { Answer, ClientRequest } from '@skerry/protocol';
import { defaultTiming } from '@skerry/replica';
import { expect, test } from 'vitest';
import { anyone } from '../../../node/src/callers/table.ts';
import { OpenRequests } from '../../../node/src/requests/requests.ts';
import { FrontEndCalls } from './calls.ts';

const get = { kind: 'get', key: 'k', consistent: false } as const;
const set = { kind: 'set', key: 'k', value: new Uint8Array(1), consistent: true } as const;
const watch = { kind: 'watch', key: 'k', prefix: false, cursor: null } as const;
const page: Answer = { kind: 'watch', events: [], cursor: '' };

function setUp() {
  const sent: { handle: number; request: ClientRequest }[] = [];
  const cancelled: number[] = [];
  const defects: unknown[] = [];
  const answers: Answer[] = [];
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
    countError: () => {},
    logError: (error) => defects.push(error),
  });
  const call = (operation: ClientRequest['operation'], onAnswer = (answer: Answer) => void answers.push(answer)) =>
    calls.callerFor(anyone).call(operation, null, { onAnswer });
  const respond = (index: number, answer: Answer) => requests.deliver([{ handle: sent[index]?.handle ?? -1, answer }]);
  return { calls, requests, call, respond, sent, cancelled, defects, answers };
}

test('a call that arrives while the node is starting is refused asynchronously, and never reaches the replica', async () => {
  const { call, sent, answers } = setUp();
  call(set);
  expect(answers).toEqual([]);
  await Promise.resolve();
  expect([sent, answers]).toMatchObject([[], [{ code: 'STOPPING', detail: 'the node is starting' }]]);
});

test('concurrent writes get different IDs, and a read gets none', () => {
  const { calls, call, sent } = setUp();
  calls.start();
  for (const operation of [set, set, get]) call(operation);
  const [first, second, read] = sent.map(({ request }) => request.id?.client);
  expect([typeof first, typeof second, read]).toEqual(['string', 'string', undefined]);
  expect(first).not.toBe(second);
});

test('a watch stays open across pages, and ends with the reason when the node is removed', () => {
  const { calls, requests, call, respond, answers } = setUp();
  calls.start();
  call(watch);
  respond(0, page);
  expect(calls.watchCount).toBe(1);
  calls.rejectClients({ code: 'NO_LEADER', detail: 'removed' });
  expect(answers).toMatchObject([{ kind: 'watch' }, { code: 'NO_LEADER', detail: 'removed' }]);
  expect([calls.watchCount, requests.count]).toEqual([0, 0]);
});

test('a stopping front end lets open calls finish, and fails those that exceed the grace period with STOPPING', async () => {
  const { calls, call, respond, answers } = setUp();
  calls.start();
  call(get);
  call(set);
  const stopped = calls.stop(20);
  respond(0, { kind: 'done' });
  await stopped;
  expect(answers).toMatchObject([{ kind: 'done' }, { code: 'STOPPING' }]);
});

test('a response handler that throws is logged and its request canceled, and the exception does not reach the event loop', () => {
  const { calls, call, respond, sent, cancelled, defects } = setUp();
  calls.start();
  const defect = new Error('defect');
  call(watch, () => {
    throw defect;
  });
  respond(0, page);
  expect([defects, cancelled]).toEqual([[defect], [sent[0]?.handle]]);
});
