/*
 * Divides a node's memory limit. An eighth stays for memory outside the heaps, each of the four workers gets an eighth, and the
 * node's heap gets the rest. No share is ever larger than without a limit.
 */

const mebibyte = 2 ** 20;
const workerCount = 4;
/** A worker needs the minimum for small documents and values. The maximum is the default of its setting. */
const workerBytes = { min: 64 * mebibyte, max: 512 * mebibyte };
/** A node needs this much heap to replicate a full batch, so a lower limit would only end it sooner. */
const heapBytesMin = 96 * mebibyte;
/** V8's young generation consists of three semi-spaces. The maximum is that of Node.js 20. */
const semiSpace = { count: 3, shareOfHeap: 1 / 48, mebibytesMin: 2, mebibytesMax: 16 };

export interface NodeMemory {
  /** The limit for the node and its workers together. */
  readonly limitBytes: number;
  /** The size of the node's heap, including its young generation. */
  readonly heapBytes: number;
}

/** The options of Node.js that shrink the heap to its share. There are none if it fits already. */
export function heapOptions({ limitBytes, heapBytes }: NodeMemory): string[] {
  const workersBytes = workerCount * Math.min(limitBytes / 8, workerBytes.max);
  const shareBytes = Math.max(usableBytes(limitBytes) - workersBytes, heapBytesMin);
  if (heapBytes <= shareBytes) return [];
  const heapMiB = Math.floor(shareBytes / mebibyte);
  const semiMiB = clamp(
    powerOfTwoBelow(heapMiB * semiSpace.shareOfHeap),
    semiSpace.mebibytesMin,
    semiSpace.mebibytesMax,
  );
  return [`--max-old-space-size=${heapMiB - semiSpace.count * semiMiB}`, `--max-semi-space-size=${semiMiB}`];
}

/** The default memory limit of each worker: a quarter of what the node's actual heap leaves. */
export function workerMemoryBytes({ limitBytes, heapBytes }: NodeMemory): number {
  const leftMiB = Math.floor((usableBytes(limitBytes) - heapBytes) / workerCount / mebibyte);
  return clamp(leftMiB * mebibyte, workerBytes.min, workerBytes.max);
}

function usableBytes(limitBytes: number): number {
  return (limitBytes * 7) / 8;
}

/** V8 rounds a semi-space up to a power of two. */
function powerOfTwoBelow(value: number): number {
  return 2 ** Math.floor(Math.log2(value));
}

function clamp(value: number, min: number, max: number): number {
  return Math.min(Math.max(value, min), max);
}
