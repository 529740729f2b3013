import { describe, expect, it } from 'vitest';
import type {
  DeadlineAction,
  DeadlineCall,
  DeadlineHistory,
  ExpiringType,
  ExpiringValue,
  TimeRange,
} from '../models/deadlines/history.ts';
import { checkExpiry } from './i34-expiry.ts';

const never = Infinity;
const exactly = (ms: number): TimeRange => ({ earliestMs: ms, latestMs: ms });
const value = (deadlineMs: number, ...items: number[]): ExpiringValue => ({ items, deadlineMs });
const write = (item: number, deadlineMs?: number): DeadlineAction => ({
  kind: 'write',
  item,
  deadline: deadlineMs === undefined ? null : exactly(deadlineMs),
});
const expire = (deadlineMs: number): DeadlineAction => ({ kind: 'expire', deadline: exactly(deadlineMs) });
const remove: DeadlineAction = { kind: 'delete' };

function call(region: number, atMs: number, action: DeadlineAction): DeadlineCall {
  return { region, action, consistent: true, fromMs: atMs, toMs: atMs + 1, clock: exactly(atMs), outcome: 'applied' };
}

function read(region: number, atMs: number, shown: ExpiringValue | null): DeadlineCall {
  return { ...call(region, atMs, { kind: 'read' }), shown };
}

const final = (shown: ExpiringValue | null): DeadlineCall => ({ ...read(0, 10_000, shown), isFinal: true });
const local = (one: DeadlineCall): DeadlineCall => ({ ...one, consistent: false, node: 'n1' });
const rightClock = { isSteady: true, reachedAtMs: (wallMs: number) => wallMs };

/** Both regions have item 1 with the deadline 2,000. They are then partitioned from 100 to 9,000. */
function accepts(type: ExpiringType, calls: DeadlineCall[], rest: Partial<DeadlineHistory> = {}): boolean {
  const result = checkExpiry({
    key: 'k',
    type,
    calls: [call(0, 0, write(1, 2_000)), read(1, 50, value(2_000, 1)), ...calls],
    clocks: [rightClock, rightClock],
    isolations: [{ region: 1, fromMs: 100, toMs: 9_000 }],
    evicted: [],
    retentionMs: 500,
    ...rest,
  });
  expect(result).not.toBe('unknown');
  return result.length === 0;
}

type Outcomes = [right: ExpiringValue | null, ...wrong: (ExpiringValue | null)[]];
const merges: [name: string, type: ExpiringType, calls: DeadlineCall[], outcomes: Outcomes][] = [
  ['an expired value stays hidden', 'register', [], [null, value(2_000, 1), value(never, 1)]],
  ['a set replaces the deadline', 'register', [call(0, 200, write(2))], [value(never, 2), null]],
  ['an update keeps the deadline', 'counter', [call(0, 200, write(2))], [null, value(never, 1, 2)]],
  [
    'a write to a hidden key starts from nothing',
    'set',
    [call(0, 4_000, write(2))],
    [value(never, 2), value(never, 1, 2), null],
  ],
  [
    'a renewal does not undo a logout',
    'register',
    [call(0, 200, remove), call(1, 300, expire(never))],
    [null, value(never, 1)],
  ],
  [
    'a delete removes a hidden value',
    'set',
    [call(1, 300, expire(never)), call(0, 4_000, remove)],
    [null, value(never, 1)],
  ],
  [
    'a renewal binds to the write that it found',
    'register',
    [call(0, 200, write(2, 20_000)), call(1, 300, expire(never))],
    [value(20_000, 2), value(never, 2), value(never, 1)],
  ],
  [
    'a late extension returns the whole value',
    'set',
    [call(1, 300, write(2, 20_000)), read(0, 4_000, null)],
    [value(20_000, 1, 2), value(20_000, 2), null],
  ],
  [
    'the latest concurrent deadline wins',
    'set',
    [call(0, 200, expire(30_000)), call(1, 300, expire(20_000))],
    [value(30_000, 1), value(20_000, 1)],
  ],
  [
    '"never" is the latest deadline',
    'counter',
    [call(0, 200, expire(never)), call(1, 300, expire(20_000))],
    [value(never, 1), value(20_000, 1)],
  ],
  [
    'a deadline can be shortened',
    'register',
    [call(0, 200, expire(never)), call(0, 300, expire(20_000))],
    [value(20_000, 1), value(never, 1)],
  ],
  [
    'content that survives a delete keeps its deadline',
    'set',
    [call(0, 200, remove), call(1, 300, write(2))],
    [null, value(never, 2)],
  ],
  [
    'a renewal does not affect a recreated value',
    'set',
    [call(0, 200, remove), call(0, 250, write(2, 20_000)), call(1, 300, expire(never))],
    [value(20_000, 2), value(never, 2)],
  ],
  [
    'concurrent creations merge with expired content',
    'counter',
    [call(0, 4_000, write(2, 5_000)), call(1, 4_000, write(3, 20_000))],
    [value(20_000, 2, 3), value(20_000, 3)],
  ],
  [
    'a change is lost with its document',
    'document',
    [call(0, 200, remove), call(1, 300, write(2, never))],
    [null, value(never, 2)],
  ],
];

