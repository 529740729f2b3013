import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { replicaId, replicaIdMax, utf8Encode } from '@skerry/base';
import {
  applyOperation,
  compareStamps,
  deadlineOf,
  expiredForm,
  isTombstone,
  neverMs,
  registerValue,
  valueDigest,
  valueStamp,
  valueVersion,
  type Value,
} from '../index.ts';
import { shiftStamp } from '../stamp.ts';
import {
  anyRequests,
  counterRequests,
  documentRequests,
  flagRequests,
  mapRequests,
  multiRegisterRequests,
  registerRequests,
  replicaCount,
  setRequests,
  steps,
} from '../testing/arbitraries.ts';
import { Cluster, type HistoryEntry, type PlannedRequest } from '../testing/cluster.ts';
import { isOvertaken, testLaws } from '../testing/laws.ts';
import { counterTotal } from '../testing/views.ts';

const expire = (expiresAtMs: number): PlannedRequest => ({ type: 'deadline', expiresAtMs });
const until = (expiresAtMs: number, request: PlannedRequest) => ({ ...request, expiresAtMs }) as PlannedRequest;
const remove: PlannedRequest = { type: 'delete' };
const set = (text: string): PlannedRequest => ({ type: 'register', value: utf8Encode(text) });
const add = (amount: number): PlannedRequest => ({ type: 'counter', action: 'add', amount });

function withDeadlines(requests: fc.Arbitrary<PlannedRequest>, times: readonly number[]) {
  const time = fc.constantFrom(...times);
  return fc.oneof(
    requests,
    time.map(expire),
    fc.tuple(time, requests).map(([ms, one]) => (one.type === 'delete' ? one : until(ms, one))),
  );
}

/** A cluster's clock starts at 1,000, so these deadlines never pass. */
const future = [2_000, 3_000, 4_000, neverMs];
const givenBy = ({ request }: HistoryEntry) => ('expiresAtMs' in request ? request.expiresAtMs : undefined);

function latestConcurrent(entries: readonly HistoryEntry[]): number | undefined {
  const given = entries.filter((one) => givenBy(one) !== undefined);
  const latestMs = Math.max(
    0,
    ...given.filter((one) => !isOvertaken(one, given, () => true)).map((one) => givenBy(one)!),
  );
  return latestMs === 0 || latestMs === neverMs ? undefined : latestMs;
}

describe('the deadline of a register', () => {
  testLaws({
    requests: withDeadlines(registerRequests, future),
    view: deadlineOf,
    model(history) {
      const writes = history.filter(({ request }) => request.type !== 'deadline');
      const winner = writes.toSorted((a, b) => compareStamps(a.operation.stamp, b.operation.stamp)).at(-1);
      return winner && latestConcurrent(history.filter((one) => one === winner || one.saw.has(winner.index)));
    },
    runs: 40,
  });

  it.each([
    ['set', set('b')],
    ['delete', remove],
  ])('loses to a concurrent earlier %s, whose version is higher', (_, request) => {
    const cluster = settled(until(2_000, set('a')));
    cluster.write(1, request, { skewMs: 10 });
    cluster.write(0, expire(9_000), { skewMs: 20 });
    const renewed = cluster.member(0).state!;
    const merged = outcome(cluster);
    expect([registerValue(merged), deadlineOf(merged)]).toEqual([
      request === remove ? null : utf8Encode('b'),
      undefined,
    ]);
    expect(compareStamps(valueVersion(merged), valueVersion(expiredForm(renewed)))).toBeGreaterThan(0);
    expect(cluster.discarded).toEqual([]);
  });

  it('raises the version above that of the expiry with each change, also a concurrent one, and keeps the timestamp', () => {
    const cluster = settled(until(2_000, set('a')));
    const states = [cluster.member(0).state!];
    for (const ms of [3_000, 4_000]) {
      cluster.write(0, expire(ms));
      states.push(cluster.member(0).state!);
    }
    cluster.write(1, expire(5_000));
    states.push(outcome(cluster));
    const versions = states.flatMap((state) => [valueVersion(state), valueVersion(expiredForm(state))]);
    expect(versions).toEqual(versions.map((_, at) => shiftStamp(valueStamp(states[3]!), at)));
    expect(new Set(states.map((state) => valueDigest('k', state).low)).size).toBe(4);
  });
});

describe('the deadline of a merging type without deletes', () => {
  testLaws({
    requests: withDeadlines(
      counterRequests.filter(({ type }) => type !== 'delete'),
      future,
    ),
    view: deadlineOf,
    model: latestConcurrent,
    runs: 40,
  });
});

const passing = [1_003, 1_010, 2_000, neverMs];

