import { interruptible, type RegionId } from '@skerry/base';
import {
  contentBytes,
  errorEntry,
  partitionOf,
  isCursorOfOtherRegion,
  PendingKeys,
  type Answer,
  type ControlOperation,
  type WatchEvent,
  type WholeProgress,
} from '@skerry/protocol';
import { checkKinds } from '../arguments.ts';
import { retryDelayMs } from '../dispatch/call.ts';
import { SkerryError } from '../errors.ts';
import type { Host } from '../host.ts';
import type { Stream } from '../dispatch/call-entry.ts';
import { watchStartMsMax } from '../dispatch/starting-watches.ts';
import type { Regions } from '../failover/regions.ts';
import type { NodeSeen } from '../session/token.ts';
import type { WatchBatch, WatchOptions } from '../types.ts';

/** The limit on unread batches. At the limit, the watch closes its stream, and later resumes from its cursor. */
const batchesWaitingMax = 256;
/** The default limit on the approximate size of the unread batches. See {@link WatchOptions.bufferBytesMax}. */
const bufferBytesMaxDefault = 64 * 1_024 * 1_024;
/**
 * How long a watch is retried while the node rejects it as overloaded. The node may first have to close the watches of
 * a disconnected client.
 */
const overloadedMsMax = 5_000;
/** The approximate size of an event without its key and value. */
const eventOverheadBytes = 64;

export interface WatchParts {
  readonly regions: Regions;
  readonly host: Host;
}

type Batches<E> = AsyncGenerator<Omit<WatchBatch, 'events'> & { readonly events: readonly E[] }, void, undefined>;

/** Returns the batches of a watch. It starts with its loop, or with this call if it has the option `fromNow`. */
export function openWatch<E>(
  parts: WatchParts,
  key: string,
  options: Omit<WatchOptions, 'as'>,
  shown: (event: WatchEvent) => E,
): Batches<E> {
  const batches = interruptible(options, (own) => watchBatches(parts, key, own, shown));
  if (options.fromNow !== true) return batches;
  if (options.cursor != null) throw new TypeError('fromNow and cursor: give only one of them');
  return started(batches);
}

/** Runs a generator up to its first result without waiting for a reader, which gets that result or error later. */
function started<T>(generator: AsyncGenerator<T, void, undefined>): AsyncGenerator<T, void, undefined> {
  const [next, finish] = [generator.next.bind(generator), generator.return.bind(generator)];
  const early = [next()];
  early[0]?.catch(() => {});
  generator.next = () => early.pop() ?? next();
  generator.return = (value) => {
    early.length = 0;
    return finish(value);
  };
  return generator;
}

/**
 * Yields batches of changes to a key or prefix. The watch resumes automatically on another node from its last cursor,
 * so no event is lost or repeated. If the node has to start over, for example in another region, the batch has `reset`
 * set.
 *
 * The iteration rejects only on a permanent error, or with `SLOW_CONSUMER` when more than `bufferBytesMax` of the
 * current state is unread.
 */
export async function* watchBatches<E>(
  parts: WatchParts,
  key: string,
  options: Omit<WatchOptions, 'as'>,
  shown: (event: WatchEvent) => E,
): Batches<E> {
  checkKinds(options);
  const isLocal = options.consistent === false;
  // A cursor does not tell which pending events its watcher has received, so only the current state can correct those.
  const local = isLocal && { pendingKeys: [], ...(typeof options.cursor === 'string' && { cursor: '' }) };
  const source = new WatchSource(parts, key, { ...options, pendingKeys: undefined, ...local, adjust: undefined });
  const isNew = isLocal ? newEventFilter() : null;
  const onAbort = (): void => {
    source.fail(new SkerryError({ code: 'ABORTED', definite: true }));
  };
  if (options.signal?.aborted === true) onAbort();
  options.signal?.addEventListener('abort', onAbort, { once: true });
  try {
    for (;;) {
      const page = source.shift();
      if (page === null) await source.changed();
      else {
        const { events, cursor, region, reset, resetBegins, behind } = page;
        const news = isNew === null ? events : events.filter((event) => isNew(event) || reset !== undefined);
        const batch = { events: news.map(shown), cursor, region };
        if (reset === undefined && behind === undefined) yield batch;
        else
          yield { ...batch, ...(reset && { reset }), ...(resetBegins && { resetBegins }), ...(behind && { behind }) };
      }
    }
  } finally {
    options.signal?.removeEventListener('abort', onAbort);
    source.stop();
  }
}

