import type { PartitionId } from '@skerry/base';
import { parseTicket, ticketText, type Answer, type ClientRequest } from '@skerry/api';
import { leaseOrderId, type LeaseOrder } from '../../state/leases/lease-order.ts';
import type { Responder } from '../../node/responder.ts';
import type { NodeContext } from '../../node/node-context.ts';
import { writeAnswer } from '../../writes/answers.ts';
import { leaseKeysIn, withLeaseKeys } from '../../leases/lease-keys.ts';
import type { RequestForwarder } from './request-forwarder.ts';
import { placeholderKey } from './scope.ts';

/** The pauses before an order is forwarded again, after a descendant took its ID for an expired one. */
const retryMsMin = 20;
const retryMsMax = 5_000;

type AnswerWithOrder = Answer & { readonly order: LeaseOrder };

/**
 * Adds the lease order (the decided grant or revocation) to the initial partition's response. The forwarding node
 * passes the order on to the other descendants.
 */
export function withOrder(answer: Answer, { lease, ttlMs, order, atMs }: LeaseOrder): AnswerWithOrder {
  return { ...answer, order: { lease, ttlMs, order, atMs } };
}

function hasOrder(answer: Answer): answer is AnswerWithOrder {
  return 'order' in answer;
}

/**
 * Sends a request to all descendants of an initial partition that has split, and merges their responses. Clients know
 * only the initial partitions, and some requests cannot be routed to a single descendant:
 *
 * - A lease can hold keys in any descendant, so each has a copy (`state/leases/lease-order.ts`).
 * - A ticket, or a receipt from before the split, does not identify its key.
 */
export class DescendantRequests {
  readonly #nodeContext: NodeContext;
  readonly #forwarder: RequestForwarder;
  readonly #regionMs: () => number;

  constructor(nodeContext: NodeContext, forwarder: RequestForwarder, regionMs: () => number) {
    this.#regionMs = regionMs;
    this.#nodeContext = nodeContext;
    this.#forwarder = forwarder;
  }

  ask(request: ClientRequest, partitions: readonly PartitionId[], responder: Responder): void {
    const { operation } = request;
    const startMs = this.#nodeContext.now.monoMs;
    const isForRoot = operation.kind === 'leaseGrant' || operation.kind === 'leaseRevoke';
    const targets = isForRoot ? partitions.slice(0, 1) : partitions;
    this.#askAll(targets, { request, isWanted: responder.isOpen }, (answer) => {
      if (hasOrder(answer)) this.#forwardOrder(answer, { request, partitions, responder, startMs });
      else responder.answer(answer);
    });
  }

  /**
   * Forwards a grant or revocation to the other descendants. The initial partition's decision is final, so no fence
   * stops this. At the deadline the client gets a ticket, and resolving it resumes here.
   */
  #forwardOrder({ order, ...answer }: AnswerWithOrder, { request, partitions, responder, startMs }: Call): void {
    const { options } = this.#nodeContext;
    const [root = 0, ...others] = partitions;
    const { sessionIdleMs } = options.timing;
    const send = (attempt: number): void => {
      // After a refusal, the leaders' retention may be shorter than this node's, so only the current time is safe.
      const times = { regionMs: this.#regionMs(), sessionIdleMs: attempt === 0 ? sessionIdleMs : 1 };
      this.#askAll(others, { request: orderRequest(order, times), isWanted: responder.isOpen }, (result) => {
        if (outcomeOf(result) !== 'SESSION_EXPIRED') return responder.answer(answer);
        this.#nodeContext.at(this.#nodeContext.now.monoMs + Math.min(retryMsMax, retryMsMin * 2 ** attempt), () => {
          if (responder.isOpen()) send(attempt + 1);
        });
      });
    };
    send(0);
    const { operation, id, timeoutMs } = request;
    const name = operation.kind === 'resolve' ? parseTicket(operation.ticket) : id;
    if (timeoutMs === null || name == null) return;
    const ticket = ticketText({ ...name, region: options.region, partition: root });
    const timeoutAnswer = writeAnswer(operation.kind === 'resolve' ? 'resolve' : 'leaseRevoke', ticket, {
      kind: 'undecided',
    });
    this.#nodeContext.atDeadline(startMs + timeoutMs + options.timing.fenceGraceMs, responder.isOpen, () =>
      responder.answer(timeoutAnswer),
    );
  }

  /** Calls `onAnswer` once, as soon as the responses determine the result. */
  #askAll(
    partitions: readonly PartitionId[],
    { request, isWanted }: { readonly request: ClientRequest; readonly isWanted: () => boolean },
    onAnswer: (answer: Answer) => void,
  ): void {
    const answers: (Answer | null)[] = partitions.map(() => null);
    const { kind } = request.operation;
    let isAnswered = false;
    partitions.forEach((partition, at) => {
      const isOpen = (): boolean => !isAnswered && answers[at] === null && isWanted();
      const answer = (given: Answer): void => {
        if (!isOpen()) return;
        answers[at] = given;
        // Only the partition that owns the key can report a final result.
        isAnswered = kind === 'resolve' ? isFinalOutcome(given) : kind === 'receipt' && isFinalReceipt(given);
        if (isAnswered) onAnswer(given);
        else if (answers.every((one) => one !== null)) onAnswer(mergeAnswers(kind, answers));
      };
      this.#forwarder.ask(request, [partition], { isOpen, answer });
    });
  }
}

