import { regionId } from '@skerry/base';
import { noKey, rangeOperation, type Answer, type Operation } from '@skerry/protocol';
import { defaultTiming } from '@skerry/replica';
import { describe, expect, it } from 'vitest';
import { anyone, type Caller } from '../../../node/src/callers/table.ts';
import { FrontEndCalls } from '../../../server/src/front-ends/calls.ts';
import { Client, keyIn, Node, set } from '../../../node/src/testing/admission-harness.ts';

const get: Operation = { kind: 'get', key: keyIn(0), consistent: true };
const range = (consistent: boolean, staleReadPrefixes: string[] = []): Operation =>
  rangeOperation({ key: 'a', end: 'b' }, { consistent, staleReadPrefixes });
const other: Caller = Object.create(anyone, { name: { value: 'other' } }) as Caller;

/** The clients of a node's etcd and Consul ports. */
class FrontEnd {
  /** How many calls ended with each error code, or as `served`. */
  readonly outcomes: Record<string, number> = {};
  readonly #calls: FrontEndCalls;

  constructor({ requests }: Node) {
    const ignore = (): void => {};
    const sinks = { countRequest: ignore, countError: ignore, logError: ignore };
    this.#calls = new FrontEndCalls({
      region: regionId('north'),
      requests,
      timing: defaultTiming,
      clusterNowMs: () => 1,
      ...sinks,
    });
    this.#calls.start();
  }

  send(count: number, operation: Operation, { deadlineMs = Infinity, caller = anyone } = {}): void {
    const onAnswer = (answer: Answer): void => {
      const outcome = answer.kind === 'error' ? answer.code : 'served';
      this.outcomes[outcome] = (this.outcomes[outcome] ?? 0) + 1;
    };
    const frontEndCaller = this.#calls.callerFor(caller);
    for (let left = count; left > 0; left--) frontEndCaller.call(operation, deadlineMs, { onAnswer });
  }
}

describe('a burst of reads', () => {
  it.each([
    ['one key', get],
    ['a range', range(true)],
    ['a local range', range(false)],
  ])('of %s through a front end is served, however long the queue grows and takes', (_, operation) => {
    const node = new Node();
    const herd = new FrontEnd(node);
    node.perMs = 1;
    node.run(1_000, () => herd.send(9, operation));
    node.run(8_100);
    expect(herd.outcomes).toEqual({ served: 9_000 });
    expect(node.started.at(-1)?.timeoutMs).toBeGreaterThan(6_900);
  });

  it("waits until the client's own deadline, and no longer", () => {
    const node = new Node();
    const herd = new FrontEnd(node);
    node.perMs = 1;
    node.run(500, () => herd.send(10, get, { deadlineMs: 2_000 }));
    node.run(1_000);
    expect(Object.keys(herd.outcomes)).toEqual(['served']);
    node.run(1_100);
    expect([Object.keys(herd.outcomes), node.requests.count]).toEqual([['served', 'OVERLOADED'], 0]);
  });

  it('over HTTP is served within its timeout', () => {
    const node = new Node();
    const kinds = new Set<string>();
    const owner = { onAnswer: (_: number, { kind }: Answer) => void kinds.add(kind) };
    node.run(600, () => {
      for (let left = 8; left > 0; left--) node.requests.open(owner, { operation: get, timeoutMs: 3_000 }, anyone);
    });
    node.run(2_000);
    expect([[...kinds], node.requests.count]).toEqual([['key'], 0]);
  });

  it('of native clients with one non-blocking call each is served within its timeout', () => {
    const node = new Node();
    const clients = Array.from({ length: 4_800 }, () => new Client(node));
    const idle = [...clients];
    node.run(600, () => idle.splice(0, 8).forEach((client) => client.send(1, 3_000, get)));
    node.run(2_000);
    expect(clients.filter(({ latenciesMs }) => latenciesMs.length === 1)).toHaveLength(4_800);
  });

  it('is still rejected early if one native client keeps sending faster than the node can serve', () => {
    const node = new Node();
    const client = new Client(node);
    node.run(2_000, () => client.send(8, 1_000, get));
    expect(client.latenciesMs.length).toBeGreaterThan(3_900);
    expect(Math.max(...client.latenciesMs)).toBeLessThan(400);
    expect(client.credit).not.toBeNull();
  });

  it('does not overtake the waiting writes of its connection', () => {
    const node = new Node();
    const client = new Client(node);
    client.send(100);
    client.send(1, null, get);
    node.run(100);
    expect(node.started.findIndex(({ operation }) => operation === get)).toBe(100);
  });

  it('holds back neither the writes nor the session renewals of the same caller', () => {
    const node = new Node();
    const anonymous = new FrontEnd(node);
    for (const operation of [get, range(true), range(false)]) anonymous.send(1_000, operation);
    const urgent: Operation[] = [
      set(),
      set(keyIn(0), false),
      { kind: 'leaseKeepAlive', lease: 'l', key: noKey },
      { kind: 'leases', name: 'l', prefix: false, after: '', limit: 0, consistent: true },
    ];
    const before = node.started.length;
    for (const operation of urgent) anonymous.send(1, operation);
    expect(node.started.slice(before).map(({ operation }) => operation)).toEqual(urgent);
  });

  it.each([
    ['number', 20_000, get, 18_000],
    ['size', 100, { ...get, key: 'k'.repeat(1_024 * 1_024) }, 57],
  ])('is limited in %s, and leaves room for other tokens', async (_, count, operation, waiting) => {
    const node = new Node();
    const [herd, light] = [new FrontEnd(node), new FrontEnd(node)];
    herd.send(count, operation);
    expect(node.requests.queuedCount).toBe(waiting);
    light.send(1, operation, { caller: other });
    await Promise.resolve();
    node.run(100);
    expect([herd.outcomes['OVERLOADED'], light.outcomes]).toEqual([count - waiting - 32, { served: 1 }]);
  });
});

