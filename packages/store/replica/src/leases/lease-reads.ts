import { compareText, Fifo } from '@skerry/base';
import type { Answer, LeaseInfo, LeasesAnswer, LeasesOperation } from '@skerry/api';
import type { Lease } from '../state/leases/leases.ts';
import type { StateMachine } from '../state/state-machine.ts';
import type { Responder } from '../node/responder.ts';
import type { NodeContext } from '../node/node-context.ts';
import { isForeignLease, leaseKeysOf, type LeaseUser } from './lease-keys.ts';
import type { ReplicaContext } from '../group/replica-context.ts';

/** Leases that a listing examines before it lets other work run. */
const leasesPerStep = 256;

export const timedOutLeases: LeasesAnswer = {
  kind: 'leases',
  entries: [],
  next: null,
  revision: 0,
  sessionIndex: 0,
  timeout: true,
};

interface Query {
  readonly replica: ReplicaContext;
  readonly operation: LeasesOperation;
  /** Null if the caller may read every key. */
  readonly viewer: LeaseUser | null;
  readonly responder: Responder;
}

interface Listing extends Query {
  readonly entries: LeaseInfo[];
  after: string;
}

/** Serves the `leases` operation, in a region with one partition. */
export class LeaseReads {
  readonly #nodeContext: NodeContext;
  readonly #listings: Fifo<Listing> = new Fifo();
  /** Queries that wait for the session index to rise. None can proceed while the index is `#waitingAtIndex`. */
  #waiting: Query[] = [];
  #waitingAtIndex = 0;
  /** Cancelled queries are dropped when `#waiting` reaches this length. */
  #pruneAtLength = 64;

  constructor(nodeContext: NodeContext) {
    this.#nodeContext = nodeContext;
  }

  get isBehind(): boolean {
    return this.#listings.size > 0 || this.#hasIndexChanged;
  }

  get #hasIndexChanged(): boolean {
    const first = this.#waiting[0];
    return first !== undefined && first.replica.state.leases.sessionIndex !== this.#waitingAtIndex;
  }

  read(query: Query, timeoutMs: number | null): void {
    const { replica, operation, responder } = query;
    const nodeContext = this.#nodeContext;
    if (timeoutMs !== null)
      nodeContext.atDeadline(nodeContext.now.monoMs + timeoutMs, responder.isOpen, () =>
        responder.answer(timedOutLeases),
      );
    if (operation.consistent) replica.linearize({ isOpen: responder.isOpen, serve: () => this.#begin(query) });
    else this.#begin(query);
  }

  flush(): void {
    if (this.#hasIndexChanged) {
      const waiting = this.#waiting;
      this.#waiting = [];
      for (const query of waiting) if (query.responder.isOpen()) this.#begin(query);
    }
    for (let listing = this.#listings.peek(); listing !== undefined; listing = this.#listings.peek()) {
      this.#listings.shift();
      if (listing.responder.isOpen() && !continueListing(listing)) this.#listings.push(listing);
      if (!this.#nodeContext.hasTime()) return;
    }
  }

  #begin(query: Query): void {
    const { operation, replica, responder } = query;
    const { sessionIndex } = replica.state.leases;
    if (sessionIndex <= (operation.waitAbove ?? 0)) this.#wait(query, sessionIndex);
    else if (operation.prefix) this.#listings.push({ ...query, entries: [], after: operation.after });
    else responder.answer(inspect(query));
  }

  #wait(query: Query, sessionIndex: number): void {
    if (this.#waiting.length === 0) this.#waitingAtIndex = sessionIndex;
    if (this.#waiting.push(query) < this.#pruneAtLength) return;
    this.#waiting = this.#waiting.filter(({ responder }) => responder.isOpen());
    this.#pruneAtLength = 64 + 2 * this.#waiting.length;
  }
}

/** Returns true once it has responded. A page never ends at a hidden lease, because `next` would reveal that lease's ID. */
function continueListing(listing: Listing): boolean {
  const { replica, operation, viewer, entries, responder } = listing;
  const { state } = replica;
  const names = operation.limit === 0 ? [] : state.leases.names(operation.name, listing.after, leasesPerStep);
  for (const name of names) {
    const lease = state.leases.findLive(name);
    if (lease === null || !isVisible(state, name, viewer)) continue;
    if (entries.length === operation.limit) {
      responder.answer(answerOf(state, entries, entries.at(-1)?.lease ?? null));
      return true;
    }
    entries.push(infoOf(replica, name, lease));
  }
  listing.after = names.at(-1) ?? '';
  if (names.length < leasesPerStep) responder.answer(answerOf(state, entries, null));
  return names.length < leasesPerStep;
}

function inspect({ replica, operation: { name, after, limit }, viewer }: Query): Answer {
  const { state } = replica;
  const lease = state.leases.findLive(name);
  if (lease === null) return answerOf(state, [], null);
  if (!isVisible(state, name, viewer))
    return { kind: 'error', code: 'FORBIDDEN', detail: `no access rule allows this caller to read lease ${name}` };
  const found: string[] = [];
  for (const prefix of limit === 0 ? [] : (viewer?.prefixes ?? [''])) {
    const from = compareText(after, prefix) < 0 ? prefix : `${after}\0`;
    found.push(...state.leases.userKeysOf(name, { prefix, from }, limit + 1 - found.length));
  }
  const keys = found.slice(0, limit);
  const next = found.length > limit ? (keys.at(-1) ?? null) : null;
  return answerOf(state, [{ ...infoOf(replica, name, lease), keys }], next);
}

function isVisible(state: StateMachine, lease: string, viewer: LeaseUser | null): boolean {
  return viewer === null || !isForeignLease(leaseKeysOf(state, lease, viewer.prefixes), viewer);
}

function infoOf({ proposals }: ReplicaContext, name: string, { ttlMs, expiresMs, keyless }: Lease): LeaseInfo {
  const remainingMs = Math.min(ttlMs, Math.max(0, Math.floor(expiresMs - proposals.clusterMs())));
  const session = keyless?.session ?? null;
  return { lease: name, ttlMs, remainingMs, ...(session !== null && { session }) };
}

function answerOf({ header, leases }: StateMachine, entries: readonly LeaseInfo[], next: string | null): LeasesAnswer {
  const { revision } = header.history;
  return { kind: 'leases', entries, next, revision, sessionIndex: leases.sessionIndex, timeout: false };
}
