import type { Answer } from '@skerry/api';
import type { Responder } from '../node/responder.ts';
import type { Admin } from '../members/admin.ts';
import { frontEndIn } from '../regions/lock-regions.ts';
import type { Refusal } from '../node/refusals.ts';
import type { ReplicaContext } from '../group/replica-context.ts';

const pollMs = 20;

export interface HistorySwitchParts {
  /** Partition 0. */
  readonly first: ReplicaContext;
  readonly admin: Admin;
  /** Makes a consistent read of every partition's history status. */
  readonly status: (responder: Responder) => void;
}

/**
 * Enables or disables history in partition 0, which the other partitions follow. Responds with the status once all have
 * switched.
 */
export function switchHistory(
  { first, admin, status }: HistorySwitchParts,
  isEnabled: boolean,
  { timeoutMs, responder }: { readonly timeoutMs: number | null; readonly responder: Responder },
): Refusal | null {
  const { nodeContext } = first;
  const frontEnd = isEnabled ? null : frontEndIn([nodeContext.options.region], first);
  if (frontEnd !== null)
    return {
      code: 'BAD_REQUEST',
      detail: `${frontEnd} serves the etcd or Consul API, which requires history. First restart every such node without etcdPort and consulPort`,
    };
  let finalStatus: Answer | null = null;
  const poll = (): void =>
    status({
      isOpen: responder.isOpen,
      answer(answer) {
        if (answer.kind === 'historyStatus' && answer.partitions.every(({ enabled }) => enabled === isEnabled))
          finalStatus = answer;
        else nodeContext.at(nodeContext.now.monoMs + pollMs, () => responder.isOpen() && poll());
      },
    });
  const act = (): void => {
    const { generation, isEnabled: now } = first.regionState.history;
    const bytesMax = Math.floor(nodeContext.options.limits.historyBytesMax / nodeContext.slices.count);
    if (now !== isEnabled) admin.propose({ kind: 'historySwitch', generation: generation + 1, isEnabled, bytesMax });
  };
  const answer = (fallback: Answer): void => responder.answer(finalStatus ?? fallback);
  admin.retryUntil({
    isDone: () => finalStatus !== null,
    act,
    timeoutMs,
    responder: { isOpen: responder.isOpen, answer },
  });
  poll();
  return null;
}
