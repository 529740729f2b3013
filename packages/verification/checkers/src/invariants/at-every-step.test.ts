import { describe, expect, it } from 'vitest';
import { ClampChecker } from './clamped-stamps.ts';
import { StateChecker } from './equal-state.ts';
import { LeaderChecker } from './i1-leaders.ts';
import { RegionLogChecker } from './i10-region-logs.ts';
import { LogChecker } from './i2-logs.ts';

describe('I1 (one leader per term)', () => {
  it('holds while each term of each partition has one leader', () => {
    const leaders = new LeaderChecker();
    expect(leaders.claims({ partition: 0, term: 1, node: 'n1' })).toBe('first');
    expect(leaders.claims({ partition: 0, term: 1, node: 'n1' })).toBe('known');
    expect(leaders.claims({ partition: 1, term: 1, node: 'n2' })).toBe('first');
    expect(leaders.claims({ partition: 0, term: 2, node: 'n2' })).toBe('first');
  });

  it('is violated by a second leader in one term', () => {
    const leaders = new LeaderChecker();
    leaders.claims({ partition: 0, term: 3, node: 'n1' });
    expect(leaders.claims({ partition: 0, term: 3, node: 'n2' })).toEqual({
      invariant: 'I1',
      message: 'n1 and n2 both lead partition 0 in term 3',
    });
  });
});

describe('I2 (log safety)', () => {
  const place = { partition: 0, index: 7 };

  it('holds when nodes have equal entries, or differ only in an unapplied entry of another term', () => {
    const logs = new LogChecker();
    expect(logs.entry({ ...place, term: 2, hash: 11, node: 'n1' })).toBeNull();
    expect(logs.entry({ ...place, term: 2, hash: 11, node: 'n2' })).toBeNull();
    expect(logs.entry({ ...place, term: 3, hash: 12, node: 'n3' })).toBeNull();
    expect(logs.applied({ ...place, hash: 5, node: 'n1' })).toBe('first');
    expect(logs.applied({ ...place, hash: 5, node: 'n2' })).toBe('known');
  });

  it('is violated by two different entries with the same index and term', () => {
    const logs = new LogChecker();
    logs.entry({ ...place, term: 2, hash: 11, node: 'n1' });
    expect(logs.entry({ ...place, term: 2, hash: 12, node: 'n2' })?.message).toBe(
      'n2 and n1 have different entries at partition/index/term 0/7/2',
    );
  });

  it('allows a node that restarts as the only survivor of its region to rewrite its log, but not to apply a different entry at the same index', () => {
    const logs = new LogChecker();
    logs.entry({ ...place, term: 2, hash: 11, node: 'n1' });
    logs.applied({ ...place, hash: 5, node: 'n1' });
    logs.standsAlone();
    expect(logs.entry({ ...place, term: 2, hash: 12, node: 'n1' })).toBeNull();
    expect(logs.applied({ ...place, hash: 6, node: 'n1' })).toMatchObject({ invariant: 'I2' });
  });

  it('is violated when two nodes apply different entries at the same index', () => {
    const logs = new LogChecker();
    logs.applied({ ...place, hash: 5, node: 'n1' });
    expect(logs.applied({ ...place, hash: 6, node: 'n2' })).toMatchObject({
      invariant: 'I2',
      message: 'n2 and n1 applied different changes at 0/7',
    });
  });
});

describe('the replica state invariant', () => {
  const at = (node: string, sum: number, records: [string, number][]): Parameters<StateChecker['holds']>[0] => ({
    partition: 0,
    applied: 9,
    node,
    sum,
    records: new Map(records),
  });

  it('holds for replicas with the same records', () => {
    const states = new StateChecker();
    expect(states.holds(at('n1', 3, [['k', 3]]))).toBeNull();
    expect(states.holds(at('n2', 3, [['k', 3]]))).toBeNull();
    expect(states.holds({ ...at('n2', 4, [['k', 4]]), applied: 10 })).toBeNull();
  });

  it('is violated by replicas with different records, and names the keys that differ', () => {
    const states = new StateChecker({ explains: true });
    states.holds(at('n1', 3, [['k', 3]]));
    expect(
      states.holds(
        at('n2', 6, [
          ['k', 4],
          ['l', 2],
        ]),
      )?.message,
    ).toBe('n2 and n1 applied partition 0 up to 9 and hold different records: k in both, l only here');
  });
});