interface Call {
  readonly request: ClientRequest;
  readonly partitions: readonly PartitionId[];
  readonly responder: Responder;
  readonly startMs: number;
}

function orderRequest(order: LeaseOrder, times: Parameters<typeof leaseOrderId>[1]): ClientRequest {
  const { lease, ttlMs } = order;
  const key = placeholderKey;
  return {
    operation: ttlMs === 0 ? { kind: 'leaseRevoke', lease, key } : { kind: 'leaseGrant', lease, key, ttlMs },
    id: { ...leaseOrderId(order, times), retry: true },
    timeoutMs: null,
  };
}

function isFinalOutcome(answer: Answer): boolean {
  if (hasOrder(answer)) return true;
  if (answer.kind !== 'key' && answer.kind !== 'txn' && answer.kind !== 'program') return false;
  return answer.outcome !== 'notApplied' && answer.outcome !== 'undecided';
}

function isFinalReceipt(answer: Answer): boolean {
  return answer.kind === 'receipt' && answer.state !== 'accepted' && answer.state !== 'unknown';
}

function outcomeOf(answer: Answer): string {
  return answer.kind === 'error' ? answer.code : 'outcome' in answer ? (answer.outcome ?? '') : '';
}

function mergeAnswers(kind: string | undefined, answers: readonly Answer[]): Answer {
  const first = answers[0] as Answer;
  const error = answers.find((one) => one.kind === 'error');
  const withOutcome = (outcome: string): Answer | undefined => answers.find((one) => outcomeOf(one) === outcome);
  switch (kind) {
    case 'receipt':
      return (
        answers.find((one) => one.kind === 'receipt' && (one.state === 'accepted' || one.timeout)) ?? error ?? first
      );
    case 'renewLeases': {
      const renewals = answers.filter((one) => one.kind === 'renewed');
      const ended = [...new Set(renewals.flatMap((one) => one.ended))];
      const timeout = renewals.some((one) => one.timeout);
      return error ?? withLeaseKeys({ kind: 'renewed', ended, timeout }, answers.flatMap(leaseKeysIn));
    }
    default: {
      // A lease has expired if it has expired in any descendant, and is renewed only if all of them renewed it.
      const ended = kind === 'leaseKeepAlive' ? withOutcome('LEASE_NOT_FOUND') : undefined;
      return ended ?? withOutcome('undecided') ?? error ?? withOutcome('notApplied') ?? first;
    }
  }
}

/**
 * True for a sub-request that may be one of several to a partition's descendants. The sending node has already admitted
 * the request.
 */
export function isDescendantRequest({ operation }: ClientRequest): boolean {
  const { kind } = operation;
  if (kind === 'get') return operation.key === placeholderKey;
  return kind === 'resolve' || kind === 'receipt' || kind === 'renewLeases' || kind.startsWith('lease');
}
