import type { Answer, ClientRequest } from '@skerry/api';
import type { ReplicaContext } from '../group/replica-context.ts';
import type { Renewal, RenewalsResult } from '../state/leases/renewal-commands.ts';
import { writeAnswer } from '../writes/answers.ts';
import { ProxyWaiter } from '../writes/proxy-waiter.ts';
import type { WriteOutcome, WriteWaiter } from '../writes/waiting-writes.ts';
import { RenewalWait } from './renewal-wait.ts';
import type { Writes } from '../writes/writes.ts';

/** A command takes no further request once it has this many renewals, which keeps its entry short to apply. */
const commandRenewalsMax = 1_024;

/** Only a server sets this field; see {@link Renewal.authorizedAtMs}. */
export type RenewalRequest = ClientRequest & { readonly authorizedAtMs?: number };

interface RenewalCaller {
  readonly open: boolean;
  answer(answer: Answer): void;
}

interface WaitingRequest {
  readonly request: RenewalRequest;
  readonly leases: readonly string[];
  readonly caller: RenewalCaller;
  readonly arrivedMs: number;
}

type RenewingReplica = ReplicaContext & {
  readonly writes: Writes;
  readonly proposals: { readonly renewalWait: RenewalWait };
};

/**
 * The leases of a request that can share a command with others, or null. A shared renewal leaves no result under its own
 * write ID, so a caller that may ask for that result needs a command of its own (I8).
 */
export function sharedLeasesOf(request: ClientRequest): readonly string[] | null {
  const { operation, id, timeoutMs, needsTicket = timeoutMs !== null } = request;
  if (operation.kind === 'renewLeases') return operation.leases.length > 0 ? operation.leases : null;
  const isShared = operation.kind === 'leaseKeepAlive' && !needsTicket && id !== undefined;
  return isShared && id.idempotency === undefined ? [operation.lease] : null;
}

/**
 * Collects the renewals that this node receives for one partition, and submits those of one wait as a single write. A
 * renewal may be applied twice, so a batch without a result simply returns to the queue.
 */
export class Renewals {
  readonly forwardWait: RenewalWait;
  readonly #replica: RenewingReplica;
  /** In order of arrival, like each batch. */
  #queue: WaitingRequest[] = [];
  /** The batches that were submitted, and have no result yet. */
  readonly #batches: Map<WriteWaiter, readonly WaitingRequest[]> = new Map();
  /** The time of the one timer that serves the timeouts of all requests. */
  #timeoutAtMs: number = Number.POSITIVE_INFINITY;

  constructor(replica: RenewingReplica) {
    this.#replica = replica;
    this.forwardWait = new RenewalWait(replica, 'forward');
  }

