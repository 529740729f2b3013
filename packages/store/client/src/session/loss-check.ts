import { lossQuery, type After, type Answer } from '@skerry/protocol';
import type { Route } from '../dispatch/route.ts';

/** The minimum interval between two queries. */
const pauseMs = 500;

/**
 * Asks the main node whether the writes that its region lacks of the session are lost, and then gives them up. The query is sent ahead
 * of the call that prompts it, so it delays no call, and that call is the last one to be marked `behind`.
 */
export class LossCheck {
  readonly #main: Route;
  readonly #unusedId: () => number;
  /** The latest query. A lost connection or a later query leaves it without a response. */
  #open: { readonly requestId: number; readonly partitions: After['partitions'] } | null = null;
  #dueMs = 0;

  constructor(main: Route, unusedId: () => number) {
    this.#main = main;
    this.#unusedId = unusedId;
  }

  /** Sends a query if one is due. Returns when another one may be sent, or infinity if the region lacks nothing. */
  ask(nowMs: number): number {
    const { link, views } = this.#main;
    if (nowMs < this.#dueMs) return this.#dueMs;
    const missing = views.missing(null);
    if (link?.welcome == null || !missing.some((one) => views.regionMayLack(one))) return Number.POSITIVE_INFINITY;
    if (this.#open !== null) link.send({ kind: 'cancel', requestId: this.#open.requestId }, 8);
    const partitions = views.token.withLifeMarks(missing);
    this.#open = { requestId: this.#unusedId(), partitions };
    link.send({ kind: 'request', requestId: this.#open.requestId, ...lossQuery(partitions) }, 256);
    // A node that forwards the query may need its whole timeout.
    return (this.#dueMs = nowMs + pauseMs + 2 * link.roundTripMs);
  }

  /** The node or its list of regions has changed, so the next query may have another response. */
  hurry(): void {
    this.#dueMs = 0;
  }

  /** Takes a response that belongs to no call. Returns true if the session has given up writes. */
  answered(requestId: number, answer: Answer): boolean {
    const open = this.#open;
    if (open?.requestId !== requestId) return false;
    this.#open = null;
    const { token, node } = this.#main.views;
    return answer.kind === 'error' && answer.code === 'WRITES_LOST' && token.giveUp(open.partitions, node);
  }
}
