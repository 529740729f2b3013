import { Fifo } from '@skerry/base';

/**
 * Node.js runs file operations and asynchronous cryptography in one pool of four threads, in order of arrival. Work for
 * clients may use this many, so that a disk sync never waits behind thousands of signature checks.
 */
const clientThreadsMax = 2;

const waiting = new Fifo<() => void>();
let busyCount = 0;

/** Runs work that a client has caused, and that occupies one thread of the pool at a time. */
export async function withPoolThread<T>(work: () => Promise<T>): Promise<T> {
  if (busyCount < clientThreadsMax) busyCount++;
  else await new Promise<void>((resolve) => waiting.push(resolve));
  try {
    return await work();
  } finally {
    const next = waiting.peek();
    if (next === undefined) busyCount--;
    else {
      waiting.shift();
      next();
    }
  }
}