describe('the timestamp clamping invariant', () => {
  const commit = (clamps: ClampChecker, index: number, wallMs: number): string | undefined =>
    clamps.committed({ partition: 0, index, key: 'k', wallMs, version: `${wallMs}`, limitMs: clamps.limitAt(0, index) })
      ?.message;

  it('holds for a timestamp within the limit that the leader set for its log entry, or just after the highest committed timestamp', () => {
    const clamps = new ClampChecker();
    clamps.limited({ partition: 0, index: 1, limitMs: 100 });
    clamps.limited({ partition: 0, index: 2, limitMs: 50 });
    expect(commit(clamps, 1, 100)).toBeUndefined();
    expect(commit(clamps, 2, 101)).toBeUndefined();
  });

  it('is violated by a timestamp above the limit that the leader set for its log entry', () => {
    const clamps = new ClampChecker();
    clamps.limited({ partition: 0, index: 1, limitMs: 100 });
    expect(commit(clamps, 1, 300)).toBe("k got the timestamp 300 at 0/1, 200 ms beyond the leader's limit");
  });
});

describe('I10 (region logs apply in order)', () => {
  const origin = 77;
  const of = (node: string, generation = 0): Parameters<RegionLogChecker['stored']>[0] => ({
    node,
    partition: 0,
    generation,
  });

  it('holds when nodes of all regions apply the same entries one after the other', () => {
    const logs = new RegionLogChecker();
    expect(logs.stored(of('n1'), { origin, first: 1, hashes: [1, 2] })).toBeNull();
    expect(logs.positions(of('n1'), [{ origin, first: 1, applied: 2 }])).toBeNull();
    expect(logs.stored(of('r2-n1'), { origin, first: 1, hashes: [1] })).toBeNull();
    expect(logs.stored(of('r2-n1'), { origin, first: 2, hashes: [2] })).toBeNull();
    expect(logs.positions(of('r2-n1'), [{ origin, first: 1, applied: 2 }])).toBeNull();
  });

  it('allows anti-entropy to skip entries, and a snapshot to start where the log was truncated', () => {
    const logs = new RegionLogChecker();
    expect(logs.positions(of('n1'), [{ origin, first: 41, applied: 40 }])).toBeNull();
    logs.stored(of('n1'), { origin, first: 41, hashes: [41] });
    expect(logs.positions(of('n1'), [{ origin, first: 41, applied: 41 }])).toBeNull();
    logs.stored(of('n2', 1), { origin, first: 41, hashes: [41] });
    expect(logs.positions(of('n2', 1), [{ origin, first: 41, applied: 41 }])).toBeNull();
  });

  it('allows a node that deleted its replica to rejoin from an older snapshot', () => {
    const logs = new RegionLogChecker();
    for (const node of ['n1', 'n2']) logs.positions(of(node), [{ origin, first: 41, applied: 40 }]);
    logs.deleted(of('n1'));
    expect(logs.positions(of('n1'), [{ origin, first: 31, applied: 30 }])).toBeNull();
    expect(logs.positions(of('n2'), [{ origin, first: 31, applied: 30 }])).not.toBeNull();
  });

  it('is violated by a gap', () => {
    const logs = new RegionLogChecker();
    logs.stored(of('n1'), { origin, first: 1, hashes: [1] });
    logs.stored(of('n1'), { origin, first: 3, hashes: [3] });
    expect(logs.positions(of('n1'), [{ origin, first: 1, applied: 3 }])).toEqual({
      invariant: 'I10',
      message: 'in the log of origin 77 for partition 0, n1 has applied 3 entries, but never received entry 2',
    });
  });

  it('is violated when two nodes store different entries under the same sequence number', () => {
    const logs = new RegionLogChecker();
    logs.stored(of('n1'), { origin, first: 1, hashes: [1, 2, 3] });
    expect(logs.stored(of('r2-n1'), { origin, first: 1, hashes: [1, 3] })?.message).toBe(
      'r2-n1 and n1 have different entries at partition/origin/number 0/77/2',
    );
  });

  it("is violated when a node's applied position decreases", () => {
    const logs = new RegionLogChecker();
    logs.stored(of('n1'), { origin, first: 1, hashes: [1, 2, 3] });
    logs.positions(of('n1'), [{ origin, first: 1, applied: 3 }]);
    expect(logs.positions(of('n1'), [{ origin, first: 3, applied: 2 }])?.message).toBe(
      'in the log of origin 77 for partition 0, n1 had applied 3 entries, but now reports only 2',
    );
  });
});