describe('the checker of expiry', () => {
  it.each(merges)('requires that %s', (_, type, calls, outcomes) => {
    expect(outcomes.filter((shown) => accepts(type, [...calls, final(shown)]))).toEqual([outcomes[0]]);
  });

  it.each([
    ['consistent', (one: DeadlineCall) => one],
    ['local', local],
  ])('requires %s reads to show a value until its deadline, and at most a second longer', (_, as) => {
    const times = (shown: ExpiringValue | null): number[] =>
      [1_990, 2_000, 2_990, 3_010].filter((atMs) =>
        accepts('register', [read(0, 60, value(2_000, 1)), read(0, atMs, shown)].map(as)),
      );
    expect(times(value(2_000, 1))).toEqual([1_990, 2_000, 2_990]);
    expect(times(null)).toEqual([2_000, 2_990, 3_010]);
  });

  it('lets a hidden value return without a write only if a clock was set back', () => {
    const calls = [read(0, 2_100, null), read(0, 2_200, value(2_000, 1))];
    expect(accepts('register', calls)).toBe(false);
    expect(accepts('register', calls, { clocks: [{ ...rightClock, isSteady: false }, rightClock] })).toBe(true);
  });

  it('requires a hidden key to be missing for expire and for a swap', () => {
    for (const action of [expire(never), { kind: 'swap', oldItem: 1, item: 2, deadline: null } as const]) {
      expect(accepts('register', [call(0, 4_000, action)])).toBe(false);
      expect(accepts('register', [{ ...call(0, 4_000, action), outcome: 'refused' }])).toBe(true);
    }
  });

  it('lets a pending logout lose to a set, but not to a renewal', () => {
    const logout: DeadlineCall[] = [
      { ...read(0, 150, value(2_000, 1)), node: 'n1' },
      { ...local(call(0, 200, remove)), toMs: 400, outcome: 'lost' },
    ];
    expect(accepts('register', [...logout, call(0, 300, write(2))])).toBe(true);
    expect(accepts('register', [...logout, call(0, 300, expire(never))])).toBe(false);
  });

  it('lets a node lack a value until a consistent read there has returned it', () => {
    const refused: DeadlineCall = { ...local(call(0, 200, expire(never))), outcome: 'refused' };
    const readUntil = (toMs: number): DeadlineCall => ({ ...read(0, 150, value(2_000, 1)), node: 'n1', toMs });
    expect(accepts('register', [readUntil(300), refused])).toBe(true);
    expect(accepts('register', [readUntil(160), refused])).toBe(false);
  });

  it('does not let content become permanent when a delete in a third region misses it', () => {
    const calls = [
      call(1, 200, write(2, 3_000)),
      call(1, 250, write(3)),
      read(2, 300, value(3_000, 2, 3)),
      call(2, 400, remove),
      read(2, 500, null),
    ];
    const three = { clocks: [rightClock, rightClock, rightClock], isolations: [] };
    expect(accepts('set', [...calls, final(null)], three)).toBe(true);
    expect(accepts('set', [...calls, final(value(never, 1))], three)).toBe(false);
  });

  it('accepts the loss of a renewed value only if its region was evicted', () => {
    const calls = [call(1, 300, expire(never)), final(null)];
    expect(accepts('set', calls)).toBe(false);
    expect(accepts('set', calls, { evicted: [1] })).toBe(true);
  });

  it('accepts a loss to wrong clocks only if all regions had them', () => {
    const ahead = { isSteady: false, reachedAtMs: () => 100 };
    expect(accepts('set', [read(0, 1_000, null)], { clocks: [ahead, rightClock] })).toBe(false);
    expect(accepts('set', [read(0, 1_000, null)], { clocks: [ahead, ahead] })).toBe(true);
  });

  it('requires all regions to end with the same value', () => {
    const calls = [call(0, 200, write(2)), call(1, 200, write(3)), final(value(never, 2))];
    expect(accepts('register', [...calls, { ...final(value(never, 2)), region: 1 }])).toBe(true);
    expect(accepts('register', [...calls, local({ ...final(value(never, 3)), region: 1 })])).toBe(false);
  });
});

it('a majority update may clear a hidden value only if it has every renewal that a majority confirmed', () => {
  const clears = (majority: 'asked' | 'confirmed'): boolean =>
    accepts(
      'set',
      [
        { ...call(0, 200, expire(60_000)), majority },
        { ...call(1, 4_000, write(2)), majority: 'confirmed', shown: value(never, 2) },
      ],
      { isolations: [] },
    );
  expect([clears('asked'), clears('confirmed')]).toEqual([true, false]);
});
