import pLimit from 'p-limit';

/**
 * Node.js runs file operations and asynchronous cryptography in one pool of four threads, in order of arrival. Work for
 * clients may use this many, so that a disk sync never waits behind thousands of signature checks.
 */
const clientThreadsMax = 2;

/** Runs work that a client has caused, and that occupies one thread of the pool at a time. */
export const withPoolThread: <T>(work: () => Promise<T>) => Promise<T> = pLimit(clientThreadsMax);
