import { compareText, type RegionId, type ReplicaId } from '@skerry/base';
import {
  compareStamps,
  isTombstone,
  stampMax,
  stampZero,
  valueDigest,
  valueStamp,
  type Digest,
  type Value,
} from '@skerry/crdt';
import type { PartitionCore } from '../group/core.ts';
import { bucketOf } from '../state/values/digests.ts';
import { commandBytes } from '../state/command.ts';
import { takenPositions, type OriginPosition } from '../state/regions/region-log.ts';
import type { LinkMessage } from './link-message.ts';
import { needsCausalMergeSwitch } from './merge-rule.ts';
import { usesCausalMerge } from '../state/features.ts';
import { covers, type Positions } from '../state/regions/region-record.ts';
import { decodeAttributedValue } from '../state/values/attributes.ts';
import { laterPositions } from '../state/values/tombstones.ts';
import type { LogReceiver } from './log-receiver.ts';

/** The size of the values in one command. Decoding all of them takes about ten milliseconds. */
const commandBytesMax = 128 * 1_024;
/** Checking a key that the other region lacks counts as this many bytes of a command. */
const lookupCostBytes = 64;
/** The number of local keys that are scanned for one page. */
const scanCountMax = 20_000;
/** An exchange that makes no progress for this long is abandoned. The condition that started it will start another. */
const giveUpMs = 20_000;

type Digests = Extract<LinkMessage, { kind: 'digests' }>;
type PageValues = Extract<LinkMessage, { kind: 'values' }>['values'];

/** A planned comparison (see {@link AntiEntropy}). `Comparisons` schedules them. */
export interface Comparison {
  /** The Raft index of the request. */
  readonly index: number;
  /** The other region must have reached these. */
  readonly positions: Positions;
}

/** The progress of one exchange (one run of anti-entropy) with another region. */
interface ExchangeProgress {
  /** Identifies the exchange in its requests, so that late responses to an earlier exchange are ignored. */
  number: number;
  readonly peer: RegionId;
  /**
   * True for a join, which uses causal-context merge. The legacy merge instead assumes that each region has applied
   * every delete whose tombstone the other has collected.
   */
  readonly isJoin: boolean;
  /** Null if the exchange replaces missing log entries or repairs a digest mismatch. */
  readonly comparison: Comparison | null;
  /** A comparison merges a page only after this region has applied the logs this far. */
  pagePositions: Positions;
  digests: Digests | null;
  /** The buckets whose digests differ, or null before the digests are compared. */
  buckets: readonly number[] | null;
  /** The other region's purges were fetched up to this key. Null if all were fetched, or none are needed. */
  purgesAfter: string | null;
  /** Keys were compared up to this key. */
  after: string;
  /** The key after which the next page starts, or null on the last page. */
  next: string | null;
  /** The keys of the current page whose values must still be fetched. */
  toFetch: string[];
  /** Commands that the leader's proposal queue has not accepted yet. */
  queued: Uint8Array[];
  askedMs: number;
  /**
   * The time until a request is repeated. It adapts to the link, because a slow link would otherwise carry each
   * response twice.
   */
  retryAfterMs: number;
  progressMs: number;
  readonly startedMs: number;
  mergedCount: number;
}

interface AntiEntropyParts {
  readonly send: (to: RegionId, message: LinkMessage) => void;
  readonly logReceiver: LogReceiver;
  readonly onAdopted: () => void;
}

/**
 * The requesting side of anti-entropy (docs/internals/replication.md). In one run, an *exchange*, the leader compares
 * digests with another region, then the keys of the differing buckets, and merges the values of the differing keys. At
 * the end this region has everything that the other had applied at the start, so it adopts that region's positions and
 * causal context. An exchange only pulls, and the other region runs its own. Tombstones are fetched from all buckets,
 * because digests do not cover them and the log entries that created them are skipped.
 *
 * A *join* is an exchange with causal-context merge. It also examines the keys that the other region lacks, and holds
 * back the log entries that the other region has applied. Otherwise r2's write of x could arrive after the page for x,
 * although r1 has deleted x and collected the tombstone.
 *
 * A *comparison* is a join that only looks for values which the other region has discarded. The logs keep flowing, each
 * page waits for the entries that it reflects, and nothing is adopted. It therefore reveals no write early, and no part
 * of a transaction.
 */
