import { lockStepOf } from '@skerry/api';
import { consistentKeysOf, isQuorumlessWrite } from './forwarding/scope.ts';
import type { NodeContext } from '../node/node-context.ts';
import type { Refusal } from '../node/refusals.ts';
import type { VoterView } from '../regions/voters/voter-view.ts';
import type { OpenRequest } from './open-request.ts';

const checkEveryMs = 10;
/** After this long, a region is probably missing, and the caller should learn of that. */
const waitMsMax = 5_000;

/** When a call stops waiting for the voters. It keeps half of its time for the later stages. */
function waitEndMs({ sinceMs, request }: OpenRequest): number {
  return sinceMs + Math.min(waitMsMax, (request.timeoutMs ?? Number.POSITIVE_INFINITY) / 2);
}

/** Names each key that the request writes together with its client. A read or a lease's renewal has none. */
function writtenKeysOf({ request: { id, operation } }: OpenRequest): string[] {
  const keys = isQuorumlessWrite(operation) ? [operation.key] : consistentKeysOf(operation);
  return id === undefined || typeof keys === 'string' ? [] : keys.map((key) => `${id.client} ${key}`);
}

/**
 * A new cluster serves clients before its regions have met and agreed on the first voters. This class holds the calls that
 * need the voters, and their clients' later writes of the same keys, which must not overtake them.
 */
export class VoterWait {
  readonly #nodeContext: NodeContext;
  readonly #view: VoterView;
  readonly #resume: (open: OpenRequest) => void;
  /** A node that has just started has had no time to reach the other regions, so a short call merely times out. */
  readonly #refusesFromMs: number;
  /** The held calls in order of arrival, under each of their {@link writtenKeysOf}. */
  readonly #queues: Map<string, OpenRequest[]> = new Map();

  constructor(nodeContext: NodeContext, view: VoterView, resume: (open: OpenRequest) => void) {
    this.#nodeContext = nodeContext;
    this.#view = view;
    this.#resume = resume;
    this.#refusesFromMs = nodeContext.now.monoMs + waitMsMax;
  }

  mustWait(open: OpenRequest): boolean {
    return (
      this.#lacksVoters(open) || (this.#queues.size > 0 && writtenKeysOf(open).some((name) => this.#queues.has(name)))
    );
  }

  hold(open: OpenRequest): void {
    // A transaction can follow several queues, which then become one.
    const earlier = writtenKeysOf(open).map((name) => this.#queues.get(name));
    const [queue = [], ...others] = new Set(earlier.filter((one) => one !== undefined));
    const joining = [...others.flatMap((other) => other.splice(0)), open];
    for (const name of joining.flatMap(writtenKeysOf)) this.#queues.set(name, queue);
    for (const one of joining) queue.push(one);
    if (queue.length === 1) this.#releaseWhenDue(queue);
  }

  #releaseWhenDue(queue: readonly OpenRequest[]): void {
    const { monoMs } = this.#nodeContext.now;
    const waiting = queue.filter(({ open }) => open);
    if (waiting.some(this.#lacksVoters) && waiting.every((one) => monoMs < waitEndMs(one)))
      return this.#nodeContext.at(monoMs + checkEveryMs, () => this.#releaseWhenDue(queue));
    for (const name of queue.flatMap(writtenKeysOf)) this.#queues.delete(name);
    for (const one of waiting) this.#resume(one);
  }

  /** Without a leader, this node cannot know which regions have connected, so the call waits like any other. */
  refusalOf(open: OpenRequest): Refusal | null {
    if (!this.#lacksVoters(open) || !this.#view.firstPartition.canPropose) return null;
    if (this.#nodeContext.now.monoMs < this.#refusesFromMs) return null;
    const detail = `the call needs the voting regions, and ${this.#view.missingFounders}`;
    return {
      code: 'UPGRADE_FIRST',
      detail,
      ...(lockStepOf(open.request.operation) !== null && { details: { reason: 'no-voters' } }),
    };
  }

  /** A retry or a `resolve` concerns a write that may be applied already, so a definite refusal would be wrong. */
  readonly #lacksVoters = (open: OpenRequest): boolean => {
    const { request, regionCall, partitions } = open;
    const regions = regionCall?.regions ?? request.regions ?? 1;
    if (regions === 1 || regions === 'reachable' || partitions !== null || waitEndMs(open) < this.#refusesFromMs)
      return false;
    return request.id?.retry !== true && request.operation.kind !== 'resolve' && this.#view.missingFounders !== null;
  };
}
