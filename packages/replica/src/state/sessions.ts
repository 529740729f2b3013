import { ByteReader, ByteWriter, NumberTable, type ClientId } from '@skerry/base';
import { IntervalSet } from '@skerry/crdt';
import type { StorageRange } from '../ports/storage.ts';
import type { StateKeys } from '../store/keys.ts';
import type { StagedStore } from '../store/staged-store.ts';
import { decodeResult, encodeResult, isSmallResult, readBytes, resultLayout, type CommandResult } from './result.ts';
import type { CommandId } from './command-id.ts';
import { OldNumbers, pageNumbers } from './old-numbers.ts';

/** Results owed to one client in one partition (thesis 6.3). */
export interface Session {
  /** Cluster time of the last command, coarse: it moves in steps of {@link activeStepMs}. */
  lastActiveMs: number;
  /** It made quorum-less writes, of which a node that is cut off may hold copies for long. */
  quorumless: boolean;
  /** Sequences below were answered to the client; a consistent command of such a sequence is too late to apply. */
  answeredBelow: number;
  /** Sequences that took effect or were fenced: it is what makes a dot's second copy harmless. */
  done: IntervalSet;
  /** Those of `done` that are promoted quorum-less writes. */
  promoted: IntervalSet;
  /** Those of `promoted` that were superseded: what to tell of a second copy when the first result is forgotten. */
  superseded: IntervalSet;
  /** Of the sequences below, those that were promoted stand in {@link OldNumbers}, and the others are forgotten; 0 until a split. */
  pagedBelow: number;
  /**
   * The session was forgotten and is known again only because a node that was cut off handed in a quorum-less write.
   * Nobody knows what else it did, so it makes no consistent write any more.
   */
  revived: boolean;
  /** Results from `answeredBelow` on. Small ones are saved with the session, as they are soon gone again. */
  readonly results: NumberTable<CommandResult>;
  /** The sequences of the results that storage has as records of their own. */
  readonly saved: Set<number>;
  dirty: boolean;
}

/** Sessions are indexed by activity in steps, so that a busy one does not rewrite its index record all the time. */
export const activeStepMs = 60_000;
const cachedMax = 4_096;
/** With more ranges than this, a session of a partition that has split puts its old numbers away. */
const rangesMax = 512;
/** A result of so much does not wait until the session is saved: a hundred of them at once would hold everybody up. */
const largeBytes = 64 * 1_024;

/** The sessions of one partition: records in storage, the busy ones decoded. */
export class Sessions {
  readonly #keys: StateKeys;
  readonly #store: StagedStore;
  readonly #old: OldNumbers | null;
  readonly #cached: Map<ClientId, Session> = new Map();
  readonly #dirty: Map<ClientId, Session> = new Map();

  constructor(keys: StateKeys, store: StagedStore, isSplit: boolean) {
    this.#keys = keys;
    this.#store = store;
    this.#old = isSplit ? new OldNumbers(keys, store) : null;
  }

