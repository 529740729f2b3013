import { afterFeature, partitionOf, type After, type Answer, type Causality } from '@skerry/protocol';
import type { Link } from '../connection/link.ts';
import { CallEntry, type StreamEntry } from '../dispatch/call-entry.ts';
import { Call } from '../dispatch/call.ts';
import type { Route } from '../dispatch/route.ts';
import { isQuorumless, traitsOf } from '../dispatch/traits.ts';
import type { Host } from '../host.ts';
import { missingFor } from './after.ts';

/**
 * The longest time that a call is held back. It is short, because a quorum-less write must not depend on other nodes.
 */
const holdMsMax = 250;
/** A watch that is behind repeats a wait of this length, with a pause in case the node rejects it immediately. */
const watchWaitMs = 10_000;
const pauseMs = 1_000;

export function isOld(link: Link | null): boolean {
  return link !== null && !link.features.has(afterFeature);
}

/**
 * Keeps the session guarantee against nodes of 0.2. They wait only before a key read, and only until its deadline. Other calls therefore
 * wait behind a key read, and the client decides by itself whether their response is `behind`.
 */
export class OldNodes {
  readonly #host: Host;
  readonly #main: Route;
  readonly #dispatcher: { readonly take: (entry: CallEntry) => void; readonly advanceAll: () => void };
  /** The calls and watches that were held back. The value is true while they wait, and false afterwards. */
  readonly #isHeld = new WeakMap<CallEntry | StreamEntry, boolean>();
  /** The partitions with a write that is held back. Later calls for these partitions wait behind it. */
  readonly #blocked = new Set<number | null>();
  /**
   * The reads whose deadline was shortened to the catch-up time. The value becomes true once that deadline has passed.
   */
  readonly #hasWaited = new WeakMap<CallEntry, boolean>();

  constructor(
    host: Host,
    main: Route,
    dispatcher: { readonly take: (entry: CallEntry) => void; readonly advanceAll: () => void },
  ) {
    this.#host = host;
    this.#main = main;
    this.#dispatcher = dispatcher;
  }

  /** True if the call must not be sent yet. */
  holds(entry: CallEntry): boolean {
    if (this.#blocked.size === 0 && !isOld(this.#main.link)) return false;
    const { operation, partition, write } = entry.request;
    const isLocal = 'consistent' in operation && !operation.consistent;
    if (this.#isHeld.has(entry) || (isLocal && !write && operation.kind !== 'list'))
      return this.#isHeld.get(entry) === true;
    if (partition !== null && this.#blocked.has(partition)) return true;
    if (!isLocal || entry.requestId !== null || !isOld(this.#main.link)) return false;
    const isHeld = this.#wait(partition, holdMsMax, () => {
      this.#isHeld.set(entry, false);
      this.#blocked.delete(partition);
      this.#dispatcher.advanceAll();
    });
    if (isHeld) this.#isHeld.set(entry, true);
    if (isHeld && write) this.#blocked.add(partition);
    return isHeld;
  }

  /**
   * True if a watch must wait for the node to catch up before it requests the current state. `resume` is called after
   * the wait.
   */
  holdsState(entry: StreamEntry, waitMs: number, resume: () => void): boolean {
    if (!isOld(this.#main.link) || this.#isHeld.delete(entry)) return false;
    const isHeld = this.#wait(entry.stream.partition, waitMs, resume);
    if (isHeld) this.#isHeld.set(entry, true);
    return isHeld;
  }

  /**
   * Calls `restart` once the node has the writes that a watch's state lacked, unless the watch has ended or moved by
   * then.
   */
  whenCaughtUp(entry: StreamEntry, restart: () => void): void {
    const { requestId, unchecked, stream } = entry;
    const check = (): void => {
      if (entry.requestId !== requestId) return;
      if (this.#main.views.node.hasAll(unchecked)) restart();
      else this.#host.setTimer(pauseMs, wait);
    };
    const wait = (): void => {
      if (entry.requestId !== requestId || !this.#wait(stream.partition, watchWaitMs, check)) check();
    };
    wait();
  }

  /**
   * Waits for the node to catch up on a partition (on all if null), by reading an arbitrary key of it. Returns false,
   * without calling `done`, if no wait is needed.
   */
  #wait(partition: number | null, catchUpMs: number, done: () => void): boolean {
    const { views, link } = this.#main;
    const missing = views
      .missing(partition)
      .filter((one) => catchUpMs === watchWaitMs || !views.node.stuck.has(one.partition));
    const count = link?.welcome?.partitionCount ?? 1;
    let left = missing.length;
    for (const one of missing) {
      let number = 0;
      while (partitionOf(`${number}`, count) !== one.partition % count) number++;
      const operation = { kind: 'get', key: `${number}`, consistent: false } as const;
      const request = { ...traitsOf(operation, count), operation, region: null, queue: null, timeoutMs: null };
      const options = { write: false, repeatable: true, timeoutMs: null, graceMs: 0, random: this.#host.random };
      const onEnd = (): void => {
        if (--left === 0) done();
      };
      this.#dispatcher.take(new CallEntry({ ...request, catchUpMs }, new Call(options, this.#host.nowMs()), onEnd));
    }
    return missing.length > 0;
  }

  /** Converts `after` to the form of 0.2 for one attempt. The catch-up time replaces the timeout if it is shorter. */
  attempt(
    entry: CallEntry,
    after: After,
    timeoutMs: number | null,
  ): { after: Causality | null; timeoutMs: number | null } {
    const { waitMs, partitions } = after;
    const { kind } = entry.request.operation;
    if ((kind !== 'get' && kind !== 'read') || waitMs === 0 || this.#hasWaited.get(entry) === true) {
      entry.awaited = null;
      entry.unchecked = partitions;
      return { after: null, timeoutMs };
    }
    const isCut = waitMs !== null && waitMs < (timeoutMs ?? Infinity);
    if (isCut) this.#hasWaited.set(entry, false);
    else this.#hasWaited.delete(entry);
    const { positions = [], dots = [] } = partitions[0] ?? {};
    return { after: { positions, dots }, timeoutMs: isCut ? waitMs : timeoutMs };
  }

  /** True if the read timed out at the shortened deadline, and is to be sent again without a wait. */
  isCutShort(entry: CallEntry, answer: Answer): boolean {
    if (answer.kind !== 'key' || !answer.timeout || this.#hasWaited.get(entry) !== false) return false;
    this.#hasWaited.set(entry, true);
    entry.route?.views.node.stuck.add(entry.request.partition);
    return true;
  }

  /** Decides whether a response is `behind`, for a call that the node served without waiting to catch up. */
  isBehind({ request, route, unchecked }: CallEntry, answer: Answer): boolean {
    if (unchecked === null || route === null) return false;
    const { operation, write } = request;
    if (!write || isQuorumless(operation)) return !route.views.node.hasAll(unchecked);
    const shows =
      answer.kind === 'txn'
        ? !answer.timeout
        : answer.kind === 'key' && (answer.outcome === 'refused' || answer.view !== undefined);
    return shows && missingFor(request, route.views).length > 0;
  }
}
