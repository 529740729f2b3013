import { registerValue } from '@skerry/crdt';
import type { NodeLimits } from '../node/core-api.ts';
import { hasTypedSteps, type TxnOperation, type WriteOperation } from '@skerry/api';
import { isReadOnly, txnCommands, type TxnCommand } from '../state/transactions/commands.ts';
import type { StateMachine } from '../state/state-machine.ts';
import type { WriteWaiter, WriteOutcome } from '../writes/waiting-writes.ts';
import { limitExceededMessage, type Refusal } from '../node/refusals.ts';
import type { ReadParticipant } from './ticket-resolver.ts';

/**
 * Returns a refusal if the transaction would read more than `txnReadBytesMax`, and otherwise null. The limit exists
 * because the response is one message, which every node keeps until the client has it. The check uses the current value
 * sizes before the proposal: once in the log, a transaction must behave the same on all nodes, whatever their limits.
 * A transaction with typed steps carries the limit into the log instead (see {@link withReadLimit}).
 */
export function refusalOfReads(
  { then, otherwise }: Extract<WriteOperation, { kind: 'txn' }>,
  state: Pick<StateMachine, 'read'>,
  { txnReadBytesMax, valueBytesMax }: Pick<NodeLimits, 'txnReadBytesMax' | 'valueBytesMax'>,
): Refusal | null {
  if (hasTypedSteps({ then, otherwise })) return null;
  const sizes = new Map<string, number>();
  const sizeOf = (key: string): number => {
    const known = sizes.get(key);
    if (known !== undefined) return known;
    const size = registerValue(state.read(key)?.value ?? null)?.length ?? 0;
    sizes.set(key, size);
    return size;
  };
  const bytesOf = (operations: readonly TxnOperation[]): number => {
    const reads = operations.filter(({ kind }) => kind === 'get');
    // So few reads cannot exceed the limit, even with values of the maximum size.
    if (reads.length * valueBytesMax <= txnReadBytesMax) return 0;
    // A read returns the transaction's own write, which a small request can read hundreds of times.
    const written = new Map<string, number>();
    let sum = 0;
    for (const one of operations) {
      if (one.kind === 'get') sum += written.get(one.key) ?? sizeOf(one.key);
      else written.set(one.key, one.kind === 'set' ? one.value.length : 0);
    }
    return sum;
  };
  const bytes = Math.max(bytesOf(then), bytesOf(otherwise));
  if (bytes <= txnReadBytesMax) return null;
  const detail = `${limitExceededMessage(`the transaction reads ${bytes} bytes`, 'txnReadBytesMax', { txnReadBytesMax })}, or read large values with get or in several transactions`;
  return { code: 'TXN_TOO_LARGE', detail };
}

export function withReadLimit(command: TxnCommand, { txnReadBytesMax }: NodeLimits): TxnCommand {
  return hasTypedSteps(command) ? { ...command, added: { readBytesMax: txnReadBytesMax } } : command;
}

/**
 * Makes the retry of a read-only transaction read again if its result is no longer stored. Such a transaction goes
 * through the log like any other, but a large result is not kept for retries. The new read sees everything that was
 * committed when the retry arrived.
 */
export function rereadIfResultDropped(
  replica: Pick<ReadParticipant, 'lockedKeyReads' | 'state' | 'nodeContext'>,
  command: TxnCommand,
  { waiter, timeoutMs }: { readonly waiter: WriteWaiter; readonly timeoutMs: number | null },
): void {
  if (!isReadOnly(command)) return;
  const tell = waiter.tell.bind(waiter);
  waiter.tell = (outcome) => {
    if (outcome.kind !== 'error' || outcome.code !== 'SEQUENCE_ANSWERED') return tell(outcome);
    let isOpen = true;
    const finish = (last: WriteOutcome): void => {
      if (isOpen) tell(last);
      isOpen = false;
    };
    const { nodeContext, lockedKeyReads } = replica;
    const keys = new Set([...command.compares, ...command.then, ...command.otherwise].map(({ key }) => key));
    const run = (): void => finish(txnCommands.txn.answer(replica.state, command));
    lockedKeyReads.whenReadable((key) => keys.has(key), { run, isOpen: () => isOpen });
    if (timeoutMs !== null)
      nodeContext.atDeadline(
        nodeContext.now.monoMs + timeoutMs,
        () => isOpen,
        () => finish({ kind: 'timedOut' }),
      );
  };
}
