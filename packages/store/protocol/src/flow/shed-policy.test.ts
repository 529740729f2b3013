import { expect, it } from 'vitest';
import { ShedPolicy } from './admission.ts';

/** A queue that serves one call per millisecond, and is offered two. */
function overloaded(serviceMs: number): ShedPolicy {
  const policy = new ShedPolicy();
  for (let nowMs = 0; nowMs < 1_000; nowMs++) {
    policy.update(nowMs);
    policy.arrived();
    policy.arrived();
    policy.served();
    policy.responded(serviceMs);
  }
  return policy;
}

it.each([
  [10, 25],
  [80, 40],
  [900, 50],
])('an overloaded queue whose calls take %i ms keeps %i ms of calls for the next batch', (serviceMs, waitMs) => {
  const policy = overloaded(serviceMs);
  const around = [waitMs - 1, waitMs + 1];
  expect(around.map((waitedMs) => policy.rejects(waitedMs, 1_000))).toEqual([false, true]);
  expect(around.map((length) => policy.rejectsOnArrival(length, 1_000))).toEqual([false, true]);
});
