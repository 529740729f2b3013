/*
 * An abstract model of global calls (docs/internals/global-calls.md) that shares no code with the product. This file has the
 * replicated state of one partition in one region. The voters never change, so there is only one era.
 */

/** The rules of the protocol that a run can switch off, to show that each is needed. */
export const rules = [
  'a voter reports only once it covers the mark',
  'a quorum confirms each report',
  'a holder prepares',
  'a region defers a proposal that leaves a gap',
  'a holder proposes an open proposal again',
  'a leader finishes an open proposal without a request',
  'a proposal is decided only under its promise',
  'timestamps are above all in the partition',
  'a known dot writes nothing',
  'a write responds once a majority has its dot',
  'a read exchanges',
  'a read responds once a majority has its dot',
  'a missing key reflects the collected deletes',
  'a tombstone stays until the prefix covers it',
  'a holder skips a request that has an outcome',
  'a holder skips an ID below its horizon',
  'an outcome is kept by the time of its ID',
  'a retry with an idempotency key must not wait for long',
  'a refusal deletes an expired value',
  'a read requests the deletion of an expired value',
  'a region fetches a mark that the logs do not deliver',
  'anti-entropy adopts the record',
  'anti-entropy fetches the outcomes',
  'pages of outcomes carry the horizon',
  'pages of values carry the collected deletes',
  'a commit does not pass a running anti-entropy',
] as const;
export type Rule = (typeof rules)[number];

export interface Request {
  readonly id: string;
  /** An `expire` request only deletes an expired value. */
  readonly kind: 'set' | 'swap' | 'resolve' | 'expire';
  readonly key: string;
  readonly value: string | null;
  readonly expected: string | null;
  readonly deadline: number;
  /** The time in the ID. */
  readonly idTime: number;
  /** No holder evaluates the request once its horizon has reached this time. */
  readonly refusedFrom: number;
  /** The clock of the node that logged the request. */
  readonly time: number;
}

/** A register. A null value is a tombstone. */
export interface Cell {
  readonly dot: number;
  readonly stamp: number;
  readonly value: string | null;
  readonly deadline: number;
}

/** An evaluated request, which is also its stored outcome. */
export interface Decision {
  readonly dot: number;
  readonly request: Request;
  readonly result: 'applied' | 'refused' | 'notApplied';
  readonly found: string | null;
  readonly write: Cell | null;
  readonly time: number;
}

export interface Proposal {
  readonly ballot: number;
  readonly first: number;
  readonly decisions: readonly Decision[];
  /** The regions that have stored the proposal before a higher promise. Only the checks read this. */
  readonly acceptors: Set<Region>;
}

export type Entry =
  | { readonly kind: 'request'; readonly request: Request }
  | { readonly kind: 'promise'; readonly ballot: number }
  | { readonly kind: 'proposal'; readonly proposal: Proposal }
  | { readonly kind: 'commit'; readonly decision: Decision }
  | { readonly kind: 'horizon'; readonly horizon: number };

export interface Mark {
  readonly promise: number;
  readonly proposal: Proposal | null;
  readonly prefix: number;
}

/** The highest dot and timestamp of the tombstones that were collected. */
interface Collected {
  readonly dot: number;
  readonly stamp: number;
}

function isBelow(a: Proposal | null, b: Proposal | null): boolean {
  return b !== null && (a === null || (a.ballot - b.ballot || a.first - b.first) < 0);
}

export function covers(mark: Mark, wanted: Mark): boolean {
  return mark.promise >= wanted.promise && mark.prefix >= wanted.prefix && !isBelow(mark.proposal, wanted.proposal);
}

export class Region {
  /** The number of applied entries of each region's log. */
  readonly positions: number[];
  readonly context: Set<number> = new Set();
  readonly cells: Map<string, Cell> = new Map();
  readonly outcomes: Map<string, Decision> = new Map();
  promise = 0;
  proposal: Proposal | null = null;
  prefix = 0;
  horizon: number = -Infinity;
  highestStamp: number = -Infinity;
  collected: Collected = { dot: 0, stamp: -Infinity };
  /** The requests in the leader's memory. */
  queue: Request[] = [];
  /** The mark that the previous leader would still report. */
  deposedMark: Mark | null = null;
  /** The highest proposal that waits for the commits before it. */
  #deferred: Proposal | null = null;
  readonly #follows: (rule: Rule) => boolean;

  constructor(regionCount: number, follows: (rule: Rule) => boolean) {
    this.positions = Array.from({ length: regionCount }, () => 0);
    this.#follows = follows;
  }

  get mark(): Mark {
    return { promise: this.promise, proposal: this.proposal, prefix: this.prefix };
  }