describe('a burst without a quorum', () => {
  it('fails within 7 seconds, like a single call', () => {
    const node = new Node();
    const herd = new FrontEnd(node);
    const endsMs: number[] = [];
    node.isStuck = ({ timeoutMs }) => endsMs.push(node.nowMs + timeoutMs!) > 0;
    herd.send(2_000, range(true));
    herd.send(1, set());
    node.run(7_100);
    expect(new Set(endsMs)).toEqual(new Set([7_000]));
    expect(herd.outcomes).toEqual({ NO_LEADER: 2_001 - endsMs.length });
  });

  it('fails just as quickly while reads under a stale-read prefix succeed', () => {
    const node = new Node();
    const [herd, stale] = [new FrontEnd(node), new FrontEnd(node)];
    const summary = { count: 0, more: false, revision: 1, term: 1, hasLeader: false };
    node.answer = { kind: 'range', entries: [], next: null, timeout: false, summary };
    node.isStuck = ({ operation }) => !('orStale' in operation);
    herd.send(2_000, range(true));
    node.run(7_100, () => stale.send(Number(node.nowMs % 100 === 0), range(true, ['']), { caller: other }));
    expect(stale.outcomes['served']).toBeGreaterThan(60);
    expect(herd.outcomes).toEqual({ NO_LEADER: 2_000 - node.started.filter(node.isStuck).length });
  });
});

describe('the responses to reads that complete together', () => {
  /** Returns the highest number of responses sent in one turn. */
  function mostPerTurn(valueBytes: number, count: number): number {
    const node = new Node();
    const herd = new FrontEnd(node);
    node.answer = { kind: 'key', valid: true, timeout: false, value: new Uint8Array(valueBytes), version: '1' };
    node.perMs = count;
    node.baseMs = 30;
    herd.send(count, get);
    const totals: number[] = [];
    node.run(1_000, () => totals.push(herd.outcomes['served'] ?? 0));
    expect(totals.at(-1)).toBe(count);
    return Math.max(...totals.map((total, index) => total - (totals[index - 1] ?? 0)));
  }

  it('are sent only a few per event-loop iteration if they are large', () =>
    expect(mostPerTurn(512 * 1_024, 200)).toBeLessThanOrEqual(4));
  it('are sent a few hundred per event-loop iteration if they are small', () =>
    expect(mostPerTurn(1, 4_000)).toBeLessThanOrEqual(256));

  it('are not sent once their request is canceled', () => {
    const node = new Node();
    const client = new Client(node);
    node.answer = { kind: 'key', valid: true, timeout: false, value: new Uint8Array(1_024 * 1_024), version: '1' };
    node.perMs = 10;
    client.send(10, null, get);
    node.run(2);
    for (const { handle } of client.source.open.all()) node.requests.cancel(handle);
    node.run(20);
    expect(client.latenciesMs).toHaveLength(2);
  });
});
