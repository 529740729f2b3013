import { describe, expect, test } from 'vitest';
import { statusChanges } from './status-changes.ts';

const partition = (change = {}) => ({
  partition: 0,
  role: 'follower',
  term: 3,
  leader: 'b',
  commit: 1,
  applied: 1,
  firstIndex: 1,
  lastIndex: 1,
  pending: 0,
  voters: ['a', 'b', 'c'],
  learners: [],
  quorum: true,
  ...change,
});

const facts = ({
  partitions = [partition()],
  regions = {},
  indirect = undefined as { via: string[] } | undefined,
  diskWaitsMs = 0,
  conflictsDropped = 0,
  outOfService = [] as object[],
  mismatches = [] as object[],
  stalls = [] as object[],
  catchUps = [] as object[],
  differingPeers = [] as string[],
  restoreAwaits = [] as string[],
} = {}) =>
  ({
    status: { node: 'a', partitions, storageFull: false, peers: [] },
    regions: Object.entries(regions).map(([region, state]) => ({
      region,
      state,
      nodes: [],
      partitions: [],
      ...(state === 'up' && { indirect }),
    })),
    diskWaitsMs,
    olderDisks: [],
    conflictsDropped,
    outOfService,
    mismatches,
    stalls,
    catchUps,
    differingPeers,
    restoreAwaits,
  }) as never;

const told = (before: never, now: never) => statusChanges(before, now).map(({ level, text }) => `${level}: ${text}`);

