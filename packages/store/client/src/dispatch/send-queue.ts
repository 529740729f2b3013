import { ShedPolicy, type ControlOperation, type Operation } from '@skerry/protocol';
import type { Route } from './route.ts';
import { namedKeys } from './traits.ts';

interface WithOperation {
  readonly request: { readonly operation: Operation | ControlOperation };
}

/** A call that has no response after this long waits for something other than load, such as a quorum. */
export const responseMsMax = 500;
/** A queue may have this many open calls whatever the credit, so that no other queue can starve it. */
const openMin = 4;

/** The open calls of a queue that share a route, and so arrive in order. */
export interface Pipeline {
  readonly route: Route;
  open: number;
}

/** Calls that are sent in the order in which they were made: those for one partition's leader, or for the node itself. */
export class SendQueue<Entry extends WithOperation> {
  /** The calls that wait for credit or for a change of route, oldest first. */
  readonly waiting: Set<Entry> = new Set();
  /** These calls have left `waiting`, but are not sent yet. */
  readonly deferred: DeferredCalls<Entry> = new DeferredCalls();
  readonly policy: ShedPolicy = new ShedPolicy();
  pipeline: Pipeline;
  /** The number of rejected calls that have not been reported to the node yet. */
  rejectedCount = 0;
  /** Since when the queue has waited for its pipeline to empty, in order to change its route. */
  #reroutingSinceMs: number | null = null;
  #respondedMs = Number.NEGATIVE_INFINITY;

  constructor(route: Route) {
    this.pipeline = { route, open: 0 };
  }

  /** True if the next call may be sent now. It then uses `route`, and credit of the node's admission queue `queue`. */
  hasRoom(route: Route, queue: number, nowMs: number): boolean {
    if (this.pipeline.route !== route) {
      this.#reroutingSinceMs ??= nowMs;
      if (this.pipeline.open > 0 && nowMs - this.#reroutingSinceMs < responseMsMax) return false;
      this.pipeline = { route, open: 0 };
    }
    this.#reroutingSinceMs = null;
    return this.pipeline.open < openMin || route.credit.has(queue, route.link?.roundTripMs ?? 0);
  }

  reportRejections(): void {
    if (this.rejectedCount > 0) this.pipeline.route.link?.send({ kind: 'dropped', count: this.rejectedCount }, 8);
    this.rejectedCount = 0;
  }

  served(sentMs: number, nowMs: number): void {
    this.#respondedMs = nowMs;
    this.policy.responded(nowMs - sentMs);
  }

  /** The node serves calls and more are waiting. A late call then means overload, which another node would not cure. */
  isBusy(nowMs: number): boolean {
    return this.waiting.size > 0 && nowMs - this.#respondedMs < 2 * responseMsMax;
  }
}

/**
 * The calls of one queue that are set aside while too many calls wait for other regions, so that an outage elsewhere
 * does not block the rest of the queue. A later call on one of their keys is deferred too, which keeps each key's calls
 * in order.
 */
class DeferredCalls<Entry extends WithOperation> {
  /** Oldest first. */
  readonly entries: Set<Entry> = new Set();
  /** How many of the entries name each key. */
  readonly #counts: Map<string, number> = new Map();

  sharesKeyWith(entry: Entry): boolean {
    return this.entries.size > 0 && keysOf(entry).some((key) => this.#counts.has(key));
  }

  add(entry: Entry): void {
    this.entries.add(entry);
    for (const key of keysOf(entry)) this.#counts.set(key, (this.#counts.get(key) ?? 0) + 1);
  }

  delete(entry: Entry): void {
    if (this.entries.size === 0 || !this.entries.delete(entry)) return;
    for (const key of keysOf(entry)) {
      const count = (this.#counts.get(key) ?? 0) - 1;
      if (count > 0) this.#counts.set(key, count);
      else this.#counts.delete(key);
    }
  }
}

function keysOf({ request }: WithOperation): readonly string[] {
  return namedKeys(request.operation);
}