  /** The record's proposal, unless the prefix covers it. */
  get openProposal(): Proposal | null {
    const { proposal } = this;
    return proposal !== null && proposal.first + proposal.decisions.length - 1 > this.prefix ? proposal : null;
  }

  apply(entry: Entry): void {
    switch (entry.kind) {
      case 'request':
        return void this.queue.push(entry.request);
      case 'promise':
        return this.#mergeRecord(entry.ballot, null);
      case 'proposal':
        return this.#mergeRecord(entry.proposal.ballot, entry.proposal);
      case 'horizon':
        return this.#raiseHorizon(entry.horizon);
      case 'commit': {
        const { dot, request, write } = entry.decision;
        if (this.context.has(dot) && this.#follows('a known dot writes nothing')) return;
        if (write !== null) this.#write(request.key, write);
        this.#store(entry.decision);
        return this.#see([dot]);
      }
    }
  }

  /** Eviction is unilateral, so the model lets a region collect a tombstone without waiting for any other. */
  collect(key: string): void {
    const cell = this.cells.get(key);
    if (cell?.value !== null) return;
    // The product has the same effect by other means: it remembers the dots that an applied write has replaced.
    if (cell.dot > this.prefix && this.#follows('a tombstone stays until the prefix covers it')) return;
    this.cells.delete(key);
    this.#noteCollected(cell);
  }

  /** Runs anti-entropy. The source continues between two steps, and the run may be abandoned after each. */
  *repairFrom(source: Region, keys: readonly string[]): Generator<void, void> {
    const { promise, proposal, horizon, collected } = source;
    const [context, positions] = [new Set(source.context), [...source.positions]];
    yield;
    if (this.#follows('anti-entropy fetches the outcomes'))
      for (const one of source.outcomes.values()) this.#store(one);
    this.#raiseHorizon(this.#follows('pages of outcomes carry the horizon') ? source.horizon : horizon);
    for (const key of keys) {
      yield;
      const [mine, theirs] = [this.cells.get(key), source.cells.get(key)];
      if (mine !== undefined && isRemoved(mine, theirs, context)) this.cells.delete(key);
      if (theirs !== undefined && !isRemoved(theirs, mine, this.context)) this.#write(key, theirs);
      if (this.#follows('pages of values carry the collected deletes')) this.#noteCollected(source.collected);
    }
    yield;
    this.#noteCollected(collected);
    this.#see(context);
    if (this.#follows('anti-entropy adopts the record')) this.#mergeRecord(promise, proposal);
    for (const [origin, own] of this.positions.entries())
      this.positions[origin] = Math.max(own, positions[origin] ?? 0);
  }

  #mergeRecord(promise: number, proposal: Proposal | null): void {
    this.promise = Math.max(this.promise, promise);
    const leavesGap = proposal !== null && proposal.first > this.prefix + 1;
    if (leavesGap && this.#follows('a region defers a proposal that leaves a gap')) {
      if (isBelow(this.#deferred, proposal)) this.#deferred = proposal;
    } else if (isBelow(this.proposal, proposal)) this.proposal = proposal;
    if (this.proposal?.ballot === this.promise) this.proposal.acceptors.add(this);
  }

  #see(dots: Iterable<number>): void {
    for (const dot of dots) this.context.add(dot);
    while (this.context.has(this.prefix + 1)) this.prefix++;
    const deferred = this.#deferred;
    this.#deferred = null;
    this.#mergeRecord(this.promise, deferred);
  }

  #write(key: string, cell: Cell): void {
    if (cell.stamp > (this.cells.get(key)?.stamp ?? -Infinity)) this.cells.set(key, cell);
    this.highestStamp = Math.max(this.highestStamp, cell.stamp);
  }

  #noteCollected({ dot, stamp }: Collected): void {
    this.collected = { dot: Math.max(this.collected.dot, dot), stamp: Math.max(this.collected.stamp, stamp) };
    this.highestStamp = Math.max(this.highestStamp, stamp);
  }

  #store(outcome: Decision): void {
    if (outcome.time > this.horizon) this.outcomes.set(outcome.request.id, outcome);
  }

  #raiseHorizon(horizon: number): void {
    this.horizon = Math.max(this.horizon, horizon);
    for (const [id, { time }] of this.outcomes) if (time <= this.horizon) this.outcomes.delete(id);
  }
}

/** True if the other side has seen the value's dot, and has neither that value nor a later one. */
function isRemoved(cell: Cell, other: Cell | undefined, otherContext: ReadonlySet<number>): boolean {
  return cell.value !== null && otherContext.has(cell.dot) && (other?.stamp ?? -Infinity) < cell.stamp;
}
