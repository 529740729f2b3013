import type { KeyInterval, ProgramStep } from '@skerry/api';
import type { Replica } from '../replica.ts';
import { hiddenRegistersIn } from '../state/expiry/expired-values.ts';

const keysPerCommand = 256;

/** The ranges that a program deletes, whichever way its conditions turn out. */
export function certainDeletesOf(steps: readonly ProgramStep[]): KeyInterval[] {
  const deletes = steps.flatMap((step) => (step.kind === 'delete' && step.onlyIf === undefined ? step.interval : []));
  return deletes.length === steps.length ? deletes : [];
}

/**
 * Deletes all but the last few expired values of these ranges, in small commands. They could otherwise exceed the limit of a
 * range delete, whose caller cannot see them, and so could not choose smaller ranges.
 */
export function afterHiddenDeletes(
  replica: Replica,
  intervals: readonly KeyInterval[],
  wait: { readonly run: () => void; readonly isOpen: () => boolean },
): void {
  const { state, writes } = replica;
  const [interval, ...others] = intervals;
  if (!wait.isOpen()) return;
  if (interval === undefined) return wait.run();
  const keys: string[] = [];
  for (const key of hiddenRegistersIn(state, interval)) if (keys.push(key) === keysPerCommand) break;
  if (keys.length < keysPerCommand) return afterHiddenDeletes(replica, others, wait);
  // The program itself deletes whatever a command leaves behind.
  const tell = (): void => afterHiddenDeletes(replica, [{ ...interval, key: keys.at(-1) as string }, ...others], wait);
  writes.submit({
    command: { kind: 'deleteHidden', id: writes.ownIds.next(), keys },
    keys: [],
    retry: true,
    timeoutMs: null,
    waiter: { open: true, tell },
  });
}
