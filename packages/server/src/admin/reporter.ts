import type { Logger } from 'pino';
import type { ReplicaLike } from '../replica-like.ts';
import { newsOf, type Facts } from './news.ts';

const everyMs = 1_000;

/** `replica` is null until the node has started. */
export function factsOf(status: Facts['status'], replica: ReplicaLike | null, diskWaitsMs: number): Facts {
  const conflictsDropped = replica?.metrics()['conflicts_dropped_total'] ?? 0;
  return { status, regions: replica?.regions() ?? [], diskWaitsMs, conflictsDropped };
}

/** Logs changes of the node's status, starting from `before`. It polls once a second, so it misses shorter changes. */
export function reportNews(before: Facts, facts: () => Facts, log: Logger): NodeJS.Timeout {
  let last = before;
  return setInterval(() => {
    const now = facts();
    for (const { level, text } of newsOf(last, now)) log[level](text);
    last = now;
  }, everyMs).unref();
}
