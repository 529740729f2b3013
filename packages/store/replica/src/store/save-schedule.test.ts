import { expect, it } from 'vitest';
import { MemoryStorage } from './memory-storage.ts';
import { SaveSchedule } from './save-schedule.ts';
import { StagedStore } from './staged-store.ts';

const options = { replica: 0, limits: { logKeepEntries: 10, logKeepBytes: 1_000 } };

/** How many writes make a save due, while no time passes. */
function writesUntilDue(keyOf: (count: number) => string, valueBytes: number): number {
  const store = new StagedStore(new MemoryStorage());
  const schedule = new SaveSchedule(options, 0);
  const value = new Uint8Array(valueBytes);
  let count = 0;
  while (count < 100_000 && !schedule.shouldSave(0, store, [])) store.defer(keyOf(count++), value);
  return count;
}

it('a save of the applied state becomes due at a limit on unsaved records, on unsaved bytes, or on the bytes to replay after a crash', () => {
  expect(writesUntilDue(String, 1)).toBe(16_384);
  expect(writesUntilDue(String, 2 ** 20)).toBe(4);
  expect(writesUntilDue(() => 'k', 2 ** 20)).toBe(16);
});

it.each([
  [48, 4],
  [0, 1],
])('with %i MiB beyond a reserve of 16, history that is stored early makes a save due at %i MiB', (spare, due) => {
  const room = { reserveBytes: 16 * 2 ** 20, spareBytes: spare * 2 ** 20 };
  const store = new StagedStore(Object.assign(new MemoryStorage(), room));
  const schedule = new SaveSchedule(options, 0);
  let count = 0;
  while (count < 100 && !schedule.shouldSave(0, store, [])) {
    store.deferEarly(`s/H/${count++}`, new Uint8Array(2 ** 20));
    store.put('l/1', new Uint8Array(1));
    store.takeBatch();
  }
  expect(count).toBe(due);
});

it('a quiet partition is saved although another one is busy', () => {
  const schedule = new SaveSchedule(options, 0);
  const unsaved = { deferredCount: 1, deferredBytes: 1, changedBytes: 1 };
  const isDue = (nowMs: number): boolean =>
    schedule.shouldSave(nowMs, unsaved, [
      {
        state: { applied: nowMs, changedIndex: nowMs },
        appliedDurable: 0,
        log: { storedCommit: nowMs - 1, compactionTarget: () => 0 },
      },
      {
        state: { applied: 5, changedIndex: 5 },
        appliedDurable: 0,
        log: { storedCommit: 4, compactionTarget: () => 0 },
      },
    ]);
  expect([isDue(100), isDue(200)]).toEqual([false, true]);
});
