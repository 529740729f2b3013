import type { NodeId } from '@skerry/base';
import type { NodeStatus } from '@skerry/replica';
import type { Logger } from 'pino';
import { pollUntil, type OpenRequests } from '@skerry/node';

/** The maximum time that a graceful shutdown spends on transferring leadership. */
export const leadershipTransferMsMax = 1_000;

export interface LeadershipTransferOptions {
  readonly node: NodeId;
  readonly status: () => NodeStatus;
  readonly isStopped: () => boolean;
  readonly log: Logger;
  readonly msMax: number;
}

/**
 * Transfers the leadership of every partition that has other voters, and waits for at most `msMax` until that is done.
 */
export async function transferAllLeadership(
  requests: OpenRequests,
  { node, status, isStopped, log, msMax }: LeadershipTransferOptions,
): Promise<void> {
  const leadsAnyPartition = (): boolean =>
    status().partitions.some(({ leader, voters }) => leader === node && voters.length > 1);
  if (!leadsAnyPartition()) return;
  const operation = { kind: 'transferLeadership', partition: null, to: null } as const;
  requests.ask({ operation, timeoutMs: Math.ceil(msMax) }, null);
  await pollUntil(() => !leadsAnyPartition() || isStopped(), msMax);
  if (leadsAnyPartition()) log.warn('leadership transfer timed out');
}
