import { isRenewal, type ClientRequest } from '@skerry/api';
import type { Replica } from '../replica.ts';
import { firstPartition, isRegionWide, partitionsSeenBy } from './forwarding/scope.ts';
import type { NodeContext } from '../node/node-context.ts';
import type { OpenRequest } from './open-request.ts';
import { partitionsOf } from './route.ts';

interface HeldRead {
  readonly open: OpenRequest;
  readonly replicas: readonly Replica[];
  readonly untilMs: number;
}

/**
 * Wakes the partitions of a request (see `group/quiet.ts`). A local read then waits for the leader's response, so that it is
 * as fresh as on a busy partition. It waits for at most one ordinary heartbeat, and reports its true staleness either way.
 */
export class WakeStage {
  readonly #nodeContext: NodeContext;
  readonly #replicas: readonly Replica[];
  readonly #proceed: (open: OpenRequest) => void;
  readonly #heartbeatMs: number;
  #held: HeldRead[] = [];

  constructor(nodeContext: NodeContext, replicas: readonly Replica[], proceed: (open: OpenRequest) => void) {
    this.#nodeContext = nodeContext;
    this.#replicas = replicas;
    this.#proceed = proceed;
    this.#heartbeatMs = nodeContext.options.timing.heartbeatTicks * nodeContext.options.timing.tickMs;
  }

  enter(open: OpenRequest): void {
    const { operation, timeoutMs, isMonitoring } = open.request;
    const awaited = isMonitoring !== true && isActivity(operation) ? this.#wake(open) : null;
    if (awaited === null || !isLocalRead(operation)) return this.#proceed(open);
    const { now, options } = this.#nodeContext;
    // The wait ends in the first tick after `untilMs`.
    const untilMs = now.monoMs + Math.min(this.#heartbeatMs, (timeoutMs ?? Infinity) / 2) - options.timing.tickMs;
    open.stage = 'wait';
    this.#held.push({ open, replicas: awaited, untilMs });
  }

  /** Returns the partitions whose contact with the leader is about to be refreshed, or null if there are none. */
  #wake(open: OpenRequest): Replica[] | null {
    const nodeContext = this.#nodeContext;
    const isFirstOnly = nodeContext.slices.count === 1 || isRegionWide(open.request.operation);
    let awaited: Replica[] | null = null;
    for (const id of isFirstOnly
      ? firstPartition
      : partitionsSeenBy(open.request, partitionsOf(open, nodeContext), nodeContext)) {
      const replica = this.#replicas[id];
      if (replica === undefined) continue;
      if (this.#awaitsContact(replica)) (awaited ??= []).push(replica);
      replica.quiet.wake();
    }
    return awaited;
  }

  #awaitsContact({ quiet, staleness }: Replica): boolean {
    return quiet.msSinceQuiet < this.#heartbeatMs && (staleness.ms ?? 0) > this.#heartbeatMs;
  }

  flush(): void {
    if (this.#held.length === 0) return;
    for (const read of this.#held.splice(0)) {
      const { open, replicas, untilMs } = read;
      if (!open.open) continue;
      if (this.#nodeContext.now.monoMs < untilMs && replicas.some((one) => this.#awaitsContact(one)))
        this.#held.push(read);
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
