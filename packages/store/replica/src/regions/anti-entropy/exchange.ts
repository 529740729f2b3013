import { assertPresent, compareText, type RegionId } from '@skerry/base';
import {
  compareStamps,
  isTombstone,
  stampMax,
  stampZero,
  valueStamp,
  type Digest,
  type Dot,
  type Value,
} from '@skerry/crdt';
import type { ReplicaContext } from '../../group/replica-context.ts';
import { uncheckedBytesMax } from '../../group/space.ts';
import { commandBytes } from '../../state/command.ts';
import type { Untraced } from '../../state/global/global-state.ts';
import type { Era } from '../../state/global/messages.ts';
import type { OriginPosition } from '../../state/regions/region-log.ts';
import { covers, type Positions } from '../../state/regions/region-record.ts';
import { decodeAttributedValue } from '../../state/history/attributes.ts';
import { bucketOf } from '../../state/values/digests.ts';
import { laterPositions } from '../../state/values/tombstones.ts';
import { listedDigest, ownKeys, type KeysPage } from './keys.ts';
import { OpenRequest, type ExchangeResponse } from './requests.ts';
import type { LinkMessage } from '../frames/link-message.ts';

/** The size of the values in one command. Decoding all of them takes about ten milliseconds. */
const commandBytesMax = 128 * 1_024;
/** Checking a key that the other region lacks counts as this many bytes of a command. */
const lookupCostBytes = 64;
/** The number of keys in the first request for values. Later requests follow the size of the responses. */
const fetchCountStart = 256;
/** The size of the keys in one request, which is not split and so delays the heartbeats behind it. */
const fetchBytesMax = 32 * 1_024;
/** An exchange that would have to fetch more keys again is discarded, because new digests find them at less cost. */
const staleKeysMax = 50_000;
/** A wait of this length interrupts an exchange, as a lost connection does. */
export const interruptedAfterMs = 20_000;

type Digests = Extract<LinkMessage, { kind: 'digests' }>;
type ValuesPage = Extract<LinkMessage, { kind: 'values' }>;
type OutcomesPage = Extract<LinkMessage, { kind: 'outcomes' }>;
type PageValues = ValuesPage['values'];

/** A planned comparison (see {@link Exchange}). `Comparisons` schedules them. */
export interface Comparison {
  /** The Raft index of the request. */
  readonly index: number;
  /** The other region must have reached these. */
  readonly positions: Positions;
}

export interface QueuedCommand {
  readonly bytes: Uint8Array;
  /** The size of the stored values that the command may copy into the history. */
  readonly historyBytes?: number;
  /** The values that the command merges, or null for a command of another kind. */
  readonly values: readonly { readonly key: string; readonly isPresent: boolean }[] | null;
}

interface ExchangeOptions {
  /** Identifies the exchange in its requests, so that late responses to an earlier exchange are ignored. */
  readonly number: number;
  readonly peer: RegionId;
  readonly comparison: Comparison | null;
  /** For a full partition: the exchange merges only what shrinks a stored value, and adopts nothing. */
  readonly isRemovalsOnly: boolean;
  readonly send: (message: LinkMessage) => void;
  /** Returns false if the leader's proposal queue is full. */
  readonly propose: (command: QueuedCommand) => boolean;
}

/**
 * One run of anti-entropy, an *exchange*, on the requesting side (docs/internals/replication.md). The leader compares
 * digests with another region, then the keys of the differing buckets, and merges the values of the differing keys. At
 * the end this region has everything that the other had applied at the start, so it adopts that region's positions and
 * causal context. An exchange only pulls, and the other region runs its own. Tombstones are listed from all buckets,
 * because digests do not cover them and the log entries that created them are skipped.
 *
 * Values are *joined* by causal context, so an exchange also examines the keys that the other region lacks. A write of x
 * that the other region has applied must not arrive after the page for x, because that region may have deleted x and
 * collected the tombstone. Such log entries are therefore held back while the exchange runs. If one arrives while it is
 * suspended, x is *stale*, and is fetched again before the adoption.
 *
 * A *comparison* is an exchange that only looks for values which the other region has discarded. The logs keep flowing, each
 * page waits for the entries that it reflects, and nothing is adopted. It therefore reveals no write early, and no part
 * of a transaction.
 */