  /** What became of a write that may be a quorum-less one; null: nothing yet. `done`: it was none, or was fenced. */
  fateOf({ client, sequence }: Pick<CommandId, 'client' | 'sequence'>): 'done' | 'promoted' | 'superseded' | null {
    const session = this.find(client);
    if (session === null) return null;
    const isPaged = sequence < session.pagedBelow && !session.done.has(sequence);
    const { promoted, superseded } = (isPaged ? this.#old?.read(client, sequence) : null) ?? session;
    if (promoted.has(sequence)) return superseded.has(sequence) ? 'superseded' : 'promoted';
    return session.done.has(sequence) ? 'done' : null;
  }

  find(client: ClientId): Session | null {
    const cached = this.#cached.get(client);
    if (cached !== undefined) return cached;
    const record = this.#store.get(this.#keys.session(client));
    if (record === undefined) return null;
    const session = decodeSession(record);
    const prefix = `${this.#keys.session(client)}/`;
    for (const { key, value } of this.#store.scan({ from: prefix, to: `${this.#keys.session(client)}0` })) {
      const sequence = Number.parseInt(key.slice(prefix.length), 16);
      session.results.set(sequence, decodeResult(value));
      session.saved.add(sequence);
    }
    this.#cached.set(client, session);
    return session;
  }

  create(client: ClientId, { clusterMs, revived }: { clusterMs: number; revived: boolean }): Session {
    // Cluster time goes back by what was not yet in the log when all nodes restart. Were a session that was born before
    // forgotten before its birth, it would be taken for new.
    const session = emptySession(Math.max(clusterMs, sessionBirthMs(client)));
    session.revived = revived;
    this.#store.defer(this.#activeKey(client, session), new Uint8Array(0));
    this.#cached.set(client, session);
    this.#markDirty(client, session);
    return session;
  }

  /** A command of this client was applied at `clusterMs`. */
  touch(
    client: ClientId,
    session: Session,
    { clusterMs, answeredBelow }: { clusterMs: number; answeredBelow: number },
  ): void {
    if (clusterMs >= session.lastActiveMs + activeStepMs) {
      this.#store.deferDelete(this.#activeKey(client, session));
      session.lastActiveMs = clusterMs;
      this.#store.defer(this.#activeKey(client, session), new Uint8Array(0));
    }
    if (answeredBelow > session.answeredBelow) this.#forgetAnswered(client, session, answeredBelow);
    if (this.#old !== null && session.done.rangeCount > rangesMax) this.#putAway(client, session, this.#old);
    this.#markDirty(client, session);
  }

  /** From now on the session is kept as long as a node that is cut off may hold copies of its writes. */
  setQuorumless(client: ClientId, session: Session): void {
    if (session.quorumless) return;
    this.#store.deferDelete(this.#activeKey(client, session));
    session.quorumless = true;
    this.#store.defer(this.#activeKey(client, session), new Uint8Array(0));
    this.#markDirty(client, session);
  }

  finish(client: ClientId, session: Session, { sequence, result }: { sequence: number; result: CommandResult }): void {
    session.done.add(sequence);
    this.owe(client, session, { sequence, result });
    this.#markDirty(client, session);
  }

  /** A quorum-less write took effect. Its result is its receipt, as long as that is kept. */
  promoted(
    client: ClientId,
    session: Session,
    { sequence, superseded }: { sequence: number; superseded: boolean },
  ): void {
    session.done.add(sequence);
    session.promoted.add(sequence);
    if (superseded) session.superseded.add(sequence);
    this.#markDirty(client, session);
  }

  /** Keeps a result until the client has been answered. */
  owe(client: ClientId, session: Session, { sequence, result }: { sequence: number; result: CommandResult }): void {
    if (sequence < session.answeredBelow || 'isPassing' in result) return;
    session.results.set(sequence, result);
    if (readBytes(result) > largeBytes) this.#saveResult(client, session, sequence);
    else if (session.saved.size > 0) session.saved.delete(sequence);
    this.#markDirty(client, session);
  }

  remove(client: ClientId, session: Session): void {
    for (const sequence of session.saved) this.#store.deferDelete(this.#keys.result(client, sequence));
    if (session.pagedBelow > 0) this.#old?.remove(client);
    this.#store.deferDelete(this.#keys.session(client));
    this.#store.deferDelete(this.#activeKey(client, session));
    this.#cached.delete(client);
    this.#dirty.delete(client);
  }

  /** True if a session was last active before its horizon. */
  isAnyIdle(horizonMs: number, quorumlessHorizonMs: number): boolean {
    return this.idleRanges(horizonMs, quorumlessHorizonMs).some(
      (range) => [...this.#store.scan({ ...range, limit: 1 })].length > 0,
    );
  }

  /** The index records of those sessions. Each key ends with the client ID. */
  idleRanges(horizonMs: number, quorumlessHorizonMs: number): StorageRange[] {
    const keys = this.#keys;
    return [
      { from: keys.range('x').from, to: keys.sessionActive(Math.max(0, horizonMs), '') },
      { from: keys.range('z').from, to: keys.sessionActiveQuorumless(Math.max(0, quorumlessHorizonMs), '') },
    ];
  }

  /** Writes what changed into the deferred writes; call before they enter a batch. */
  save(): void {
    for (const [client, session] of this.#dirty) {
      this.#store.defer(this.#keys.session(client), encodeSession(session));
      for (const [sequence, result] of session.results.entries())
        if (!isSmallResult(result) && !session.saved.has(sequence)) this.#saveResult(client, session, sequence);
      session.dirty = false;
    }
    this.#dirty.clear();
    if (this.#cached.size <= cachedMax) return;
    for (const client of this.#cached.keys()) {
      this.#cached.delete(client);
      if (this.#cached.size <= cachedMax / 2) break;
    }
  }

  /** Walks the shorter of the sequences passed and the results owed: a busy client moves on by a few at a time. */
  #forgetAnswered(client: ClientId, session: Session, answeredBelow: number): void {
    const { results } = session;
    if (answeredBelow - session.answeredBelow <= results.size) {
      for (let at = session.answeredBelow; at < answeredBelow; at++) this.#forget(client, session, at);
    } else {
      for (const [at] of results.entries()) if (at < answeredBelow) this.#forget(client, session, at);
    }
    session.answeredBelow = answeredBelow;
  }

  #saveResult(client: ClientId, { results, saved }: Session, sequence: number): void {
    this.#store.defer(this.#keys.result(client, sequence), encodeResult(results.get(sequence) as CommandResult));
    saved.add(sequence);
  }

  #forget(client: ClientId, { results, saved }: Session, sequence: number): void {
    if (saved.size > 0 && saved.delete(sequence)) this.#store.deferDelete(this.#keys.result(client, sequence));
    results.delete(sequence);
  }

  /** A consistent write below `answeredBelow` is refused without a look at `done`. */
  #putAway(client: ClientId, session: Session, old: OldNumbers): void {
    const until = session.answeredBelow - (session.answeredBelow % pageNumbers) - pageNumbers;
    if (until <= session.pagedBelow) return;
    // A row without gaps, of before the split, costs little where it is, and would take any number of pages.
    const rows = new IntervalSet();
    for (const [from, to] of session.promoted.ranges()) if (to - from >= pageNumbers) rows.addRange(from, to);
    old.add(client, { promoted: session.promoted.minus(rows), superseded: session.superseded.minus(rows) }, until);
    const below = new IntervalSet();
    below.addRange(0, until - 1);
    const gone = below.minus(rows);
    for (const kind of ['done', 'promoted', 'superseded'] as const) session[kind] = session[kind].minus(gone);
    session.pagedBelow = until;
  }

  #activeKey(client: ClientId, { quorumless, lastActiveMs }: Session): string {
    return quorumless
      ? this.#keys.sessionActiveQuorumless(lastActiveMs, client)
      : this.#keys.sessionActive(lastActiveMs, client);
  }

