import type { Logger } from 'pino';
import type { ReplicaLike } from '../replica-like.ts';
import { newsOf, type Facts } from './news.ts';

const everyMs = 1_000;

/** `replica` is null until the node has started. */
export function factsOf(status: Facts['status'], replica: ReplicaLike | null, diskWaitsMs: number): Facts {
  const conflictsDropped = replica?.metrics()['conflicts_dropped_total'] ?? 0;
  return { status, regions: replica?.regions() ?? [], diskWaitsMs, conflictsDropped };
}

/** Logs what changes around the node, starting from `before`. It looks once a second, so it misses whatever is shorter. */
export function reportNews(before: Facts, facts: () => Facts, log: Logger): NodeJS.Timeout {
  let last = before;
  return setInterval(() => {
    const now = facts();
    for (const { level, text } of newsOf(last, now)) log[level](text);
    last = now;
  }, everyMs).unref();
}