export class Exchange {
  readonly peer: RegionId;
  /** Null if the exchange replaces missing log entries or repairs a digest mismatch. */
  readonly comparison: Comparison | null;
  readonly request: OpenRequest;
  outcome: 'open' | 'completed' | 'discarded' = 'open';
  /** The other region's positions at its digests. Null until they arrive. */
  positions: Positions | null = null;
  /** The last time that a response or a proposal was accepted. */
  progressMs: number;
  mergedCount = 0;
  readonly #replica: ReplicaContext;
  readonly #options: ExchangeOptions;
  /** Its `collected` follows the pages. */
  #digests: Digests | null = null;
  /** The buckets whose digests differ, or null before the digests are compared. */
  #buckets: ReadonlySet<number> | null = null;
  /** The other region's purges were fetched up to this key. Null if all were fetched, or none are needed. */
  #purgesAfter: string | null = null;
  /** The eras whose outcomes of global writes must still be fetched, each from after this sequence number. */
  #outcomesToFetch: { readonly era: Era; readonly after: number }[] = [];
  /** Keys were compared up to this key. Null if all were compared. */
  #after: string | null = '';
  /** The keys after `#after`, if they have arrived and were not compared yet. */
  #keysPage: KeysPage | null = null;
  /** The keys whose values must still be fetched. */
  #toFetch: string[] = [];
  #fetchCount = fetchCountStart;
  /** From the latest page. A page that merges nothing may still lack a key that a global call has deleted since the digests. */
  #untraced: Untraced | undefined;
  readonly #staleKeys: Set<string> = new Set();
  /** Commands that the leader's proposal queue has not accepted yet. */
  readonly #queued: QueuedCommand[] = [];
  /** A comparison merges a page only after this region has applied the logs this far. */
  #pagePositions: Positions = new Map();
  /** True from an interruption until the next page. */
  #isInterrupted = false;
  /** False if the next page could not pass {@link #acceptPage} after an interruption. */
  #isResumable = true;

  constructor(replica: ReplicaContext, options: ExchangeOptions) {
    this.#replica = replica;
    this.#options = options;
    this.peer = options.peer;
    this.comparison = options.comparison;
    this.request = new OpenRequest(replica.nodeContext, options.send);
    this.progressMs = replica.nodeContext.now.monoMs;
  }

