import { isRenewal, type ClientRequest } from '@skerry/api';
import type { Partition } from '../partition.ts';
import { firstPartition, isRegionWide, partitionsSeenBy } from '../placement/scope.ts';
import type { Turn } from '../turn/turn.ts';
import type { OpenRequest } from './open-request.ts';
import { partitionsOf } from './route.ts';

interface HeldRead {
  readonly open: OpenRequest;
  readonly partitions: readonly Partition[];
  readonly untilMs: number;
}

/**
 * Wakes the partitions of a request (see `group/quiet.ts`). A local read then waits for the leader's response, so that it is
 * as fresh as on a busy partition. It waits for at most one ordinary heartbeat, and reports its true staleness either way.
 */
export class WakeStage {
  readonly #turn: Turn;
  readonly #partitions: readonly Partition[];
  readonly #proceed: (open: OpenRequest) => void;
  readonly #heartbeatMs: number;
  #held: HeldRead[] = [];

  constructor(turn: Turn, partitions: readonly Partition[], proceed: (open: OpenRequest) => void) {
    this.#turn = turn;
    this.#partitions = partitions;
    this.#proceed = proceed;
    this.#heartbeatMs = turn.options.timing.heartbeatTicks * turn.options.timing.tickMs;
  }

  enter(open: OpenRequest): void {
    const { operation, timeoutMs, isMonitoring } = open.request;
    const awaited = isMonitoring !== true && isActivity(operation) ? this.#wake(open) : null;
    if (awaited === null || !isLocalRead(operation)) return this.#proceed(open);
    const { now, options } = this.#turn;
    // The wait ends in the first tick after `untilMs`.
    const untilMs = now.monoMs + Math.min(this.#heartbeatMs, (timeoutMs ?? Infinity) / 2) - options.timing.tickMs;
    open.stage = 'wait';
    this.#held.push({ open, partitions: awaited, untilMs });
  }

  /** Returns the partitions whose contact with the leader is about to be refreshed, or null if there are none. */
  #wake(open: OpenRequest): Partition[] | null {
    const turn = this.#turn;
    const isFirstOnly = turn.slices.count === 1 || isRegionWide(open.request.operation);
    let awaited: Partition[] | null = null;
    for (const id of isFirstOnly ? firstPartition : partitionsSeenBy(open.request, partitionsOf(open, turn), turn)) {
      const partition = this.#partitions[id];
      if (partition === undefined) continue;
      if (this.#awaitsContact(partition)) (awaited ??= []).push(partition);
      partition.quiet.wake();
    }
    return awaited;
  }

  #awaitsContact({ quiet, staleness }: Partition): boolean {
    return quiet.awakeMs < this.#heartbeatMs && (staleness.ms ?? 0) > this.#heartbeatMs;
  }

  flush(): void {
    if (this.#held.length === 0) return;
    for (const read of this.#held.splice(0)) {
      const { open, partitions, untilMs } = read;
      if (!open.open) continue;
      if (this.#turn.now.monoMs < untilMs && partitions.some((one) => this.#awaitsContact(one))) this.#held.push(read);
      else {
        open.stage = 'serve';
        this.#proceed(open);
      }
    }
  }
}

/** Monitoring polls `status` and `regions`, which report what the node knows and need no leader. */
function isActivity(operation: ClientRequest['operation']): boolean {
  const { kind } = operation;
  return kind !== 'watch' && kind !== 'changes' && kind !== 'status' && kind !== 'regions' && !isRenewal(operation);
}

function isLocalRead(operation: ClientRequest['operation']): boolean {
  switch (operation.kind) {
    case 'get':
    case 'read':
    case 'list':
    case 'range':
      return !operation.consistent;
    default:
      return false;
  }
}
