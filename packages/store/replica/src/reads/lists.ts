import type { Responder } from '../node/responder.ts';
import { compareText, Fifo, type PartitionId } from '@skerry/base';
import { isTombstone, stampToText, valueVersion, expiredForm, type Value } from '@skerry/crdt';
import { contentBytes, shareList, intervalOf, type ListEntry, type ReadOperation, type KeyInterval } from '@skerry/api';
import type { Steps } from '../state/history/reader.ts';
import { userRange } from '../state/stored.ts';
import { deletedRecord } from '../state/values/deleted-ranges.ts';
import { bytesToDecode } from '../state/values/key-record.ts';
import type { NodeContext } from '../node/node-context.ts';
import { flagsOf, entryFieldsOf, viewOf, deadlineFieldOf } from '../state/values/view.ts';
import { listPage, mergeLists, pageBytesMax, timedOutList, type ListPage, eventBytes } from './merge.ts';
import type { ReadCache, Reservation } from './read-cache.ts';
import type { ReadableReplica } from './readable-replica.ts';

/** A scan checks the turn's time budget after this many records or bytes. */
const stepRecords = 256;
const stepBytes = 32 * 1_024;

type ListOperation = Extract<ReadOperation, { kind: 'list' }>;

interface Query {
  readonly operation: ListOperation;
  /** The partitions of a sub-request; null: all. */
  readonly scope: readonly PartitionId[] | null;
}

interface Page extends Pick<ListPage, 'entries' | 'next'> {
  readonly bytes: number;
  /** The earliest deadline of an entry. A cached page ends then, because an expiry may not have changed its key yet. */
  readonly untilMs: number;
}

/** A page that is queued, being read or being sent. */
interface Listing extends Query {
  /** The callers. Identical requests that arrived before the scan began share the listing. */
  readonly callers: Responder[];
  /** null: the listing is queued. */
  steps: Steps<void> | null;
}

/** Lists this node's partitions in key order, page by page. A scan that exceeds the turn's time budget continues in the next turns. */
export class Lists {
  readonly #nodeContext: NodeContext;
  readonly #replicas: readonly ReadableReplica[];
  readonly #cache: ReadCache;
  readonly #queue: Fifo<Listing> = new Fifo();
  /** The listings whose scan has not begun, by {@link queryKeyOf}. */
  readonly #waiting: Map<string, Listing> = new Map();

  constructor(nodeContext: NodeContext, replicas: readonly ReadableReplica[], cache: ReadCache) {
    this.#nodeContext = nodeContext;
    this.#cache = cache;
    this.#replicas = replicas;
  }

  get isBehind(): boolean {
    return this.#queue.size > 0;
  }

