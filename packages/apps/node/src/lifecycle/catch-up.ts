import type { OpenRequests } from '../requests/requests.ts';
import { pause, type NodeRuntime } from '../runtime/runtime.ts';

const retryDelayMs = 100;

/**
 * Resolves once this node has applied everything that was committed at the time of the call, because only then does a
 * consistent read of all partitions succeed. If the node is never admitted to the region, it resolves only when
 * `isStopped` returns true.
 */
export async function untilCaughtUp(
  requests: OpenRequests,
  runtime: NodeRuntime,
  isStopped = (): boolean => false,
): Promise<void> {
  const operation = { kind: 'list', prefix: '', after: '', limit: 1, consistent: true, keysOnly: true } as const;
  while (!isStopped() && (await requests.ask({ operation, timeoutMs: null }, null).answer).kind !== 'list')
    await pause(retryDelayMs, runtime);
}