/** Returns a filter that drops the pending register events that a node repeats when the watch resumes there. */
function newEventFilter(): (event: WatchEvent) => boolean {
  const delivered = new Map<string, string>();
  return ({ key, version, expiresAtMs, view, pending }) => {
    const [last, id] = [delivered.get(key), `${version} ${expiresAtMs}`];
    if (pending === true && view === undefined) delivered.set(key, id);
    else delivered.delete(key);
    return pending !== true || last !== id;
  };
}

interface SourceOptions extends WatchOptions, Pick<Stream, 'adjust'> {
  /** Makes the watch local, and lists the keys whose last event was pending. */
  readonly pendingKeys: Iterable<string> | undefined;
}

export interface RawBatch extends Omit<WatchBatch, 'events'> {
  readonly events: readonly WatchEvent[];
  /** The log positions that the sending node has applied. */
  readonly node: NodeSeen;
  readonly whole: WholeProgress | undefined;
}

/** Keeps one watch open across reconnects, and buffers its batches. */
export class WatchSource {
  readonly #regions: Regions;
  readonly #host: Host;
  readonly #key: string;
  readonly #prefix: boolean;
  /** The cursor of the last received batch, from which the watch resumes. Null requests the changes from now on. */
  #cursor: string | null;
  /** A watch from now whose first batch arrives after this time may have missed the writes of a whole outage. */
  readonly #fromNowUntilMs: number;
  /** Null unless the watch is local. */
  readonly #pendingKeys: PendingKeys | null;
  #waiting: RawBatch[] = [];
  /** The approximate size of the batches in `#waiting`. */
  #waitingBytes = 0;
  readonly #bufferBytesMax: number;
  #failure: SkerryError | null = null;
  #wake: (() => void) | null = null;
  #close: (() => void) | null = null;
  #cancelRetry: (() => void) | null = null;
  #failures = 0;
  /** Since when the watch has been rejected as overloaded, or null if it is not being rejected. */
  #overloadedSinceMs: number | null = null;
  /** True while the node is sending the current state in response to the open request. */
  #resetting = false;
  /** The region to which the open request was sent. */
  #region = '' as RegionId;
  /**
   * True if the last state may be older than what the session has seen. The watch then requests a new state when it
   * resumes.
   */
  #isBehind = false;
  readonly #stream: Stream;

