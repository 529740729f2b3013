import { performance } from 'node:perf_hooks';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

const windowMs = 5_000;
/** A node rests if its event loop had work for less than this share of a window. */
const restingShare = 0.1;
/** The collection blocks the node for about 1 ms per MiB, and a longer pause could cause an election. */
const heapBytesMax = 80 * 2 ** 20;

export interface OwnHeap {
  /** The time for which the event loop has had work since the start. */
  readonly activeMs: () => number;
  readonly usedBytes: () => number;
  readonly collect: () => void;
}

export const ownHeap: OwnHeap = {
  activeMs: () => performance.eventLoopUtilization().active,
  usedBytes: () => getHeapStatistics().used_heap_size,
  collect: () => {
    const collector = globalThis.gc ?? exposedCollector();
    collector();
    // Only this flavor returns the freed pages to the system immediately, but in Node.js 20 the call collects only young objects.
    collector({ type: 'major', execution: 'sync', flavor: 'last-resort' });
  },
};

/** Collects the garbage of the start when the node first rests. An idle node allocates so little that V8 would keep it for a long time. */
export function collectAtFirstRest(heap: OwnHeap = ownHeap): void {
  let activeMs = heap.activeMs();
  const timer = setInterval(() => {
    const before = activeMs;
    activeMs = heap.activeMs();
    if (activeMs - before >= restingShare * windowMs) return;
    clearInterval(timer);
    if (heap.usedBytes() <= heapBytesMax) heap.collect();
  }, windowMs).unref();
}

/** The flag is reset, because the code cache is saved only with the flags of the start. */
function exposedCollector(): NodeJS.GCFunction {
  setFlagsFromString('--expose-gc');
  const collector = runInNewContext('gc') as NodeJS.GCFunction;
  setFlagsFromString('--no-expose-gc');
  return collector;
}
