import {
  programWrites,
  programAccesses,
  type ClientRequest,
  type ProgramOperation,
  type KeyInterval,
  type ProgramStep,
} from '@skerry/api';
import { assertPresent, Fifo } from '@skerry/base';
import type { Replica } from '../replica.ts';
import { consistentKeysOf } from './forwarding/scope.ts';
import { whenLinearized } from '../reads/lists.ts';
import { commandIdOf } from '../state/retries/command-id.ts';
import {
  readProgram,
  severalPartitionsRejection,
  historyDisabledRejection,
} from '../state/transactions/program/commands.ts';
import { needsScan } from '../state/transactions/program/shape.ts';
import type { NodeContext } from '../node/node-context.ts';
import { writeAnswer } from '../writes/answers.ts';
import { withNote } from '../writes/to-command.ts';
import { spaceRefusalOf } from '../group/space.ts';
import { needsSpace } from '../writes/needs-space.ts';
import type { OpenRequest } from './open-request.ts';
import type { Refusal } from '../node/refusals.ts';
import { hiddenRegistersIn } from '../state/expiry/expired-values.ts';

const keysPerCommand = 256;

/** Why the region cannot run programs; null if it can. Only the log knows whether a retry took effect before a split. */
function refusalOfRegion(nodeContext: NodeContext, { id }: ClientRequest): Refusal | null {
  const isRetry = id?.retry === true;
  return nodeContext.slices.roots > 1 || (nodeContext.slices.isSplit && !isRetry) ? severalPartitionsRejection : null;
}

function intervalsOf({ steps }: ProgramOperation): KeyInterval[] {
  return programAccesses(steps).map(({ interval }) => interval);
}

/**
 * Serves programs: lists of steps that run atomically, in one revision (see `ProgramOperation`). A program that can
 * write becomes a command, and any other reads this node's replica without a log entry. Every node hosts partition 0,
 * so a program is forwarded only while that replica is out of service.
 */
export class Programs {
  readonly #nodeContext: NodeContext;
  readonly #replicas: readonly Replica[];
  /** Reads that may take long. They share the time of a turn with other work, and the limit on open requests bounds their number. */
  readonly #scans: Fifo<() => void> = new Fifo();

  constructor(nodeContext: NodeContext, replicas: readonly Replica[]) {
    this.#nodeContext = nodeContext;
    this.#replicas = replicas;
  }

  get isBehind(): boolean {
    return this.#scans.size > 0;
  }

  serve(open: OpenRequest, operation: ProgramOperation, request: ClientRequest): Refusal | null {
    const refusal = refusalOfRegion(this.#nodeContext, request);
    if (refusal !== null) return refusal;
    if (programWrites(operation.steps)) return this.#write(open, operation, request);
    this.#read(open, operation, request.timeoutMs);
    return null;
  }

  flush(): void {
    for (let scan = this.#scans.peek(); scan !== undefined; scan = this.#scans.peek()) {
      this.#scans.shift();
      scan();
      if (!this.#nodeContext.hasTime()) return;
    }
  }

  get #replica(): Replica {
    return assertPresent(this.#replicas[0], 'every node has partition 0');
  }

  #write(open: OpenRequest, operation: ProgramOperation, request: ClientRequest): Refusal | null {
    const { id, timeoutMs } = request;
    const { steps } = operation;
    const replica = this.#replica;
    if (id === undefined)
      return { code: 'BAD_REQUEST', detail: 'a write must include a client ID and a sequence number' };
    // A region that never had history would reject the command, so it is not proposed. In all other cases the log
    // decides, because this node may lag.
    const { history, wantsHistory } = replica.regionState;
    if (history.generation === 0 && !wantsHistory && !id.retry) return historyDisabledRejection;
    const space = { needsSpace: needsSpace(operation) };
    const noSpace = id.retry ? null : spaceRefusalOf(replica, space);
    if (noSpace !== null) return { code: 'STORAGE_FULL', detail: noSpace };
    const keys = consistentKeysOf(operation);
    const submit = (leftMs: number | null): void =>
      replica.writes.submit({
        command: { kind: 'program', id: commandIdOf(withNote(id, request)), steps },
        keys: typeof keys === 'string' ? replica.pending.keysWithPrefix(keys) : keys,
        retry: id.retry,
        timeoutMs: leftMs,
        waiter: open,
        needsSpace: space.needsSpace,
      });
    if (typeof keys === 'string' && !id.retry && replica.state.header.expiry !== undefined)
      this.#afterExpiries(open, operation, { timeoutMs, submit });
    else submit(timeoutMs);
    return null;
  }

  /** The command would handle all expired values of its ranges within one entry, so smaller steps go first. */
  #afterExpiries(
    open: OpenRequest,
    operation: ProgramOperation,
    { timeoutMs, submit }: { readonly timeoutMs: number | null; readonly submit: (leftMs: number | null) => void },
  ): void {
    const nodeContext = this.#nodeContext;
    const untilMs = nodeContext.now.monoMs + (timeoutMs ?? 0);
    let isSubmitted = false;
    const isOpen = (): boolean => open.open && !isSubmitted;
    const run = (): void => {
      isSubmitted = true;
      submit(timeoutMs === null ? null : Math.max(0, untilMs - nodeContext.now.monoMs));
    };
    const deleteHidden = (): void =>
      afterHiddenDeletes(this.#replica, certainDeletesOf(operation.steps), { run, isOpen });
    this.#replica.expiryBarrier.whenPublished(intervalsOf(operation), { run: deleteHidden, isOpen });
    if (timeoutMs === null) return;
    nodeContext.atDeadline(untilMs, isOpen, () => {
      if (isOpen()) open.answer(writeAnswer('program', '', { kind: 'timedOut' }));
    });
  }

  #read(open: OpenRequest, operation: ProgramOperation, timeoutMs: number | null): void {
    const { steps } = operation;
    const { answer, isOpen } = open.responder();
    const read = (): void => {
      if (isOpen()) answer(writeAnswer('program', '', readProgram(this.#replica.state, steps)));
    };
    const run = needsScan(steps) ? (): void => this.#scans.push(read) : read;
    if (operation.consistent)
      whenLinearized([this.#replica], consistentKeysOf(operation), {
        run,
        isOpen,
        revisionsIn: intervalsOf(operation),
      });
    else run();
    if (timeoutMs !== null && isOpen())
      this.#nodeContext.atDeadline(this.#nodeContext.now.monoMs + timeoutMs, isOpen, () =>
        answer(writeAnswer('program', '', { kind: 'timedOut' })),
      );
  }
}

/** The ranges that a program deletes, whichever way its conditions turn out. */
function certainDeletesOf(steps: readonly ProgramStep[]): KeyInterval[] {
  const deletes = steps.flatMap((step) => (step.kind === 'delete' && step.onlyIf === undefined ? step.interval : []));
  return deletes.length === steps.length ? deletes : [];
}

/**
 * Deletes all but the last few expired values of these ranges, in small commands. They could otherwise exceed the limit of a
 * range delete, whose caller cannot see them, and so could not choose smaller ranges.
 */
function afterHiddenDeletes(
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