  /** The wait of the queue through which this node's commands leave: for an entry, or for a message to the leader. */
  get #wait(): RenewalWait {
    return this.#replica.isLeader ? this.#replica.proposals.renewalWait : this.forwardWait;
  }

  get queuedCount(): number {
    return this.#queue.length;
  }

  /** The monotonic time at which the oldest open request arrived, or null if there is none. */
  get oldestArrivalMs(): number | null {
    let oldestMs = this.#queue.find(isOpen)?.arrivedMs ?? Number.POSITIVE_INFINITY;
    for (const batch of this.#batches.values())
      oldestMs = Math.min(oldestMs, batch.find(isOpen)?.arrivedMs ?? oldestMs);
    return oldestMs === Number.POSITIVE_INFINITY ? null : oldestMs;
  }

  add(request: RenewalRequest, leases: readonly string[], caller: RenewalCaller): void {
    const { nodeContext } = this.#replica;
    const waiting = { request, leases, caller, arrivedMs: nodeContext.now.monoMs };
    this.#queue.push(waiting);
    const hasNewTimer = this.#timeOutBy(deadlineOf(waiting));
    if (this.#wait.addShared(leases) && !hasNewTimer) nodeContext.batchedRenewalCount += leases.length;
  }

  /** Submits the queued renewals, if there is a leader that can commit them. */
  submit(): void {
    if (this.#queue.length === 0 || !this.#replica.canPropose) return;
    const queue = this.#queue.filter(isOpen);
    this.#queue = [];
    const waitMs = this.#wait.remainingMs;
    let renewals: Renewal[] = [];
    let first = 0;
    for (let at = 0; at < queue.length; at++) {
      const { leases, request } = queue[at] as WaitingRequest;
      for (const lease of leases) renewals.push({ lease, authorizedAtMs: request.authorizedAtMs ?? 0 });
      if (renewals.length < commandRenewalsMax && at < queue.length - 1) continue;
      this.#replica.writes.submit({
        command: { kind: 'leaseRenewals', id: this.#replica.writes.ownIds.next(), waitMs, endedByMs: 0, renewals },
        keys: [],
        retry: true,
        timeoutMs: null,
        waiter: this.#waiterOf(queue.slice(first, at + 1)),
      });
      if (this.#replica.isLeader) this.#replica.writes.send();
      renewals = [];
      first = at + 1;
    }
  }

  /** Takes back all batches, so that the next leader gets only the renewals that are still wanted, and does not hold them. */
  recall(): void {
    for (const [waiter, batch] of this.#batches) {
      waiter.open = false;
      this.#requeue(batch);
    }
    this.#batches.clear();
    if (this.#queue.length > 0) this.#wait.end();
  }

  /** Forgets the requests that were canceled or have timed out. */
  prune(): void {
    if (!this.#queue.every(isOpen)) this.#queue = this.#queue.filter(isOpen);
    for (const waiter of this.#batches.keys()) if (!waiter.open) this.#batches.delete(waiter);
  }

  #waiterOf(batch: readonly WaitingRequest[]): WriteWaiter {
    const onOutcome = (outcome: WriteOutcome): void => {
      this.#batches.delete(waiter);
      // A later batch has overtaken this one, or its entry came in a snapshot.
      if (outcome.kind === 'error' && outcome.code === 'SEQUENCE_ANSWERED') return this.#requeue(batch);
      const results = (outcome as Partial<RenewalsResult>).ofRenewals ?? [];
      let at = 0;
      for (const waiting of batch) respond(waiting, results.slice(at, (at += waiting.leases.length)));
    };
    const waiter = new ProxyWaiter(() => batch.some(isOpen), onOutcome);
    this.#batches.set(waiter, batch);
    return waiter;
  }

  #requeue(batch: readonly WaitingRequest[]): void {
    const { nodeContext, id } = this.#replica;
    this.#queue = [...batch, ...this.#queue].sort((a, b) => a.arrivedMs - b.arrivedMs);
    this.#wait.end();
    // This turn's flush has already sent its writes.
    nodeContext.at(nodeContext.now.monoMs, () => nodeContext.schedule.markBusy(id));
  }

  /** Returns true if it needed a new timer. */
  #timeOutBy(atMs: number): boolean {
    if (atMs >= this.#timeoutAtMs) return false;
    this.#timeoutAtMs = atMs;
    const isCurrent = (): boolean => this.#timeoutAtMs === atMs;
    this.#replica.nodeContext.atDeadline(atMs, isCurrent, () => {
      if (isCurrent()) this.#timeOut();
    });
    return true;
  }

  #timeOut(): void {
    let nextMs = (this.#timeoutAtMs = Number.POSITIVE_INFINITY);
    for (const waiting of [this.#queue, ...this.#batches.values()].flat().filter(isOpen)) {
      if (deadlineOf(waiting) <= this.#replica.nodeContext.now.monoMs) respond(waiting, []);
      else nextMs = Math.min(nextMs, deadlineOf(waiting));
    }
    this.#timeOutBy(nextMs);
  }
}

function isOpen({ caller }: WaitingRequest): boolean {
  return caller.open;
}

function deadlineOf({ arrivedMs, request }: WaitingRequest): number {
  return arrivedMs + (request.timeoutMs ?? Number.POSITIVE_INFINITY);
}

/** A failed renewal is never reported as `notApplied`, because an earlier batch may have had it too. */
const undecided: Answer = { kind: 'lease', timeout: true, outcome: 'undecided', ttlMs: 0 };

function respond({ request, leases, caller }: WaitingRequest, outcomes: readonly WriteOutcome[]): void {
  if (request.operation.kind === 'renewLeases') return caller.answer(renewedAnswer(leases, outcomes));
  const outcome = outcomes[0];
  const isDecided = outcome !== undefined && outcome.kind !== 'notApplied';
  caller.answer(isDecided ? writeAnswer('leaseKeepAlive', '', outcome) : undecided);
}

/** The response to `renewLeases`. A lease without an outcome has timed out. */
function renewedAnswer(leases: readonly string[], outcomes: readonly WriteOutcome[]): Answer {
  const ended: string[] = [];
  let timeout = false;
  for (const [at, lease] of leases.entries()) {
    const outcome = outcomes[at];
    if (outcome?.kind === 'error' && outcome.code === 'LEASE_NOT_FOUND') ended.push(lease);
    else if (outcome?.kind !== 'lease' && outcome?.kind !== 'leaseAt') timeout = true;
  }
  return { kind: 'renewed', ended, timeout };
}