export class AntiEntropy {
  readonly #partition: PartitionCore;
  readonly #send: (to: RegionId, message: LinkMessage) => void;
  readonly #onAdopted: () => void;
  readonly #logReceiver: LogReceiver;
  #running: ExchangeProgress | null = null;
  #count = 0;
  #finishedMs = Number.NEGATIVE_INFINITY;

  constructor(partition: PartitionCore, { send, logReceiver, onAdopted }: AntiEntropyParts) {
    this.#logReceiver = logReceiver;
    this.#partition = partition;
    this.#send = send;
    this.#onAdopted = onAdopted;
  }

  get isRunning(): boolean {
    return this.#running !== null;
  }

  /** Starts an exchange, unless another is running or the merges of the last one may not have been applied yet. */
  begin(region: RegionId): void {
    const { turn } = this.#partition;
    const { monoMs } = turn.now;
    const { linkRetryMs } = turn.options.timing;
    // A comparison is interrupted, because it may be waiting for the entries that this exchange replaces.
    const current = this.#running?.comparison === null ? this.#running : null;
    // A region that has not sent its digests may be unable to, so another region can take over.
    const isStalled =
      current?.digests === null && region !== current.peer && monoMs - current.startedMs > 5 * linkRetryMs;
    if (current !== null ? !isStalled : monoMs - this.#finishedMs < linkRetryMs) return;
    this.#start(region, null);
  }

  /** Starts a comparison. Returns false if it cannot start yet. */
  beginComparison(region: RegionId, comparison: Comparison): boolean {
    if (this.#running !== null || !usesCausalMerge(this.#partition.state.header)) return false;
    this.#start(region, comparison);
    return true;
  }

  #start(region: RegionId, comparison: Comparison | null): void {
    const { turn, state } = this.#partition;
    const { monoMs } = turn.now;
    const { linkRetryMs } = turn.options.timing;
    this.#running = {
      number: this.#nextNumber(),
      peer: region,
      isJoin: usesCausalMerge(state.header),
      comparison,
      pagePositions: new Map(),
      digests: null,
      buckets: null,
      purgesAfter: null,
      after: '',
      next: '',
      toFetch: [],
      queued: [],
      askedMs: monoMs,
      retryAfterMs: linkRetryMs,
      progressMs: monoMs,
      startedMs: monoMs,
      mergedCount: 0,
    };
    this.#sendRequest();
  }

  clear(): void {
    this.#running = null;
    this.#logReceiver.holdBack(null);
  }

  regionGone(region: RegionId): void {
    if (this.#running?.peer === region) this.clear();
  }

  receive(from: RegionId, message: Extract<LinkMessage, { kind: 'digests' | 'purges' | 'keys' | 'values' }>): void {
    const running = this.#running;
    if (running === null || running.peer !== from || running.number !== message.exchange) return;
    if (message.kind === 'purges') return this.#onPurges(running, message);
    if (running.digests !== null && !isAtLeast(message.positions, running.digests.positions)) {
      // The other region was restored from a backup meanwhile, so its pages are older than its digests.
      return this.clear();
    }
    switch (message.kind) {
      case 'digests':
        return this.#onDigests(running, message);
      case 'keys':
        return this.#onKeys(running, message);
      case 'values':
        return this.#onValues(running, message);
    }
  }

  tick(): void {
    const running = this.#running;
    if (running === null) return;
    const { now } = this.#partition.turn;
    const { regions, header } = this.#partition.state;
    // Stop if the merge rule has changed, or if the other region was evicted: tombstone collection no longer waits for
    // it, and could overtake the merge of its pages.
    if (regions.isEvicted(running.peer) || running.isJoin !== usesCausalMerge(header)) return this.clear();
    if (running.queued.length > 0) return this.#proposeQueued(running);
    if (now.monoMs - running.progressMs > giveUpMs) this.clear();
    else if (running.digests !== null && running.buckets === null) this.#compareDigests(running, running.digests);
    else if (now.monoMs - running.askedMs > running.retryAfterMs) {
      running.retryAfterMs *= 2;
      this.#sendRequest();
    }
  }

  #sendRequest(): void {
    const running = this.#running;
    if (running === null) return;
    running.askedMs = this.#partition.turn.now.monoMs;
    const { number: exchange } = running;
    if (running.digests === null) this.#send(running.peer, { kind: 'digestsAsk', exchange });
    else if (running.purgesAfter !== null)
      this.#send(running.peer, { kind: 'purgesAsk', exchange, after: running.purgesAfter });
    else if (running.toFetch.length > 0)
      this.#send(running.peer, { kind: 'valuesAsk', exchange, keys: running.toFetch });
    else this.#send(running.peer, { kind: 'keysAsk', exchange, after: running.after, buckets: running.buckets ?? [] });
  }