describe('values of all types that expire, and are deleted and written again', () => {
  testLaws({ requests: withDeadlines(anyRequests, passing), view: deadlineOf, model: null, runs: 40 });

  it.each(
    Object.entries({
      registerRequests,
      multiRegisterRequests,
      counterRequests,
      setRequests,
      flagRequests,
      documentRequests,
      mapRequests,
    }),
  )('%s give the same deadline and version in reverse order', (_, requests) => {
    const summary = (state: Value | null) => state && [deadlineOf(state), valueVersion(state), valueDigest('k', state)];
    fc.assert(
      fc.property(steps(withDeadlines(requests, passing), { compacts: true }), (run) => {
        const cluster = new Cluster(replicaCount).run(run);
        const reversed = cluster.history.reduceRight<Value | null>(
          (state, { operation }) => applyOperation(state, operation).state,
          null,
        );
        expect(summary(reversed)).toEqual(summary(outcome(cluster)));
      }),
      { numRuns: 40 },
    );
  });
});

function settled(request: PlannedRequest): Cluster {
  const cluster = new Cluster(replicaCount);
  cluster.write(1, request);
  cluster.settle();
  return cluster;
}

function outcome(cluster: Cluster): Value {
  cluster.settle();
  return cluster.member(0).state!;
}

const bytes = utf8Encode('x');

describe.each<PlannedRequest>([
  add(1),
  { type: 'set', action: 'add', element: bytes },
  { type: 'flag', action: 'enable' },
  { type: 'map', action: 'update', fields: [['a', '1']] },
  { type: 'multiRegister', value: bytes, context: 'read' },
  { type: 'document', action: 'change', bytes, operations: 1 },
])('a $type with the deadline 5,000', (update) => {
  /** The deadlines after two regions have made these writes, with each of them as the one whose clock is ahead. */
  const deadlinesAfter = (...sides: PlannedRequest[][]) =>
    [0, 1].map((ahead) => {
      const cluster = settled(until(5_000, update));
      for (const [at, side] of sides.entries())
        for (const one of side) cluster.write(at, one, { skewMs: at === ahead ? 50 : 0 });
      return isTombstone(outcome(cluster)) ? 'deleted' : deadlineOf(outcome(cluster));
    });
  // A change of a document does not survive a concurrent delete.
  const survives = update.type !== 'document';

  it.each<[string, PlannedRequest[], PlannedRequest[], number | string | undefined]>([
    ['keeps it through an update', [update], [], 5_000],
    ['can be shortened during an update elsewhere', [expire(3_000)], [update], 3_000],
    ['takes the later of two changes', [expire(3_000)], [until(4_000, update)], 4_000],
    ['takes "never" as the latest', [expire(neverMs)], [expire(9_000)], undefined],
    ['is not revived by a renewal', [remove], [expire(9_000)], 'deleted'],
    ['loses it when it is recreated', [remove, update], [], undefined],
    ['does not pass a renewal on to a recreated value', [remove, update], [expire(9_000)], undefined],
    ['keeps it for content that survives a delete', [expire(neverMs), remove], [update], survives ? 5_000 : 'deleted'],
    ['keeps the renewal of such content', [remove], [update, expire(9_000)], survives ? 9_000 : 'deleted'],
    [
      'keeps it for such content beside a recreated value',
      [remove, until(2_000, update), expire(3_000)],
      [update],
      survives ? 5_000 : 3_000,
    ],
  ])('%s', (_, ...[first, second, expected]) => expect(deadlinesAfter(first, second)).toEqual([expected, expected]));
});

it('content keeps its deadline if a delete saw only a later write of another region', () => {
  const cluster = settled(until(5_000, add(1)));
  const later = cluster.write(0, add(2))!;
  cluster.member(2).state = applyOperation(null, later).state;
  const merged = applyOperation(cluster.member(0).state, cluster.write(2, remove, { skewMs: 9 })!).state;
  expect([counterTotal(merged), deadlineOf(merged)]).toEqual([1n, 5_000]);
});

describe('a write to an expired value', () => {
  it.each([add(5), set('a')])('starts from nothing after a $type, despite a concurrent renewal', (first) => {
    const cluster = settled(until(1_500, first));
    cluster.write(0, expire(9_000));
    expect(cluster.write(1, expire(9_000), { skewMs: 500 })).toBeNull();
    cluster.write(1, add(2), { skewMs: 500 });
    expect([counterTotal(outcome(cluster)), deadlineOf(outcome(cluster))]).toEqual([2n, undefined]);
  });
});

it('a shifted timestamp carries into the counter and the time', () => {
  const last = { wallMs: 7, counter: 0xffff, replica: replicaId(replicaIdMax) };
  expect(shiftStamp(last, 2)).toEqual({ wallMs: 8, counter: 0, replica: 1 });
  expect(shiftStamp(shiftStamp(last, 2), -2)).toEqual(last);
});