  /** True while the exchange waits for a response, or a comparison for log entries. */
  get isWaiting(): boolean {
    return this.request.kind !== null || (this.comparison !== null && this.#queued.length > 0);
  }

  /** Records a gap in which the other region may have changed in any way. */
  interrupt(): void {
    this.#isInterrupted = true;
    if (!this.#isResumable) this.#discard();
  }

  /** Records that a log entry or another exchange may add a write to `key` that the other region has removed. */
  markStale(key: string): void {
    const isAhead = this.#after !== null && compareText(key, this.#after) > 0 && this.#buckets?.has(bucketOf(key));
    if (isAhead !== true) this.#fetchAgain(key);
  }

  #fetchAgain(key: string): void {
    if (this.#buckets === null) return;
    this.#staleKeys.add(key);
    if (this.#staleKeys.size > staleKeysMax) this.#discard();
  }

  get hasGlobalWrites(): boolean {
    return this.#digests?.global !== undefined;
  }

  /**
   * Any region can commit a global write, so no position shows whether the other region has it. If it has, it may also have deleted
   * the key and collected the tombstone. A later page of keys does not help, because it may be compared before the commit is applied.
   */
  onCommit({ key, dot }: { readonly key: string; readonly dot: Dot }): void {
    if (dot.sequence <= (this.#digests?.context.lastOf(dot.replica) ?? 0)) this.#fetchAgain(key);
  }

  /** Accepts the response to the open request, also while the exchange is suspended. */
  receive(message: ExchangeResponse): void {
    if (message.exchange !== this.#options.number || this.request.repeatIfLost(message)) return;
    if (`${message.kind}Ask` !== this.request.kind || !this.#accept(message)) return;
    this.request.close();
    this.progressMs = this.#replica.nodeContext.now.monoMs;
  }

  /** Returns true if no command is left. A suspended exchange proposes its commands too, so that they do not age. */
  proposeQueued(): boolean {
    const { state, nodeContext } = this.#replica;
    if (this.#queued.length === 0) return true;
    if (this.comparison !== null && !covers(state.regions.positions(), this.#pagePositions)) return false;
    while (this.#queued.length > 0) {
      if (!this.#options.propose(this.#queued[0] as QueuedCommand)) return false;
      this.#queued.shift();
      this.progressMs = nodeContext.now.monoMs;
    }
    return true;
  }

  /**
   * Sends the next request, or completes. `isSettled` is true if the state reflects all that {@link markStale} has reported, and
   * `isApplied` if it also reflects the exchange's own merges.
   */
  advance(isSettled: boolean, isApplied: boolean): void {
    const { number: exchange } = this.#options;
    const digests = this.#digests;
    if (this.request.kind !== null) return;
    if (digests === null) return this.request.open({ kind: 'digestsAsk', exchange });
    if (this.#buckets === null && isSettled) this.#compareDigests(digests);
    const buckets = this.#buckets;
    if (buckets === null) return;
    if (this.#keysPage !== null && isSettled) this.#compareKeys(this.#keysPage, buckets);
    if (this.#keysPage !== null || !this.proposeQueued()) return;
    if (this.#purgesAfter !== null) return this.request.open({ kind: 'purgesAsk', exchange, after: this.#purgesAfter });
    const [outcomes] = this.#outcomesToFetch;
    if (outcomes !== undefined) return this.request.open({ kind: 'outcomesAsk', exchange, ...outcomes });
    if (this.#toFetch.length === 0 && this.#after !== null)
      return this.request.open({ kind: 'keysAsk', exchange, after: this.#after, buckets: [...buckets] });
    if (this.#toFetch.length === 0) {
      this.#toFetch = [...this.#staleKeys];
      this.#staleKeys.clear();
    }
    if (this.#toFetch.length > 0) return this.request.open({ kind: 'valuesAsk', exchange, keys: this.#nextKeys() });
    // A commit that was proposed before the digests arrived is reported only when it is applied, which is before the outcomes are.
    if (isApplied || !this.hasGlobalWrites) this.#complete(digests);
  }

  #nextKeys(): string[] {
    let bytes = 0;
    const keys = this.#toFetch.slice(0, this.#fetchCount);
    return keys.filter((key, at) => (bytes += key.length) <= fetchBytesMax || at === 0);
  }

  #accept(message: ExchangeResponse): boolean {
    switch (message.kind) {
      case 'digests':
        return this.#acceptDigests(message);
      case 'purges':
        return this.#acceptPurges(message);
      case 'outcomes':
        return this.#acceptOutcomes(message);
      case 'keys':
        return this.#acceptKeys(message);
      case 'values':
        return this.#acceptValues(message);
    }
  }

  #acceptDigests(message: Digests): boolean {
    // Copy the digests, because they are a view into the received frame.
    this.#digests = { ...message, sums: message.sums.slice() };
    this.positions = positionMap(message.positions);
    this.#isInterrupted = false;
    return this.comparison === null || covers(this.positions, this.comparison.positions) || this.#discard();
  }

  #compareDigests(digests: Digests): void {
    const { header, values } = this.#replica.state;
    // Regions that have never collected a tombstone have discarded the same writes.
    if (this.comparison !== null && compareStamps(stampMax(digests.collected, header.collected), stampZero) === 0)
      return this.#complete(digests);
    const buckets = values.digests.differingBuckets(digests.sums);
    if (buckets === null) return void this.#discard();
    this.#buckets = new Set(buckets);
    // Purges are fetched after the digests, so they include the purges of every log entry that the exchange skips.
    if (this.comparison === null) this.#purgesAfter = '';
    if (this.comparison !== null || this.#options.isRemovalsOnly) return;
    // The same holds for outcomes, without which a holder in this region would evaluate a retry again.
    this.#outcomesToFetch = [...new Set(digests.global?.records.map(({ era }) => era))]
      .map((era) => ({ era, after: header.context.prefixEndOf(era) }))
      .filter(({ era, after }) => after < digests.context.lastOf(era));
  }

  #acceptPurges({ after, purges }: Extract<LinkMessage, { kind: 'purges' }>): boolean {
    const last = purges.at(-1)?.key ?? null;
    if (after !== this.#purgesAfter || (last !== null && compareText(last, after) <= 0)) return false;
    this.#purgesAfter = last;
    const missing = purges.filter((purge) => !this.#replica.state.values.history.purges.covers(purge));
    if (missing.length > 0)
      this.#queued.push({ bytes: commandBytes({ kind: 'adoptPurges', purges: missing }), values: null });
    return true;
  }

  #acceptOutcomes(page: OutcomesPage): boolean {
    const { era, after, outcomes, horizon } = page;
    const [wanted, ...others] = this.#outcomesToFetch;
    const next = outcomes.at(-1)?.dot.sequence ?? Number.POSITIVE_INFINITY;
    if (era !== wanted?.era || after !== wanted.after || next <= after || !this.#acceptPage(page)) return false;
    // The logs bring the commits that follow the digests.
    const isLast = next >= (this.#digests?.context.lastOf(era) ?? 0);
    this.#outcomesToFetch = isLast ? others : [{ era, after: next }, ...others];
    // The other region may have dropped outcomes since its digests, so the page's horizon counts.
    this.#queued.push({ bytes: commandBytes({ kind: 'adoptOutcomes', outcomes, horizon }), values: [] });
    return true;
  }

  /** Checks that the page continues the state that the digests describe, and discards the exchange otherwise. */
  #acceptPage({ positions, fields }: KeysPage | ValuesPage | OutcomesPage): boolean {
    const digests = this.#digests;
    // The other region was restored from a backup meanwhile, so its pages are older than its digests.
    if (digests === null || !covers(positionMap(positions), positionMap(digests.positions))) return this.#discard();
    // During an interruption, a restored region can also reach those positions again, with other writes. Only the leader
    // that sent the digests can rule that out.
    this.#isResumable = fields?.sentDigests === true;
    // Positions do not count the global commits that overtook a held-back entry, so another leader may lack those too.
    if (!this.#isResumable && (this.#isInterrupted || digests.global !== undefined)) return this.#discard();
    this.#isInterrupted = false;
    this.#untraced = fields?.untraced;
    // The other region may have evicted this one meanwhile, and collected tombstones that it had at the digests. The merge
    // removes a value that a page lacks only if `collected` covers it (I11).
    this.#digests = { ...digests, collected: stampMax(digests.collected, fields?.collected ?? stampZero) };
    return true;
  }

  #acceptKeys(page: KeysPage): boolean {
    const { after, next } = page;
    // Ignore a page that does not advance, because the exchange would never finish.
    if (after !== this.#after || (next !== null && compareText(next, after) <= 0)) return false;
    if (!this.#acceptPage(page)) return false;
    this.#keysPage = page;
    return true;
  }

  #compareKeys(page: KeysPage, buckets: ReadonlySet<number>): void {
    const { after, keys, next } = page;
    const own = ownKeys(this.#replica, { after, until: next, buckets });
    this.#keysPage = null;
    // If this region has far more keys in the page's range, the rest of the page is requested again.
    this.#after = own.until;
    this.#toFetch = keys
      .filter(({ key }) => compareText(key, own.until ?? key) <= 0)
      .filter(({ key, digest }) => this.#isExamined(key) && this.#differs(key, digest))
      .map(({ key }) => key);
    const theirs = new Set(keys.map(({ key }) => key));
    const lacking = own.keys.filter((key) => !theirs.has(key));
    this.#queueValues(
      lacking.filter((key) => this.#isExamined(key)).map((key) => ({ key, value: null })),
      page,
    );
  }

  #acceptValues(page: ValuesPage): boolean {
    const { values, fields } = page;
    const { header } = this.#replica.state;
    // The page may have attributes that this partition cannot store yet. It repeats the request, and has usually been finalized by
    // then.
    if ((fields?.release ?? 0) > header.clusterVersion.release) return false;
    if (values.length === 0 || values.some(({ key }, index) => key !== this.#toFetch[index])) return false;
    if (!this.#acceptPage(page)) return false;
    // The keys that do not fit into a response are requested again, so a request names few more than will fit.
    if (values.length < this.#nextKeys().length) this.#fetchCount = Math.ceil(1.25 * values.length);
    else this.#fetchCount = Math.max(this.#fetchCount, 2 * values.length);
    this.#toFetch = this.#toFetch.slice(values.length);
    this.mergedCount += values.filter(({ value }) => value !== null).length;
    // Use the page's positions and not those of the digests, because a tombstone among the values may come from a later
    // entry.
    this.#queueValues(
      values.filter((one) => this.#isWanted(one)),
      page,
    );
    return true;
  }

  #isWanted({ key, value }: PageValues[number]): boolean {
    if (value === null) return true;
    if (this.comparison !== null) return !this.#isRecentRegister(decodeAttributedValue(value).value);
    if (!this.#options.isRemovalsOnly) return true;
    // A much smaller value counts as a removal, such as a set that has lost most of its members.
    const isSmaller = 2 * value.length <= this.#replica.state.values.records.storedBytes(key);
    return isSmaller || isTombstone(decodeAttributedValue(value).value);
  }

  /** Splits the values into commands that are each quick to apply, and queues them. */
  #queueValues(given: PageValues, page: KeysPage | ValuesPage): void {
    this.#pagePositions = positionMap(page.positions);
    const positions = laterPositions(this.#pagePositions, page.fields?.ahead ?? new Map());
    const { records } = this.#replica.state.values;
    const bytesMax = Math.min(commandBytesMax, uncheckedBytesMax(this.#replica));
    let part: PageValues[number][] = [];
    let bytes = 0;
    for (const one of given) {
      const size =
        (one.value?.length ?? records.bytesToDecode(one.key) + lookupCostBytes) + this.#historyBytesOf(one.key);
      if (part.length > 0 && bytes + size > bytesMax) {
        this.#queueMerge(part, positions);
        [part, bytes] = [[], 0];
      }
      part.push(one);
      bytes += one.key.length + size;
    }
    if (part.length > 0) this.#queueMerge(part, positions);
  }

  /** A merge moves the value that it replaces into the history. That matters only on a disk that can fill up. */
  #historyBytesOf(key: string): number {
    const { state } = this.#replica;
    const matters = state.header.history.isEnabled && Number.isFinite(uncheckedBytesMax(this.#replica));
    return matters ? state.values.records.storedBytes(key) : 0;
  }

  #queueMerge(values: PageValues, positions: Positions): void {
    const { peer: region } = this;
    const merged = values.map(({ key, value }) => ({ key, isPresent: value !== null }));
    const { context, takenAway, collected } = assertPresent(this.#digests, 'the digests that precede a page');
    const historyBytes = values.reduce((sum, { key }) => sum + this.#historyBytesOf(key), 0);
    const added = this.#untraced && { added: { untraced: this.#untraced } };
    const page = { region, positions, context, takenAway, collected, values };
    const bytes = commandBytes({ kind: 'joinValues', ...page, ...added });
    this.#queued.push({ bytes, historyBytes, values: merged });
  }

  /** The last command follows the merges in the Raft log, so a replica that applies it has applied them too. */
  #complete({ positions: origins, context, takenAway, collected, global }: Digests): void {
    if (this.#options.isRemovalsOnly) return void (this.outcome = 'completed');
    const added = (global ?? this.#untraced) && { added: { global, untraced: this.#untraced } };
    const adopted = { origins, context, takenAway, collected, ...added };
    const bytes = commandBytes(
      this.comparison === null
        ? { kind: 'adopt', ...adopted, legacyFloor: stampZero, replaces: false, out: [] }
        : { kind: 'compared', region: this.peer, index: this.comparison.index },
    );
    if (this.#options.propose({ bytes, values: null })) this.outcome = 'completed';
  }

  #discard(): false {
    this.outcome = 'discarded';
    return false;
  }

  /** A comparison examines only the keys whose value here may have lost to a collected tombstone elsewhere. */
  #isExamined(key: string): boolean {
    if (this.#options.isRemovalsOnly) return this.#replica.state.values.records.storedBytes(key) > 0;
    if (this.comparison === null) return true;
    const own = this.#replica.state.read(key)?.value;
    return own !== undefined && !isTombstone(own) && !this.#isRecentRegister(own);
  }

  /**
   * True for a register that is newer than every collected tombstone. It wins or loses alike in all regions, and
   * merging an earlier state of it would record a conflict that never happened.
   */
  #isRecentRegister(value: Value): boolean {
    const collected = stampMax(this.#replica.state.header.collected, this.#digests?.collected ?? stampZero);
    return value.parts.every(({ type }) => type === 'register') && compareStamps(valueStamp(value), collected) > 0;
  }

  #differs(key: string, digest: Digest): boolean {
    const own = this.#replica.state.read(key);
    if (own === null) return true;
    const { high, low } = listedDigest(key, own.value);
    return high !== digest.high || low !== digest.low;
  }
}

function positionMap(positions: readonly OriginPosition[]): Positions {
  return new Map(positions.map(({ origin, applied }) => [origin, applied] as const));
}