  /**
   * A late response to an earlier exchange must not match this one. Terms separate the leaders of one log, but they repeat after a region
   * is rebuilt (which changes its log) or restored (which happens at another time).
   */
  #nextNumber(): number {
    const { state, currentTerm, turn } = this.#partition;
    const offset = state.header.origin + Math.max(0, Math.floor(turn.clocks.wallMs()));
    return offset + currentTerm * 1_000_000 + (++this.#count % 1_000_000);
  }

  #onDigests(running: ExchangeProgress, message: Digests): void {
    if (running.digests !== null) return;
    // Copy the digests, because they are a view into the received frame.
    running.digests = { ...message, sums: message.sums.slice() };
    const { comparison } = running;
    const positions = positionMap(message.positions);
    if (comparison === null) {
      if (running.isJoin) this.#logReceiver.holdBack(positions);
    } else if (!covers(positions, comparison.positions)) return this.clear();
    this.#recordProgress(running);
    this.#compareDigests(running, running.digests);
  }

  #compareDigests(running: ExchangeProgress, digests: Digests): void {
    const { sums, collected } = digests;
    const { state, currentTerm } = this.#partition;
    // Regions that have never collected a tombstone have discarded the same writes.
    if (running.comparison !== null && compareStamps(stampMax(collected, state.header.collected), stampZero) === 0)
      return this.#finish(running, digests);
    if (running.isJoin && (!this.#logReceiver.isHoldBackComplete || state.header.term !== currentTerm)) return;
    running.buckets = state.values.digests.differingBuckets(sums);
    if (running.buckets === null) return this.clear();
    // Purges are fetched after the digests, so they include the purges of every log entry that the exchange skips.
    if (running.comparison === null) running.purgesAfter = '';
    this.#advance(running);
  }

  #onPurges(running: ExchangeProgress, { after, purges }: Extract<LinkMessage, { kind: 'purges' }>): void {
    const last = purges.at(-1)?.key ?? null;
    if (after !== running.purgesAfter || (last !== null && compareText(last, after) <= 0)) return;
    running.purgesAfter = last;
    const missing = purges.filter((purge) => !this.#partition.state.values.history.purges.covers(purge));
    if (missing.length > 0) running.queued.push(commandBytes({ kind: 'adoptPurges', purges: missing }));
    this.#recordProgress(running);
    this.#proposeQueued(running);
  }

  #onKeys(running: ExchangeProgress, page: Extract<LinkMessage, { kind: 'keys' }>): void {
    const { after, keys, next } = page;
    const { buckets } = running;
    if (buckets === null || running.toFetch.length > 0 || running.queued.length > 0 || after !== running.after) return;
    // Ignore a page that does not advance, because the exchange would never finish.
    if (next !== null && compareText(next, after) <= 0) return;
    running.next = next;
    running.toFetch = keys
      .filter(({ key, digest }) => this.#isExamined(running, key) && this.#differs(key, digest))
      .map(({ key }) => key);
    if (running.isJoin) {
      const theirs = new Set(keys.map(({ key }) => key));
      const own = ownKeys(this.#partition, { after, until: next, buckets: new Set(buckets) });
      const lacking = own.keys.filter((key) => !theirs.has(key));
      if (own.until !== next) {
        // This region has far more keys in the page's range, so the rest of the page is requested again.
        running.next = own.until;
        running.toFetch = running.toFetch.filter((key) => compareText(key, own.until ?? key) <= 0);
      }
      this.#queueValues(
        running,
        lacking.filter((key) => this.#isExamined(running, key)).map((key) => ({ key, value: null })),
        page,
      );
    }
    this.#recordProgress(running);
    this.#proposeQueued(running);
  }

  #onValues(running: ExchangeProgress, page: Extract<LinkMessage, { kind: 'values' }>): void {
    const { values, positions, fields } = page;
    // The page may have attributes that this partition cannot store yet. It repeats the request, and has usually been finalized by
    // then.
    if ((fields?.release ?? 0) > this.#partition.state.header.clusterVersion.release) return;
    if (values.length === 0 || values.some(({ key }, index) => key !== running.toFetch[index])) return;
    // The page predates that region's latest report, on which this region may have collected tombstones. The request is
    // repeated.
    if (!running.isJoin && !this.#partition.state.regions.coversReportOf(running.peer, takenPositions(positions)))
      return;
    // The legacy merge could bring back a key whose tombstone was collected. A join follows the switch.
    if (!running.isJoin && needsCausalMergeSwitch(this.#partition)) return this.clear();
    running.toFetch = running.toFetch.slice(values.length);
    running.mergedCount += values.filter(({ value }) => value !== null).length;
    const isWanted = ({ value }: PageValues[number]): boolean =>
      running.comparison === null ||
      value === null ||
      !this.#isRecentRegister(running, decodeAttributedValue(value).value);
    // Use the page's positions and not those of the digests, because a tombstone among the values may come from a later
    // entry.
    this.#queueValues(running, values.filter(isWanted), page);
    this.#recordProgress(running);
    this.#proposeQueued(running);
  }

  /** Splits the values into commands that are each quick to apply, and queues them. */
  #queueValues(
    running: ExchangeProgress,
    given: PageValues,
    page: Pick<Extract<LinkMessage, { kind: 'keys' }>, 'positions' | 'fields'>,
  ): void {
    running.pagePositions = positionMap(page.positions);
    const positions = laterPositions(running.pagePositions, page.fields?.ahead ?? new Map());
    const { records } = this.#partition.state.values;
    let part: PageValues[number][] = [];
    let bytes = 0;
    for (const one of given) {
      if (one.value === null && !running.isJoin) continue;
      const size = one.value?.length ?? records.bytesToDecode(one.key) + lookupCostBytes;
      if (part.length > 0 && bytes + size > commandBytesMax) {
        running.queued.push(commandOf(running, part, positions));
        [part, bytes] = [[], 0];
      }
      part.push(one);
      bytes += one.key.length + size;
    }
    if (part.length > 0) running.queued.push(commandOf(running, part, positions));
  }

  #proposeQueued(running: ExchangeProgress): void {
    const { state, turn } = this.#partition;
    if (
      running.comparison !== null &&
      running.queued.length > 0 &&
      !covers(state.regions.positions(), running.pagePositions)
    )
      return turn.now.monoMs - running.progressMs > giveUpMs ? this.clear() : undefined;
    while (running.queued.length > 0) {
      const command = running.queued[0] as Uint8Array;
      if (!this.#partition.proposals.add(command, null, { decodeBytes: command.length })) return;
      running.queued.shift();
    }
    running.progressMs = this.#partition.turn.now.monoMs;
    this.#advance(running);
  }

  #advance(running: ExchangeProgress): void {
    if (running.purgesAfter !== null || running.toFetch.length > 0) return this.#sendRequest();
    if (running.next !== null) {
      running.after = running.next;
      return this.#sendRequest();
    }
    if (running.digests !== null) this.#finish(running, running.digests);
  }

  #finish(running: ExchangeProgress, digests: Digests): void {
    if (running.comparison === null) return this.#adopt(running, digests);
    this.clear();
    this.#partition.proposals.proposeOwn({ kind: 'compared', region: running.peer, index: running.comparison.index });
  }

  #adopt(running: ExchangeProgress, digests: Digests): void {
    this.clear();
    // This command follows the merges in the Raft log, so a replica that applies it has applied them too.
    const adopt = commandBytes({
      kind: 'adopt',
      origins: digests.positions,
      context: digests.context,
      takenAway: digests.takenAway,
      collected: digests.collected,
      legacyFloor: stampZero,
      replaces: false,
      out: [],
    });
    if (!this.#partition.proposals.add(adopt, null)) return;
    this.#partition.linkCounters.exchanges++;
    this.#finishedMs = this.#partition.turn.now.monoMs;
    this.#partition.linkCounters.exchangedValues += running.mergedCount;
    this.#onAdopted();
  }

  /** Records progress, and adapts the retry timeout to the last round trip. */
  #recordProgress(running: ExchangeProgress): void {
    const { now, options } = this.#partition.turn;
    running.progressMs = now.monoMs;
    running.retryAfterMs = Math.max(options.timing.linkRetryMs, 4 * (now.monoMs - running.askedMs));
  }

  /** A comparison examines only the keys whose value here may have lost to a collected tombstone elsewhere. */
  #isExamined(running: ExchangeProgress, key: string): boolean {
    if (running.comparison === null) return true;
    const own = this.#partition.state.read(key)?.value;
    return own !== undefined && !isTombstone(own) && !this.#isRecentRegister(running, own);
  }

  /**
   * True for a register that is newer than every collected tombstone. It wins or loses alike in all regions, and
   * merging an earlier state of it would record a conflict that never happened.
   */
  #isRecentRegister({ digests }: ExchangeProgress, value: Value): boolean {
    const collected = stampMax(this.#partition.state.header.collected, digests?.collected ?? stampZero);
    return value.parts.every(({ type }) => type === 'register') && compareStamps(valueStamp(value), collected) > 0;
  }

  #differs(key: string, digest: Digest): boolean {
    // A zero digest is a tombstone. The value that it deleted may still be in flight to this region, and be newer than
    // the local value.
    if (digest.high === 0 && digest.low === 0) return true;
    const own = this.#partition.state.read(key);
    if (own === null) return true;
    const { high, low } = valueDigest(key, own.value);
    return high !== digest.high || low !== digest.low;
  }
}