describe('the log of status changes', () => {
  test('has no line while nothing changes', () => {
    const all = facts({ regions: { r1: 'self', r2: 'up' } });
    expect(told(all, all)).toEqual([]);
  });

  test('names the nodes for which a restore waits whenever they change, and a differing peer once', () => {
    const waiting = facts({ restoreAwaits: ['c'], differingPeers: ['b'] });
    expect(told(facts({ restoreAwaits: ['b', 'c'] }), waiting)).toEqual([
      expect.stringMatching(/^error: a ignores b, because their histories differ/),
      expect.stringMatching(/^warn: not ready: .* waits for c in order/),
    ]);
    expect(told(waiting, waiting)).toEqual([]);
    expect(told(waiting, facts())).toEqual(['info: the restored or copied node waits for no further node']);
  });

  test('reports once that housekeeping is stalled, with the error code, and once that it has recovered', () => {
    const overdue = (forMs: number) =>
      facts({ stalls: [{ partition: 1, task: 'leases', forMs, refusal: 'SESSION_EXPIRED' }] });
    expect(told(facts(), overdue(12_500))).toEqual([
      'warn: housekeeping is stalled: lease expiry in partition 1 is 12 s overdue, because its commands are refused with SESSION_EXPIRED',
    ]);
    expect(told(overdue(12_500), overdue(17_500))).toEqual([]);
    expect(told(overdue(17_500), facts())).toEqual([
      'info: lease expiry in partition 1 is no longer stalled on this node',
    ]);
  });

  test('reports the start and the end of lasting anti-entropy once each, and nothing for a short exchange', () => {
    const at = (elapsedMs: number, change = {}) =>
      facts({
        catchUps: [
          { partition: 1, region: 'r2', startedMs: 5, elapsedMs, mergedCount: 7, isCompleted: false, ...change },
        ],
      });
    const name = 'info: anti-entropy with region r2 in partition 1';
    const started = `${name} has started: this region is catching up, and may lack that region's writes meanwhile`;
    const stopped = `${name} has stopped on this node before completing; the leader starts it again if it is still needed`;
    const completed = at(48_200, { isCompleted: true });
    expect(told(facts(), at(1_500))).toEqual([]);
    expect(told(at(1_500), at(2_100, { isCompleted: true }))).toEqual([]);
    expect(told(at(1_500), at(2_500))).toEqual([started]);
    expect(told(at(2_500), at(3_500))).toEqual([]);
    expect(told(at(47_500), completed)).toEqual([`${name} has completed after 48 s (values merged: 7)`]);
    expect(told(completed, completed)).toEqual([]);
    expect(told(at(2_500), facts())).toEqual([stopped]);
    expect(told(at(2_500), at(2_000, { startedMs: 9_000 }))).toEqual([stopped, started]);
  });

  test('reports how many conflicts a full ledger has dropped since the previous check', () => {
    expect(told(facts({ conflictsDropped: 2 }), facts({ conflictsDropped: 7 }))).toEqual([
      'warn: the conflict ledger is full and dropped 5 of its oldest records: raise limits.ledgerCountMax to keep more',
    ]);
  });

  test('reports the leader, and the loss and return of the quorum', () => {
    const alone = facts({ partitions: [partition({ leader: null, quorum: false })] });
    expect(told(facts(), alone)).toEqual([
      'warn: quorum lost (partition 0): consistent calls wait, quorum-less calls continue',
    ]);
    const led = facts({ partitions: [partition({ leader: 'a', term: 4 })] });
    expect(told(alone, led)).toEqual([
      'info: quorum restored (partition 0)',
      'info: this node leads partition 0 (term 4)',
    ]);
  });

  test('has one line for all partitions that change together', () => {
    const both = (leader: string) =>
      facts({ partitions: [partition({ leader }), partition({ partition: 1, leader })] });
    expect(told(both('b'), both('c'))).toEqual(['info: c leads partitions 0, 1 (term 3)']);
  });

  test("reports each partition's own term", () => {
    const led = (...groups: [leader: string, term: number][]) =>
      facts({ partitions: groups.map(([leader, term], id) => partition({ partition: id, leader, term })) });
    expect(told(led(['b', 3], ['b', 3], ['b', 8]), led(['a', 4], ['c', 4], ['c', 9]))).toEqual([
      'info: this node leads partition 0 (term 4)',
      'info: c leads partition 1 (term 4)',
      'info: c leads partition 2 (term 9)',
    ]);
  });

  test('omits the leader of a new partition until its term is known', () => {
    expect(told(facts(), facts({ partitions: [partition(), partition({ partition: 1, term: 0 })] }))).toEqual([]);
  });

  test('reports the re-election of a leader', () => {
    expect(told(facts(), facts({ partitions: [partition({ term: 5 })] }))).toEqual([
      'info: b leads partition 0 (term 5)',
    ]);
  });

  test('reports a change of the members', () => {
    const joined = facts({ partitions: [partition({ learners: ['d'] })] });
    expect(told(facts(), joined)).toEqual(['info: region members: a, b, c; learners: d']);
  });

  test('reports that a region is relayed, and when it is connected directly or lost', () => {
    const of = (r2: string) => facts({ regions: { r1: 'self', r2 } });
    const relayed = facts({ regions: { r1: 'self', r2: 'up' }, indirect: { via: ['r3'] } });
    const text = 'region r2 is reachable only through r3; replication continues';
    expect(told(of('up'), relayed)).toEqual([`warn: ${text}`]);
    expect(told(of('down'), relayed)).toEqual([`info: ${text}`]);
    expect(told(relayed, relayed)).toEqual([]);
    expect(told(relayed, of('up'))).toEqual(['info: region r2 is connected directly']);
    expect(told(relayed, of('down'))).toEqual(['warn: region r2 is unreachable; both regions continue independently']);
  });

  test('reports regions that connect, fail or are evicted, but not those that are still down at startup', () => {
    const of = (r2: string) => facts({ regions: { r1: 'self', r2 } });
    expect(told(facts(), of('down'))).toEqual([]);
    expect(told(of('down'), of('up'))).toEqual(['info: region r2 is connected']);
    expect(told(of('up'), of('down'))).toEqual(['warn: region r2 is unreachable; both regions continue independently']);
    expect(told(of('down'), of('evicted'))).toEqual([
      'warn: region r2 was evicted: writes are no longer retained for it',
    ]);
  });

  test('reports a slow disk once, and its recovery', () => {
    const waits = (diskWaitsMs: number) => facts({ diskWaitsMs });
    expect(told(waits(10), waits(2_500))).toEqual(['warn: slow disk: a sync has taken at least 2.5 s']);
    expect(told(waits(2_500), waits(3_500))).toEqual([]);
    expect(told(waits(3_500), waits(0))).toEqual(['info: the disk is no longer slow']);
  });
});

test('a halt is logged once, with its partition, index, origin and keys, and so is its end', () => {
  const halt = {
    kind: 'halted',
    partition: 1,
    index: 7,
    origins: ['eu'],
    keys: ['a\nb'],
    keyCount: 3,
    cause: 'it threw',
  };
  const halted = facts({ outOfService: [halt] });
  expect(told(facts(), halted)).toEqual([
    expect.stringContaining(
      'error: The replica of partition 1 on a has halted before entry 7 (region of origin: eu; keys: "a\\nb" and 2 more): it threw.',
    ),
  ]);
  expect(told(halted, halted)).toEqual([]);
  expect(told(halted, facts())).toEqual(['info: the replica of partition 1 is in service again']);
});

test('hashes that differ are logged once, with the replicas or regions that differ', () => {
  const differing = facts({
    mismatches: [
      { kind: 'replicas', partition: 1, index: 7, peers: ['c', 'b'] },
      { kind: 'regions', partition: 2, regions: ['us'] },
    ],
  });
  expect(told(facts(), differing)).toEqual([
    expect.stringContaining('error: The replica of partition 1 on a differs from that on b, c.'),
    expect.stringContaining('error: A write in partition 2 has other bytes in this region than in us.'),
  ]);
  expect(told(differing, differing)).toEqual([]);
});
