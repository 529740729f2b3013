import type { ClientId } from '@skerry/base';
import type { NodeContext } from '../turn/node-context.ts';
import type { Refusal } from '../validation/refusals.ts';
import type { VoterView } from '../voters/voter-view.ts';
import type { OpenRequest } from './open-request.ts';

const checkEveryMs = 10;
/** After this long, a region is probably missing, and the caller should learn of that. */
const waitMsMax = 5_000;

/** When a call stops waiting for the voters. It keeps half of its time for the later stages. */
function waitEndMs({ sinceMs, request }: OpenRequest): number {
  return sinceMs + Math.min(waitMsMax, (request.timeoutMs ?? Number.POSITIVE_INFINITY) / 2);
}

/**
 * A new cluster serves clients before its regions have met and agreed on the first voters. This class holds the calls that
 * need the voters, and the later writes of their clients, which must not overtake them.
 */
export class VoterWait {
  readonly #nodeContext: NodeContext;
  readonly #view: VoterView;
  readonly #resume: (open: OpenRequest) => void;
  /** A node that has just started has had no time to reach the other regions, so a short call merely times out. */
  readonly #refusesFromMs: number;
  readonly #held: Map<ClientId | undefined, OpenRequest[]> = new Map();

  constructor(nodeContext: NodeContext, view: VoterView, resume: (open: OpenRequest) => void) {
    this.#nodeContext = nodeContext;
    this.#view = view;
    this.#resume = resume;
    this.#refusesFromMs = nodeContext.now.monoMs + waitMsMax;
  }

  mustWait(open: OpenRequest): boolean {
    const { id } = open.request;
    return (id !== undefined && this.#held.size > 0 && this.#held.has(id.client)) || this.#lacksVoters(open);
  }

  hold(open: OpenRequest): void {
    const client = open.request.id?.client;
    if (this.#held.get(client)?.push(open) !== undefined) return;
    const held = [open];
    this.#held.set(client, held);
    const nodeContext = this.#nodeContext;
    const isOver = (one: OpenRequest): boolean => nodeContext.now.monoMs >= waitEndMs(one);
    const check = (): void => {
      if (held.some(this.#lacksVoters) && !held.some(isOver))
        return nodeContext.at(nodeContext.now.monoMs + checkEveryMs, check);
      this.#held.delete(client);
      for (const one of held) if (one.open) this.#resume(one);
    };
    check();
  }

  /** Without a leader, this node cannot know which regions have connected, so the call waits like any other. */
  refusalOf(open: OpenRequest): Refusal | null {
    if (!this.#lacksVoters(open) || !this.#view.firstPartition.canPropose) return null;
    return { code: 'UPGRADE_FIRST', detail: `the call needs the voting regions, and ${this.#view.missingFounders}` };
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
