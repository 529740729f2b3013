import type { ClientId } from '@skerry/base';
import type { NodeContext } from '../turn/node-context.ts';
import { missingFeatureOf } from '../validation/upgrade-first.ts';
import type { OpenRequest } from './open-request.ts';

const checkEveryMs = 10;
/** After this long, a region is probably missing, and the caller should learn of that. */
const waitMsMax = 5_000;

/**
 * A new cluster serves clients a moment before its regions have agreed on their version. This class holds the calls that
 * need that version, and the later writes of their clients, which must not overtake them.
 */
export class VersionWait {
  readonly #nodeContext: NodeContext;
  readonly #resume: (open: OpenRequest) => void;
  readonly #held: Map<ClientId | undefined, OpenRequest[]> = new Map();

  constructor(nodeContext: NodeContext, resume: (open: OpenRequest) => void) {
    this.#nodeContext = nodeContext;
    this.#resume = resume;
  }

  mustWait(open: OpenRequest): boolean {
    const { id } = open.request;
    return (id !== undefined && this.#held.size > 0 && this.#held.has(id.client)) || this.#awaitsVersion(open);
  }

  hold(open: OpenRequest): void {
    const client = open.request.id?.client;
    if (this.#held.get(client)?.push(open) !== undefined) return;
    const held = [open];
    this.#held.set(client, held);
    const nodeContext = this.#nodeContext;
    const isOver = ({ sinceMs, request }: OpenRequest): boolean =>
      nodeContext.now.monoMs - sinceMs >= Math.min(waitMsMax, (request.timeoutMs ?? Number.POSITIVE_INFINITY) / 2);
    const check = (): void => {
      if (held.some(this.#awaitsVersion) && !held.some(isOver))
        return nodeContext.at(nodeContext.now.monoMs + checkEveryMs, check);
      this.#held.delete(client);
      for (const one of held) if (one.open) this.#resume(one);
    };
    check();
  }

  readonly #awaitsVersion = ({ request }: OpenRequest): boolean => {
    const { versions } = this.#nodeContext;
    const feature = missingFeatureOf(request, versions);
    return feature !== null && versions.mayReach(feature.release);
  };
}
