import { beforeEach, describe, expect, test } from 'vitest';
import { requestOfJson } from '../codec/json.ts';
import type { EtcdError } from '../errors.ts';
import type { WatchRequest, WatchResponse } from '../generated/rpc.ts';
import { Member } from '../member.ts';
import { FakeNode, pageOf, rangeAnswer, stateOf, type FakeCall } from '../testing/fake-host.ts';
import { base64 } from '../testing/reflection.ts';
import { WatchStream } from './watch.ts';

let node: FakeNode;
let stream: WatchStream;
let sent: WatchResponse[];
let ending: EtcdError | null;

beforeEach(() => {
  node = new FakeNode();
  sent = [];
  ending = null;
  stream = new WatchStream({
    member: new Member(node.host),
    caller: node.host.callerOf('token'),
    hasToken: true,
    timeoutMs: 1_000,
    connection: { watchCount: 0 },
    isCongested: false,
    send: (response) => void sent.push(response),
    end: (error) => void (ending = error),
    readRequests: () => {},
  });
});

/** Returns the last operation that the node has received. */
function request(json: object): FakeCall {
  stream.onRequest(requestOfJson('WatchRequest', JSON.stringify(json)) as WatchRequest);
  return node.calls.at(-1) as FakeCall;
}

function create(options: object = {}): FakeCall {
  const changes = request({ create_request: { key: base64('k'), ...options } });
  changes.answer(pageOf(1));
  return changes;
}

const progressAt = (revision: number) => ({ ...pageOf(revision), progress: true }) as const;
const streamProgress = (): unknown[] =>
  sent.filter(({ watchId }) => watchId === -1n).map(({ header }) => header?.revision);

describe('a watch', () => {
  test('gets an ID that no other watch of its stream has', () => {
    for (const options of [{ watch_id: 1 }, {}, {}]) create(options);
    request({ create_request: { key: base64('k'), watch_id: 2 } }).answer(rangeAnswer());
    expect(sent).toMatchObject([
      { watchId: 1n },
      { watchId: 0n },
      { watchId: 2n },
      { watchId: -1n, canceled: true, cancelReason: expect.stringMatching(/duplicate/) },
    ]);
  });

  test('requests the next page of events after a page whose events were all filtered out', () => {
    const changes = create({ filters: ['NOPUT'] });
    changes.answer(pageOf(2, stateOf('k', 2)));
    expect([sent.length, changes.readyCount]).toEqual([1, 1]);
  });

  test('splits a large revision only if it asked for fragments', () => {
    const page = pageOf(2, ...['a', 'b', 'c', 'd'].map((key) => stateOf(key, 2, 500_000)));
    for (const changes of [create(), create({ fragment: true })]) changes.answer(page);
    expect(sent.slice(2).map(({ events, fragment }) => [events?.length, fragment])).toEqual([
      [4, false],
      [3, true],
      [1, false],
    ]);
  });

  test('below the retained history is created, and then canceled with the compact revision', () => {
    request({ create_request: { key: base64('k'), start_revision: 1 } }).answer({
      kind: 'compacted',
      compactRevision: 5,
      latestRevision: 9,
      term: 3,
    });
    expect(sent).toMatchObject([{ created: true }, { canceled: true, compactRevision: 5 }]);
  });

  test('that loses its permissions is canceled without the other watches, whereas a stopping node ends the whole stream', () => {
    const [first, second] = [create(), create()];
    first.answer({ kind: 'error', code: 'FORBIDDEN', detail: '' });
    const cancelReason = 'rpc error: code = PermissionDenied desc = etcdserver: permission denied';
    expect([sent.at(-1), ending]).toMatchObject([{ watchId: 0n, canceled: true, cancelReason }, null]);
    second.answer({ kind: 'error', code: 'STOPPING', detail: '' });
    expect(ending?.status).toBe('UNAVAILABLE');
  });
});

describe('the progress notification of a watch stream', () => {
  test('waits for every watch, and never has a lower revision than an event that was already sent', () => {
    const [idle, busy] = [create(), create()];
    request({ progress_request: {} });
    idle.answer(progressAt(5));
    busy.answer(pageOf(7, stateOf('k', 7)));
    busy.answer(progressAt(7));
    expect([streamProgress(), idle.progressCount]).toEqual([[], 2]);
    idle.answer(progressAt(8));
    expect(streamProgress()).toEqual([7]);
  });

  test('also waits for a watch that was created after the request', () => {
    const first = create();
    request({ progress_request: {} });
    const second = create({ start_revision: 2 });
    first.answer(progressAt(5));
    expect(streamProgress()).toEqual([]);
    second.answer(progressAt(5));
    expect(streamProgress()).toEqual([5]);
  });

  test('does not wait for a canceled watch', () => {
    const [first] = [create(), create()];
    request({ progress_request: {} });
    first.answer(progressAt(5));
    request({ cancel_request: { watch_id: 1 } }).answer(rangeAnswer());
    expect(streamProgress()).toEqual([5]);
  });

  test('is withheld, as is that of the watch itself, while the start revision of a watch is in the future', () => {
    const future = create({ start_revision: 100, progress_notify: true });
    future.answer(progressAt(5));
    request({ progress_request: {} });
    future.answer(progressAt(5));
    expect(sent).toHaveLength(1);
    future.answer(progressAt(100));
    expect(sent.at(-1)).toMatchObject({ watchId: 0n, header: { revision: 100 } });
  });
});