  #markDirty(client: ClientId, session: Session): void {
    if (session.dirty) return;
    session.dirty = true;
    this.#dirty.set(client, session);
  }
}

/** When the client made its id, in the cluster time that the node told which greeted it: the first 48 bits. */
export function sessionBirthMs(client: ClientId): number {
  return Number.parseInt(client.slice(0, 12), 16);
}

function emptySession(lastActiveMs: number): Session {
  return {
    lastActiveMs,
    quorumless: false,
    answeredBelow: 1,
    done: new IntervalSet(),
    promoted: new IntervalSet(),
    superseded: new IntervalSet(),
    pagedBelow: 0,
    revived: false,
    results: new NumberTable(),
    saved: new Set(),
    dirty: false,
  };
}

function encodeSession(session: Session): Uint8Array {
  const writer = new ByteWriter(64);
  writer.u48(session.lastActiveMs).bool(session.quorumless).bool(session.revived).varint(session.answeredBelow);
  session.done.encode(writer);
  session.promoted.encode(writer);
  session.superseded.encode(writer);
  const small = session.results
    .entries()
    .filter(([, result]) => isSmallResult(result))
    .sort(([a], [b]) => a - b);
  writer.varint(small.length);
  for (const [sequence, result] of small) resultLayout.write(writer.varint(sequence), result);
  if (session.pagedBelow > 0) writer.varint(session.pagedBelow);
  return writer.finish();
}

export function decodeSession(bytes: Uint8Array): Session {
  const reader = new ByteReader(bytes);
  const session = emptySession(reader.u48());
  session.quorumless = reader.bool();
  session.revived = reader.bool();
  session.answeredBelow = reader.varint();
  session.done = IntervalSet.decode(reader);
  session.promoted = IntervalSet.decode(reader);
  session.superseded = IntervalSet.decode(reader);
  for (let left = reader.count(2); left > 0; left--) session.results.set(reader.varint(), resultLayout.read(reader));
  if (reader.remaining > 0) session.pagedBelow = reader.varint();
  return session;
}
