import { assert, interruptible } from '@skerry/base';
import { wholePrefixesMax, type WatchEvent } from '@skerry/protocol';
import { checkKinds } from '../arguments.ts';
import type { StreamRequest } from '../dispatch/call-entry.ts';
import { SkerryError } from '../errors.ts';
import { SessionToken, type NodeSeen } from '../session/token.ts';
import type { Coverage, WholeBatch, WholeWatch, WholeWatchOptions } from '../whole-watch-types.ts';
import type { WatchedChange } from '../types.ts';
import { checkKey, checkPrefix, toChange } from '../values.ts';
import { PendingOverlay } from './pending-overlay.ts';
import { TransactionGate } from './transaction-gate.ts';
import { WatchSource, type RawBatch, type WatchParts } from './watch.ts';

/** How long parts of a transaction, or the confirmation of a state, may be missing before the watch acts. */
const patienceMs = 1_000;

/**
 * How long a state stays `doubtful` while the node determines whether data is lost, which needs a report from every
 * region.
 */
const doubtMs = 7_000;

/** A state that is being received, or waits until it is known to be whole. */
interface PendingState {
  readonly events: WatchEvent[];
  isComplete: boolean;
  /** True if a partition has not confirmed the state within `patienceMs`. */
  isLate: boolean;
}

/** Follows keys or prefixes so that each transaction appears entirely or not at all (I24). */
export class WholeWatcher implements WholeWatch {
  readonly consistent: boolean;
  /** Null unless the watch is local. */
  readonly #overlay: PendingOverlay | null;
  readonly #parts: WatchParts;
  readonly #targets: readonly string[];
  readonly #options: WholeWatchOptions;
  /** The longest common prefix of the targets. */
  readonly #key: string;
  /**
   * The log positions that the delivered events reflect, except for those that `#node` has reported since the last
   * merge.
   */
  #token = new SessionToken();
  #node: NodeSeen | null = null;
  /**
   * True while the watch also waits for the writes that the client's session has seen. That ends with the first state
   * that includes them.
   */
  #joinsSession = true;
  #source: WatchSource | null = null;
  #gate = new TransactionGate([]);
  #state: PendingState | null = null;
  /** The partitions of the last state. Null before the first. */
  #partitions: readonly number[] | null = null;
  /** The partitions that have not been reported `final` in response to the current request. */
  #unfinished: Set<number> | null = null;
  #cursor = '';
  #coverage: Coverage = 'complete';
  /**
   * True if the node knows none of the token's logs. The watch then does not wait for them, so `behind` means only that
   * the node itself lags.
   */
  #isForeign = false;
  /** The last delivered batch, without its events. */
  #last: Omit<WholeBatch, 'events' | 'isState'> | null = null;
  #latest: RawBatch | null = null;
  #cancelTimer: (() => void) | null = null;
  #cancelDoubt: () => void = () => {};

  constructor(parts: WatchParts, targets: readonly string[], options: WholeWatchOptions) {
    if (targets.length === 0 || (targets.length > 1 && options.prefix !== true))
      throw new TypeError('specify one key, or at least one prefix');
    checkKinds({ consistent: options.consistent });
    this.consistent = options.consistent ?? true;
    this.#overlay = this.consistent ? null : new PendingOverlay();
    this.#parts = parts;
    this.#targets = targets.map((target) => (options.prefix === true ? checkPrefix(target) : checkKey(target)));
    this.#options = options;
    this.#key = commonPrefixOf(this.#targets);
    for (const token of options.tokens ?? []) this.#token.merge(new SessionToken(token));
  }

  get token(): string {
    this.#absorb(this.#node);
    return this.#token.text('');
  }

  acceptLoss(): void {
    this.#token = new SessionToken();
    this.#node = this.#latest?.node ?? null;
    this.#joinsSession = this.#isForeign = false;
    this.#open('');
  }

