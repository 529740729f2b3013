import type { Replica } from '../replica.ts';
import { isAtLeast } from '../state/cluster-version.ts';
import { clearsHidden } from '../state/commands/hidden-values.ts';
import { storedValueAt } from '../state/machine.ts';
import { tell, type WriteRequest } from '../writes/waiting-writes.ts';

/**
 * Submits a write that must not clear a hidden value. Below cluster version 0.8, the command cannot carry that condition,
 * so this replica checks it in advance, and misses a value that expires before the commit.
 */
export function submitSparingHidden({ state, nodeContext, writes }: Replica, write: WriteRequest): void {
  const { command, waiter } = write;
  if (command.kind !== 'set' && command.kind !== 'update' && command.kind !== 'restore') return writes.submit(write);
  if (isAtLeast(nodeContext.versions.cluster, 8))
    return writes.submit({ ...write, command: { ...command, added: { sparesHidden: true } } });
  const timeMs = Math.max(state.values.expiry.timeMs, nodeContext.clocks.wallMs());
  if (clearsHidden(command, storedValueAt(state, command.key), timeMs)) tell(waiter, { kind: 'hidden' });
  else writes.submit(write);
}