function commandOf(
  { peer: region, isJoin, digests }: ExchangeProgress,
  values: PageValues,
  positions: Positions,
): Uint8Array {
  if (isJoin && digests !== null) {
    const { context, takenAway, collected } = digests;
    return commandBytes({ kind: 'joinValues', region, positions, context, takenAway, collected, values });
  }
  const present = values.flatMap(({ key, value }) => (value === null ? [] : [{ key, value }]));
  return commandBytes({ kind: 'mergeValues', region, positions, values: present });
}

function isAtLeast(positions: readonly OriginPosition[], others: readonly OriginPosition[]): boolean {
  return covers(positionMap(positions), positionMap(others));
}

function positionMap(positions: readonly OriginPosition[]): Map<ReplicaId, number> {
  return new Map(positions.map(({ origin, applied }) => [origin, applied] as const));
}

/**
 * The local keys in these buckets after `after`, up to `until` (null for no limit). At the scan limit, the returned
 * `until` is the last key scanned.
 */
function ownKeys(
  { state }: PartitionCore,
  { after, until, buckets }: { after: string; until: string | null; buckets: ReadonlySet<number> },
): { readonly keys: readonly string[]; readonly until: string | null } {
  const names = state.keys;
  const from = after === '' ? names.userFrom : `${names.user(after)}\0`;
  const to = until === null ? names.userTo : `${names.user(until)}\0`;
  const keys: string[] = [];
  let scanned = 0;
  for (const { key: name } of state.keyRecords({ from, to })) {
    const key = name.slice(names.userFrom.length);
    if (buckets.has(bucketOf(key))) keys.push(key);
    if (++scanned === scanCountMax) return { keys, until: key };
  }
  return { keys, until };
}
