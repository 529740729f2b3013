import type { Operation } from '@skerry/api';
import { describe, expect, it } from 'vitest';
import { partitionMetrics } from '../status/metrics.ts';
import { connectOnly, del } from '../testing/evictions.ts';
import {
  beginWrite,
  catchUpR2,
  globalStateOf,
  leaveR2Behind,
  outcomeOf,
  readLocally,
  startedWithHolder,
  unscoped,
  wallMsOf,
  writeGlobally,
} from '../testing/global.ts';
import type { RegionsWorld } from '../testing/regions-world.ts';
import { set, swap } from '../testing/world.ts';

/* The budgets of outcomes, by history 8 of the design. */

const minuteMs = 60_000;
const limits = { globalOutcomeBytesMax: 8_000 };
const lockStep = (write: Operation): Operation => unscoped({ ...write, lockTtlMs: 60 * minuteMs } as Operation);
const plainBytes = (world: RegionsWorld, region = 'r1'): number => globalStateOf(world, region).outcomes.plainBytes;

/** Writes until the budget refuses. */
function flood(world: RegionsWorld, options: { clockOffsetMs?: number } = {}): void {
  while (writeGlobally(world, 'r1', { ...set('flood', 'v'), with: options }) === 'applied');
}

/** Lets the time pass in steps that the nodes do not take for a jump of their clocks. */
function pass(world: RegionsWorld, ms: number, stepMs = minuteMs): void {
  for (let left = ms; left > 0; left -= stepMs) {
    world.skip(Math.min(left, stepMs));
    world.run(1_100);
  }
}

describe('the outcomes without an idempotency key', () => {
  it('stay for the whole retention while they take less than half of their budget', () => {
    const world = startedWithHolder(1, { limits });
    const write = beginWrite(world, 'r1', swap('k', 'a', null));
    write.settle();
    pass(world, 8 * minuteMs);
    expect(write.retry('r1').settle()).toBe('applied');
  });

  it('block writes for at most eleven minutes after a flood whose clock is ahead, and end no lock and no idempotency key', () => {
    const world = startedWithHolder(3, { limits });
    const keyed = beginWrite(world, 'r2', { ...swap('k', 'a', null), with: { idempotencyKey: 'once' } });
    expect([keyed.settle(), writeGlobally(world, 'r2', lockStep(swap('lock', 'a', null)))]).toEqual([
      'applied',
      'applied',
    ]);
    flood(world, { clockOffsetMs: 4.9 * minuteMs });
    const endMs = wallMsOf(world, 'r1') + 11 * minuteMs;
    expect([
      writeGlobally(world, 'r2', del('k')),
      writeGlobally(world, 'r2', lockStep(swap('lock', 'a', 'a'))),
    ]).toEqual(['OUTCOMES_FULL', 'applied']);
    expect(writeGlobally(world, 'r2', { ...set('j', 'v'), with: { idempotencyKey: 'other' } })).toBe('applied');
    pass(world, 10 * minuteMs);
    world.until(() => plainBytes(world, 'r2') < limits.globalOutcomeBytesMax / 2);
    expect([writeGlobally(world, 'r2', del('k')), wallMsOf(world, 'r1') < endMs]).toEqual(['applied', true]);
    expect([keyed.retry('r3').settle(), readLocally(world, 'r3'), readLocally(world, 'r3', 'lock')]).toEqual([
      'applied',
      null,
      'a',
    ]);
  });

  it('fill the gauge, and then keep no lock from being released or from expiring', () => {
    const world = startedWithHolder(3, { limits });
    writeGlobally(world, 'r2', lockStep(swap('released', 'a', null)));
    writeGlobally(world, 'r2', { ...lockStep(swap('expired', 'a', null)), lockTtlMs: 3_000 } as Operation);
    flood(world);
    const metrics = partitionMetrics(world.world('r1').core('n1').replicasForTests);
    expect(metrics).toMatchObject({ global_outcome_bytes: plainBytes(world), idempotency_bytes: 0 });
    expect(metrics['outcome_budget_used_ratio']).toBeGreaterThanOrEqual(1);
    expect(writeGlobally(world, 'r1', lockStep(swap('released', null, 'a')))).toBe('applied');
    expect(readLocally(world, 'r1', 'expired')).toBe('a');
    world.until(() => readLocally(world, 'r1', 'expired') === null, 4_000);
  });

  it('stay for five minutes, and a later duplicate is not applied, also by a holder that caught up by anti-entropy', () => {
    const world = startedWithHolder(3, { limits });
    const create = beginWrite(world, 'r1', swap('k', 'a', null));
    create.settle();
    leaveR2Behind(world, () => writeGlobally(world, 'r1', del('k')));
    flood(world);
    pass(world, 4 * minuteMs);
    expect(create.retry('r1').settle()).toBe('applied');
    pass(world, 2 * minuteMs);
    world.until(() => plainBytes(world) < limits.globalOutcomeBytesMax / 2);
    catchUpR2(world);
    connectOnly(world, 'r1r2', 'r1r3', 'r2r3');
    expect([create.retry('r2').settle(), readLocally(world, 'r2')]).toEqual(['OUTCOME_UNKNOWN', null]);
  });

  it('refuse nothing in a week of steady swaps and renewals, and leave nothing after the retention', () => {
    // In five minutes, 1,000 swaps and 300 renewals a second take 36% of the default budget. Each step takes about that share of this one.
    const stepMs = 4 * 60 * minuteMs;
    const world = startedWithHolder(3, { limits: { globalOutcomeBytesMax: 6_000 } });
    const lock = (write: Operation): Operation => ({ ...lockStep(write), lockTtlMs: 3 * stepMs }) as Operation;
    const outcomes = new Set([writeGlobally(world, 'r2', lock(swap('lock', 'a', null)))]);
    for (let step = 0; step < (7 * 24 * 60 * minuteMs) / stepMs; step++) {
      const swaps = Array.from({ length: 9 }, (_, at) => swap(`k${at}`, `${step}`, step === 0 ? null : `${step - 1}`));
      const writes = [...swaps.map((one) => unscoped(one)), ...[1, 2, 3].map(() => lock(swap('lock', 'a', 'a')))];
      for (const write of writes.map((one, at) => beginWrite(world, `r${1 + (at % 3)}`, one)))
        outcomes.add(write.settle());
      pass(world, stepMs, stepMs);
      world.until(() => world.regions.every((region) => plainBytes(world, region) < 3_000));
    }
    expect([...outcomes]).toEqual(['applied']);
    pass(world, 10 * stepMs, stepMs);
    world.until(() => world.regions.every((region) => globalStateOf(world, region).outcomes.bytes === 0));
    expect(readLocally(world, 'r3', 'lock')).toBeNull();
  });
});

