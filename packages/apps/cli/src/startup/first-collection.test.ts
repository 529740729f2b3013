import { cachedDataVersionTag, setFlagsFromString } from 'node:v8';
import { expect, onTestFinished, test, vi } from 'vitest';
import { collectAtFirstRest, ownHeap } from './first-collection.ts';

/** The seconds at which a node collects in its first minute, if it is busy until `busyMs`. */
function collectionsOf({ busyMs, heapMiB }: { readonly busyMs: number; readonly heapMiB: number }): number[] {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const seconds: number[] = [];
  collectAtFirstRest({
    activeMs: () => Math.min(Date.now(), busyMs),
    usedBytes: () => heapMiB * 2 ** 20,
    collect: () => void seconds.push(Date.now() / 1_000),
  });
  vi.advanceTimersByTime(60_000);
  return seconds;
}

test('a node collects the garbage of its start once, and not while it is busy', () => {
  expect(collectionsOf({ busyMs: 21_000, heapMiB: 50 })).toEqual([30]);
});

test('a node with a large heap does not pause for that collection', () => {
  expect(collectionsOf({ busyMs: 0, heapMiB: 200 })).toEqual([]);
});

test("the collection frees garbage, and leaves V8's flags as the code cache needs them", async () => {
  // A node starts without this flag, but another test in this process may have set it.
  setFlagsFromString('--no-expose-gc');
  const tag = cachedDataVersionTag();
  const garbage = new WeakRef({});
  // A weak reference keeps its target until the end of the current job.
  await new Promise(setImmediate);
  ownHeap.collect();
  expect([garbage.deref(), cachedDataVersionTag()]).toEqual([undefined, tag]);
});
