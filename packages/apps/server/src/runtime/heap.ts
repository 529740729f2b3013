import { getHeapStatistics } from 'node:v8';

/*
 * Limits on the memory that a node uses for requests. They scale with the heap size, which `--max-old-space-size` sets.
 */

/** A front end needs up to half of this for each key of a response while it encodes the response. */
export const heapBytesPerKey = 2_048;
export const rollbackHeapShare = 0.25;

/** The most keys in the response to one etcd range or Consul listing. */
export function intervalKeysMax(): number {
  return Math.floor(getHeapStatistics().heap_size_limit / heapBytesPerKey);
}

/** The memory that all HTTP rollbacks may hold together. */
export function rollbackBytesMax(): number {
  return Math.floor(getHeapStatistics().heap_size_limit * rollbackHeapShare);
}