it('one token cannot use up the budget of idempotency keys', () => {
  const world = startedWithHolder(1, { limits: { idempotencyBytesMax: 40_000 } });
  let count = 0;
  const write = (author: string): string => {
    const name = `${++count}`.padStart(32, '0');
    const idempotency = { name, fingerprint: name, keepMs: 60 * minuteMs, mode: 'write' } as const;
    return outcomeOf(world.ask('r1', set('k', 'v'), { author, idempotency }));
  };
  while (write('greedy') === 'applied');
  expect([count > 50, write('greedy'), write('modest')]).toEqual([true, 'OUTCOMES_FULL', 'applied']);
});

it('a region that lets its turn pass gets no new one, so its outdated swaps do not slow a key down', () => {
  const countSwaps = (hasRival: boolean): number => {
    const world = startedWithHolder(3, { frameDelayMs: 20 });
    writeGlobally(world, 'r1', set('k', '0'));
    const endMs = wallMsOf(world, 'r1') + 6_000;
    let [count, rivalMs] = [0, 0];
    for (; wallMsOf(world, 'r1') < endMs; count++) {
      const write = beginWrite(world, 'r1', unscoped(swap('k', `${count + 1}`, `${count}`)));
      world.until(() => {
        if (hasRival && wallMsOf(world, 'r2') >= rivalMs) {
          beginWrite(world, 'r2', unscoped(swap('k', 'x', 'outdated')));
          rivalMs = wallMsOf(world, 'r2') + 200;
        }
        return write.answer !== undefined;
      });
    }
    return count;
  };
  expect(countSwaps(true) / countSwaps(false)).toBeGreaterThan(0.6);
});