  constructor({ regions, host }: WatchParts, key: string, options: SourceOptions) {
    const { prefix = false, bufferBytesMax = bufferBytesMaxDefault, failover, adjust, pendingKeys } = options;
    this.#regions = regions;
    this.#host = host;
    this.#key = key;
    this.#prefix = prefix;
    this.#cursor = options.fromNow === true ? null : (options.cursor ?? '');
    this.#fromNowUntilMs = host.nowMs() + watchStartMsMax;
    this.#pendingKeys =
      pendingKeys === undefined ? null : new PendingKeys(pendingKeys, { isWhole: adjust !== undefined });
    this.#bufferBytesMax = bufferBytesMax;
    this.#stream = {
      partition: prefix ? null : partitionOf(key, regions.welcome?.partitionCount ?? 1),
      staysHome: !(failover ?? regions.failover),
      isLocal: pendingKeys !== undefined,
      operation: (region): ControlOperation => {
        // If the transfer of the current state was interrupted, the node sends it again from the start.
        this.#resetting = false;
        this.#region = region;
        // A cursor is valid only in its own region, so a watch that has moved starts again with the current state.
        if (this.#isBehind || (this.#cursor !== null && isCursorOfOtherRegion(this.#cursor, region))) this.#cursor = '';
        const local = this.#pendingKeys?.resume(this.#cursor);
        if (local !== undefined) this.#cursor = local.cursor;
        return { kind: 'watch', key: this.#key, prefix: this.#prefix, cursor: this.#cursor, ...local };
      },
      adjust,
      onAnswer: (answer, node) => this.#take(answer, node),
      onClosed: (error) => {
        this.fail(error);
      },
    };
    if (this.#cursor === null) regions.startingWatches.add(this);
    this.#close = regions.open(this.#stream);
  }

  startWithState(): void {
    this.#cursor = '';
    this.stop();
    this.#close = this.#regions.open(this.#stream);
  }

  /** The next batch, or null if none has arrived. Throws once the watch has failed and no batch is left. */
  shift(): RawBatch | null {
    const batch = this.#waiting.shift() ?? null;
    if (batch !== null) this.#waitingBytes -= batchBytes(batch);
    else if (this.#failure !== null) throw this.#failure;
    return batch;
  }

  /** Resolves when a batch arrives, the watch fails, or {@link wake} is called. */
  changed(): Promise<void> {
    return new Promise<void>((resolve) => {
      this.#wake = resolve;
      this.#close ??= this.#regions.open(this.#stream);
    });
  }

  wake(): void {
    this.#wake?.();
  }

  fail(error: SkerryError): void {
    this.#failure ??= error;
    this.stop();
    this.#wake?.();
  }

  stop(): void {
    this.#cancelRetry?.();
    this.#close?.();
    this.#close = null;
    this.#regions.startingWatches.delete(this);
  }

  #take(answer: Answer, node: NodeSeen | null): void {
    if (answer.kind === 'error') {
      this.#retryAfter(answer);
      return;
    }
    if (answer.kind !== 'watch' || node === null) return;
    if (this.#cursor === null && this.#host.nowMs() > this.#fromNowUntilMs) return this.startWithState();
    this.#failures = 0;
    this.#overloadedSinceMs = null;
    if (answer.reset !== undefined) this.#isBehind = answer.behind === true || (this.#resetting && this.#isBehind);
    this.#cursor = answer.cursor;
    this.#regions.startingWatches.delete(this);
    // Deliver empty batches too. They only advance the cursor, but before the first event the reader has no other
    // cursor to resume from.
    const { events, cursor, reset } = answer;
    this.#pendingKeys?.note(events);
    this.#waiting.push({
      events,
      cursor,
      region: this.#region,
      node,
      whole: answer.whole,
      ...(reset && { reset }),
      ...(reset && !this.#resetting && { resetBegins: true }),
      ...((answer.behind === true || (reset && this.#isBehind)) && { behind: true }),
    });
    this.#waitingBytes += batchBytes(answer);
    this.#resetting = answer.reset === 'more';
    this.#limit();
    this.#wake?.();
  }

  #limit(): void {
    const isFull = this.#waitingBytes > this.#bufferBytesMax;
    if (this.#resetting) {
      // The state has no intermediate cursors. A pause would restart it from the beginning, so it would never complete.
      if (isFull)
        this.fail(
          new SkerryError({
            code: 'SLOW_CONSUMER',
            detail: `more than ${this.#bufferBytesMax} bytes of the current state are unread; read faster or raise bufferBytesMax`,
          }),
        );
    } else if (isFull || this.#waiting.length >= batchesWaitingMax) {
      this.#close?.();
      this.#close = null;
    }
  }

  #retryAfter({ code, detail, details }: Extract<Answer, { readonly kind: 'error' }>): void {
    const nowMs = this.#host.nowMs();
    this.#overloadedSinceMs = code === 'OVERLOADED' ? (this.#overloadedSinceMs ?? nowMs) : null;
    const isFull = this.#overloadedSinceMs !== null && nowMs >= this.#overloadedSinceMs + overloadedMsMax;
    if (isFull || errorEntry(code).retry === 'no') {
      this.fail(new SkerryError({ code, detail, details }));
      return;
    }
    this.#cancelRetry = this.#host.setTimer(retryDelayMs(this.#failures++, this.#host.random), () => {
      this.#regions.reopen(this.#stream);
    });
  }
}

function batchBytes({ events }: Pick<RawBatch, 'events'>): number {
  let bytes = 0;
  for (const { key, value, view } of events)
    bytes += key.length + (value?.length ?? 0) + contentBytes(view) + eventOverheadBytes;
  return bytes;
}