  /** A local listing shows committed values together with this node's pending writes. */
  read(query: Query, timeoutMs: number | null, responder: Responder): void {
    if (!query.operation.consistent) return this.#enqueue(query, responder);
    const begin = { run: () => this.#enqueue(query, responder), isOpen: responder.isOpen };
    whenLinearized(inScope(this.#replicas, query.scope), query.operation.prefix, begin);
    if (timeoutMs === null) return;
    this.#nodeContext.atDeadline(this.#nodeContext.now.monoMs + timeoutMs, responder.isOpen, () =>
      responder.answer(timedOutList),
    );
  }

  /** Serves as many queued listings as the turn has time for. */
  flush(): void {
    for (let first = this.#queue.peek(); first !== undefined; first = this.#queue.peek()) {
      if ((first.steps ??= this.#serve(first)).next().done === true) this.#queue.shift();
      if (!this.#nodeContext.mayRespond || !this.#nodeContext.hasTime()) return;
    }
  }

  /** Queues the listing until the end of the turn, because thousands can become ready together. */
  #enqueue(query: Query, responder: Responder): void {
    const name = queryKeyOf(query);
    const same = this.#waiting.get(name);
    if (same !== undefined) {
      same.callers.push(responder);
      return;
    }
    const listing: Listing = { ...query, callers: [responder], steps: null };
    this.#waiting.set(name, listing);
    this.#queue.push(listing);
  }

  *#serve(listing: Listing): Steps<void> {
    const { operation, scope, callers } = listing;
    const { prefix, after, limit, keysOnly, withExpired } = operation;
    this.#waiting.delete(queryKeyOf(listing));
    const parts = inScope(this.#replicas, scope).map((one) => new ListPart(one, operation));
    const name = JSON.stringify(['list', prefix, after, limit, keysOnly, withExpired, scope]);
    let page = parts.some((part) => part.pendingKeys().length > 0) ? undefined : this.#cache.find<Page>(name);
    if (page === undefined || hasExpired(page, parts)) {
      const reservation = this.#cache.reserve<Page>(name, { key: prefix, prefix: true });
      for (const part of parts) {
        while (!part.isDone) {
          if (!callers.some((responder) => responder.isOpen())) return;
          part.step();
          if (!part.isDone) yield;
        }
      }
      page = mergedPage(parts, limit, reservation);
    }
    const answer = listPage(page, parts);
    if (callers.length > 1) shareList(page.entries);
    for (const [at, responder] of callers.entries()) {
      if (at > 0 && !this.#nodeContext.mayRespond) yield;
      responder.answer(answer);
      this.#nodeContext.countResponse(page.bytes);
    }
  }
}

function hasExpired({ untilMs }: Page, parts: readonly ListPart[]): boolean {
  return Number.isFinite(untilMs) && parts.some(({ timeMs }) => timeMs >= untilMs);
}

/** Merges the partitions' pages, and caches the result if it has only committed values. */
function mergedPage(parts: readonly ListPart[], limit: number, reservation: Reservation<Page>): Page {
  const { entries, next } = mergeLists(parts, limit);
  const bytes = entries.reduce((sum, entry) => sum + eventBytes(entry), 0);
  const untilMs = entries.reduce((ms, { expiresAtMs = ms }) => Math.min(ms, expiresAtMs), Number.POSITIVE_INFINITY);
  const page = { entries, next, bytes, untilMs };
  if (!parts.some(({ hasPending }) => hasPending)) reservation.fill(page, { items: entries, bytes });
  return page;
}

interface LinearizedRead {
  readonly run: () => void;
  readonly isOpen: () => boolean;
  /** The intervals that the read takes from the history, so that their due expiries need revisions first. */
  readonly revisionsIn?: readonly KeyInterval[];
}

/**
 * Runs a consistent read of some keys, or of all keys under a prefix, once every partition can serve it. Each partition is linearized
 * separately and each key is read when the scan reaches it, so a page is not a snapshot.
 */
export function whenLinearized(
  replicas: readonly ReadableReplica[],
  keys: readonly string[] | string,
  { run: read, isOpen, revisionsIn }: LinearizedRead,
): void {
  let left = replicas.length;
  const done = {
    isOpen,
    run(): void {
      if (--left === 0) read();
    },
  };
  const isIncluded = (key: string): boolean => (typeof keys === 'string' ? key.startsWith(keys) : keys.includes(key));
  for (const { pending, pendingWriteBarriers, lockedKeyReads, expiryBarrier } of replicas) {
    const run = (): void => {
      if (!expiryBarrier.isNeeded) done.run();
      else if (revisionsIn !== undefined) expiryBarrier.whenPublished(revisionsIn, done);
      else
        expiryBarrier.whenDecided(
          typeof keys === 'string' ? [intervalOf({ key: keys, prefix: true })] : keys.map((key) => ({ key })),
          done,
        );
    };
    const held = (typeof keys === 'string' ? pending.keysWithPrefix(keys) : keys).flatMap((key) => [
      ...pending.ofKey(key),
    ]);
    pendingWriteBarriers.wait(held, () => lockedKeyReads.whenReadable(isIncluded, { run, isOpen }), isOpen);
  }
}

export function inScope(replicas: readonly ReadableReplica[], scope: Query['scope']): readonly ReadableReplica[] {
  return scope === null ? replicas : replicas.filter(({ id }) => scope.includes(id));
}

function queryKeyOf({ operation: { prefix, after, limit, consistent, keysOnly, withExpired }, scope }: Query): string {
  return JSON.stringify([prefix, after, limit, consistent, keysOnly, withExpired, scope]);
}

/** One partition's page: at most `limit` entries, and at most one entry beyond {@link pageBytesMax}. */
class ListPart implements ListPage {
  readonly kind = 'list';
  readonly timeout = false;
  readonly entries: ListEntry[] = [];
  /** The page was truncated after this key; null: it is complete. */
  next: string | null = null;
  isDone = false;
  /** The page shows pending writes, or expiries that are not published yet. */
  hasPending = false;
  readonly stalenessMs?: number;
  readonly #replica: ReadableReplica;
  readonly #operation: ListOperation;
  /** The last key scanned. */
  #after: string;
  #bytes = 0;

  constructor(replica: ReadableReplica, operation: ListOperation) {
    this.#replica = replica;
    this.#operation = operation;
    this.#after = operation.after;
    const stalenessMs = operation.consistent ? undefined : replica.staleness.ms;
    if (stalenessMs !== undefined) this.stalenessMs = stalenessMs;
  }

  get timeMs(): number {
    return (this.#operation.consistent ? this.#replica.expiryBarrier : this.#replica.views).timeMs;
  }

  /** Scans the next records. */
  step(): void {
    const { state } = this.#replica;
    const range = userRange(state.keys, this.#operation.prefix, this.#after);
    const pending = this.pendingKeys();
    this.hasPending ||= pending.length > 0 || state.values.expiry.hasUnpublished;
    let at = 0;
    let count = 0;
    let bytes = 0;
    const { withExpired = false, keysOnly } = this.#operation;
    for (const { key: storageKey, value, decode, record } of withExpired
      ? state.allRecords({ ...range, deletedAs: deletedRecord })
      : state.liveRecords(range)) {
      const key = storageKey.slice(state.keys.userFrom.length);
      while (at < pending.length && !this.#isFull && compareText(pending[at] as string, key) < 0)
        this.#addView(pending[at++] as string);
      if (this.#isFull) return this.#truncate();
      if (count++ === stepRecords || bytes > stepBytes) return;
      bytes += bytesToDecode(value);
      if (pending[at] === key) {
        this.#addView(key);
        at++;
      } else this.#add(key, withExpired ? record(keysOnly).value : decode(keysOnly));
    }
    for (; at < pending.length; at++) {
      if (this.#isFull) return this.#truncate();
      this.#addView(pending[at] as string);
    }
    this.isDone = true;
  }

  get #isFull(): boolean {
    return this.entries.length >= this.#operation.limit || this.#bytes >= pageBytesMax;
  }

  #truncate(): void {
    this.next = this.#after;
    this.isDone = true;
  }

  /** The keys with pending writes that the scan has not reached, in order. */
  pendingKeys(): readonly string[] {
    if (this.#operation.consistent) return [];
    const { prefix } = this.#operation;
    const { pending, newerRemoteValues, state } = this.#replica;
    const overlaid = new Set(
      [...pending.keysWithPrefix(prefix), ...newerRemoteValues.keysWithPrefix(prefix)].filter(state.owns),
    );
    return [...overlaid].filter((key) => this.#after === '' || compareText(key, this.#after) > 0).sort(compareText);
  }

  #addView(key: string): void {
    this.#add(key, this.#replica.views.durableView(key));
  }

  #add(key: string, value: Value | null): void {
    this.#after = key;
    if (value === null || isTombstone(value)) return;
    const deadline = deadlineFieldOf(value);
    if (deadline !== null && deadline.expiresAtMs <= this.timeMs) return this.#addExpired(key, value);
    const view = this.#operation.keysOnly ? null : viewOf(value);
    this.#bytes += key.length + contentBytes(view);
    const version = stampToText(valueVersion(value));
    this.entries.push(
      view === null
        ? { key, version, value: null, ...deadline }
        : { key, version, ...entryFieldsOf(view), ...flagsOf(value), ...deadline },
    );
  }

  #addExpired(key: string, value: Value): void {
    this.hasPending = true;
    if (this.#operation.withExpired !== true) return;
    this.#bytes += key.length;
    const version = stampToText(valueVersion(expiredForm(value)));
    this.entries.push({ key, version, value: null, ...deadlineFieldOf(value), expired: true });
  }
}