  [Symbol.asyncIterator](): AsyncGenerator<WholeBatch, void, undefined> {
    return interruptible(this.#options, (options) => this.#batches(options));
  }

  async *#batches({ signal }: WholeWatchOptions): AsyncGenerator<WholeBatch, void, undefined> {
    const aborted = (): SkerryError => new SkerryError({ code: 'ABORTED', definite: true });
    const onAbort = (): void => this.#source?.fail(aborted());
    signal?.addEventListener('abort', onAbort, { once: true });
    try {
      this.#open('');
      for (;;) {
        if (signal?.aborted === true) throw aborted();
        let page = (this.#source as WatchSource).shift();
        if (page === null) {
          await (this.#source as WatchSource).changed();
          page = (this.#source as WatchSource).shift();
        }
        const batch = page === null ? this.#batchOf([]) : (this.#plainChanges(page) ?? this.#batchOf(this.#take(page)));
        if (batch !== null) yield batch;
      }
    } finally {
      signal?.removeEventListener('abort', onAbort);
      this.#cancelTimer?.();
      this.#cancelDoubt();
      this.#source?.stop();
    }
  }

  /**
   * Restarts the underlying watch. An empty cursor requests the current state, and any other cursor begins a round of
   * the gate.
   */
  #open(cursor: string): void {
    this.#source?.stop();
    this.#source?.wake();
    if (cursor !== '') this.#gate.beginRound();
    else this.#state = { events: [], isComplete: false, isLate: false };
    const { prefix = false, failover } = this.#options;
    const options = { prefix, cursor, pendingKeys: this.#overlay?.keys, ...(failover !== undefined && { failover }) };
    this.#source = new WatchSource(this.#parts, this.#key, { ...options, adjust: (request) => this.#adjust(request) });
  }

  #adjust(request: StreamRequest): StreamRequest {
    const { operation, after, node } = request;
    if (operation.kind !== 'watch') return request;
    this.#unfinished = this.#partitions && new Set(this.#partitions);
    this.#absorb(this.#node);
    const awaited = new SessionToken();
    awaited.merge(this.#token);
    if (this.#joinsSession) awaited.add(after.partitions);
    // Only the node can tell whether a new state covers the token, so it gets the whole token.
    const partitions = this.#isForeign
      ? []
      : awaited.lackedBy(operation.cursor === '' || this.#coverage !== 'complete' ? null : node);
    // If an earlier wait for the missing writes timed out, do not wait again.
    const waitMs = this.#coverage === 'complete' ? this.#parts.regions.catchUpMs : 0;
    const isNarrowed = this.#targets.length > 1 && this.#targets.length <= wholePrefixesMax;
    const sync = operation.cursor !== '' && this.#gate.wantsSync;
    // A node that is catching up may yet learn that the token's logs are retired ones of its cluster.
    const seen = this.#isForeign ? this.#token.lackedBy(null) : partitions;
    return {
      node,
      after: { partitions, waitMs: Number.isFinite(waitMs) ? Math.ceil(waitMs) : null },
      operation: { ...operation, whole: { prefixes: isNarrowed ? this.#targets : [], sync, seen } },
    };
  }

  /**
   * The fast path for the usual page, which comes from the same node and has no transaction marks, while no events are
   * held and no data is missing. Returns null for any other page.
   */
  #plainChanges(page: RawBatch): WholeBatch | null {
    const last = this.#last;
    if (page.whole !== undefined || page.reset !== undefined || page.behind === true || page.events.length === 0)
      return null;
    if (last?.coverage !== 'complete' || last.isBehind || this.#state !== null || page.node !== this.#node) return null;
    if (this.#targets.length > 1 || !this.consistent || !this.#gate.isEmpty || this.#gate.wantsSync) return null;
    this.#latest = page;
    this.#cursor = page.cursor;
    const events = page.events.map(toOwnChange);
    return { region: page.region, coverage: 'complete', isBehind: false, isWhole: true, isState: false, events };
  }

  /** Returns the events that may take effect. */
  #take(page: RawBatch): readonly WatchEvent[] {
    const { reset, whole } = page;
    if (page.resetBegins === true) {
      this.#state = { events: [], isComplete: false, isLate: false };
      this.#overlay?.clear();
    }
    const isForeign = this.#isFromOtherCluster(page);
    if (isForeign !== this.#isForeign || (reset === undefined && this.#isStateOutdatedBy(page))) {
      this.#isForeign = isForeign;
      this.#open('');
      return [];
    }
    this.#latest = page;
    this.#cursor = page.cursor;
    this.#overlay?.onArrived(page.events.filter(({ key }) => this.#isTarget(key)));
    if (reset === undefined) {
      for (const partition of whole?.final ?? []) this.#unfinished?.delete(partition);
      return this.#gate.take(page.events, whole?.spans ?? [], whole?.synced ?? []);
    }
    if (reset === 'last') this.#completeState(page);
    return page.events;
  }

  /** True if the page shows that the last state's coverage is out of date, so that the watch needs a new state. */
  #isStateOutdatedBy({ behind, whole }: RawBatch): boolean {
    if (this.#coverage !== 'complete' && this.#coverage !== 'replaced') return behind !== true;
    if (this.#isForeign) return false;
    // Every partition has a leader and expects no more of the token's writes, so the node will never catch up.
    const final = whole?.final ?? [];
    return behind === true && final.length > 0 && [...(this.#unfinished ?? [])].every((one) => final.includes(one));
  }

  #completeState({ behind, whole, node }: RawBatch): void {
    assert(whole !== undefined, 'the state of a whole watch names no partitions');
    (this.#state as PendingState).isComplete = true;
    this.#gate = new TransactionGate(whole.parts);
    this.#partitions = whole.parts.map(({ partition }) => partition);
    this.#unfinished = new Set(this.#partitions);
    if (this.#isForeign) this.#coverage = behind === true ? 'unrelated' : 'replaced';
    else this.#coverage = behind === true ? 'partial' : 'complete';
    if (this.#coverage === 'complete') this.#joinsSession = false;
    this.#cancelDoubt();
    if (this.#coverage === 'partial' && whole.parts.some(({ mayBeLost }) => mayBeLost)) this.#doubt();
    if (!this.#isForeign) {
      this.#absorb(this.#node);
      this.#node = node;
    }
    this.#cancelTimer?.();
    this.#cancelTimer = null;
    if (this.#gate.wantsSync) this.#open(this.#cursor);
  }

  #doubt(): void {
    this.#coverage = 'doubtful';
    this.#cancelDoubt = this.#parts.host.setTimer(doubtMs, () => {
      this.#coverage = 'partial';
      this.#source?.wake();
    });
  }

  /** Adds the released events to the pending state, or returns them. Null if there is nothing new to deliver. */
  #batchOf(released: readonly WatchEvent[]): WholeBatch | null {
    const state = this.#state;
    const gate = this.#gate;
    let events = this.#targets.length === 1 ? released : released.filter(({ key }) => this.#isTarget(key));
    if (state !== null) for (const event of events) state.events.push(event);
    if (this.#latest === null || state?.isComplete === false) return null;
    // A node that is not behind has a leader for each partition, so its confirmation is only slow.
    const isUnconfirmable = state?.isLate === true && this.#latest.behind === true;
    // A local read would not wait for a transaction that only a quorum can complete.
    const isAcceptable = isUnconfirmable && (gate.seemsStateWhole || !this.consistent);
    const isWaiting = state !== null && !gate.isStateWhole && !isAcceptable;
    if (!gate.isEmpty || isWaiting) this.#cancelTimer ??= this.#parts.host.setTimer(patienceMs, () => this.#onTimer());
    if (isWaiting) return null;
    if (state !== null) [events, this.#state] = [state.events, null];
    events = this.#overlay?.merge(events) ?? events;
    const { region, behind, node } = this.#latest;
    if (!this.#isForeign && node !== this.#node) {
      this.#absorb(this.#node);
      this.#node = node;
    }
    const isLost =
      (this.#coverage === 'partial' || this.#coverage === 'doubtful') && this.#unfinished?.size === 0 && gate.isEmpty;
    const coverage = isLost ? 'lost' : this.#coverage;
    const last = this.#last;
    const isSame = last?.coverage === coverage && last.isBehind === (behind === true);
    if (state === null && events.length === 0 && isSame) return null;
    this.#last = { region, coverage, isBehind: behind === true, isWhole: true };
    return { ...this.#last, isState: state !== null, events: events.map(toOwnChange) };
  }

  #isTarget(key: string): boolean {
    return this.#targets.some((target) => key.startsWith(target));
  }

  #onTimer(): void {
    this.#cancelTimer = null;
    if (this.#state?.isComplete === false) return;
    if (this.#state !== null) this.#state.isLate = true;
    if (this.#gate.hasOverdue()) this.#open(this.#cursor);
    this.#source?.wake();
  }

  /** True if the page's node knows none of the token's logs, not even as retired logs. */
  #isFromOtherCluster({ node, reset, whole }: RawBatch): boolean {
    if (node === this.#node) return false;
    this.#absorb(this.#node);
    if (!this.#token.isUnknownTo(node)) return false;
    // A node does not report its retired logs, and only the last page of a state tells whether the token names one.
    if (reset === 'last') return whole?.parts.some(({ hasRetiredSeen }) => hasRetiredSeen) !== true;
    return this.#state?.isComplete === false ? this.#isForeign : true;
  }

  #absorb(node: NodeSeen | null): void {
    if (node !== null) this.#token.absorb(node);
  }
}

function toOwnChange(event: WatchEvent): WatchedChange<Uint8Array> {
  const { key, value, version } = event;
  // The value is a view of its frame, which it would keep in memory.
  return value === null || event.expiresAtMs !== undefined
    ? toChange(event, 'bytes')
    : { key, value: value.slice(), version, ...(event.pending && { pending: true }) };
}

function commonPrefixOf([first = '', ...others]: readonly string[]): string {
  let common = '';
  for (const character of first) {
    if (!others.every((other) => other.startsWith(common + character))) break;
    common += character;
  }
  return common;
}
