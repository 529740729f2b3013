import { assertPresent } from '@skerry/base';
import type { Client } from '@skerry/client';
import type { CallOptions } from './call-options.ts';

/** The connected node's clock. If this machine's clock decided, a wrong one would make a restore skip live values. */
export interface ClusterClock {
  /** False for a value without a deadline. */
  hasPassed(expiresAtMs: number | undefined): boolean;
}

export async function readClusterClock(db: Client, { signal, timeoutMs }: CallOptions): Promise<ClusterClock> {
  const { timeMs } = await db.status({ signal, ...(timeoutMs !== undefined && { timeoutMs }) });
  const offsetMs = assertPresent(timeMs, 'the node reports no time') - db.runtime.nowMs();
  return { hasPassed: (expiresAtMs) => expiresAtMs !== undefined && expiresAtMs <= db.runtime.nowMs() + offsetMs };
}
