export interface PoolOptions<Item> {
  /** The maximum number of items in flight. */
  readonly limit: number;
  /** The maximum number of bytes in flight, as measured by `bytesOf`. One item is always allowed. */
  readonly bytesMax?: number;
  readonly bytesOf?: (item: Item) => number;
  /** An `AbortSignal`. */
  readonly signal?: { readonly aborted: boolean; throwIfAborted(): void } | undefined;
}

/**
 * Runs `work` on every item in order, with limited concurrency. After a failure or an abort, starts nothing more, waits
 * for the running work, and then throws the first failure.
 */
export async function forEachLimited<Item>(
  items: Iterable<Item> | AsyncIterable<Item>,
  { limit, bytesMax = Infinity, bytesOf = () => 0, signal }: PoolOptions<Item>,
  work: (item: Item) => Promise<void>,
): Promise<void> {
  const failures: unknown[] = [];
  const running = new Set<Promise<void>>();
  let bytes = 0;
  try {
    for await (const item of items) {
      const own = bytesOf(item);
      while (running.size >= limit || (running.size > 0 && bytes + own > bytesMax)) await Promise.race(running);
      if (failures.length > 0 || signal?.aborted === true) break;
      bytes += own;
      const task = work(item).then(
        () => {
          running.delete(task);
          bytes -= own;
        },
        (error: unknown) => {
          running.delete(task);
          bytes -= own;
          failures.push(error);
        },
      );
      running.add(task);
    }
  } catch (error) {
    failures.push(error);
  }
  await Promise.all(running);
  if (failures.length > 0) throw failures[0];
  signal?.throwIfAborted();
}
