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
import { isSwitchDue } from './merge-rule.ts';
import { goesByNames } from '../state/features.ts';
import { covers, type Positions } from '../state/regions/region-record.ts';
import { decodeExchanged } from '../state/values/attributes.ts';
import { laterPositions } from '../state/values/tombstones.ts';
import type { LogReceiver } from './log-receiver.ts';

/** Values in one command, which may all have to be decoded: some ten milliseconds of work. */
const commandBytesMax = 128 * 1_024;
/** To look at a key that the other side lacks is as much work as so many of those bytes. */
const lookBytes = 64;
/** Own keys that are looked through for one page. */
const scanCountMax = 20_000;
/** An exchange that does not come along is given up; the reason for it will show again. */
const giveUpMs = 20_000;

type Digests = Extract<LinkMessage, { kind: 'digests' }>;
type Given = Extract<LinkMessage, { kind: 'values' }>['values'];

/** See `Comparisons`. */
export interface Comparison {
  /** The Raft index of the request. */
  readonly index: number;
  /** The other region must have reached these. */
  readonly positions: Positions;
}

interface Running {
  /** Names the questions, so that late answers to earlier ones are known for what they are. */
  number: number;
  readonly with: RegionId;
  /** False: the values are merged, as each side has applied every delete that the other one has forgotten. */
  readonly isJoin: boolean;
  /** null: the exchange is to replace log entries, or to repair a mismatch of digests. */
  readonly comparison: Comparison | null;
  /** A comparison merges a page only after this region has applied the logs this far. */
  pagePositions: Positions;
  digests: Digests | null;
  /** Those that differ; null: not compared yet. */
  buckets: readonly number[] | null;
  /** The other region's purges were taken up to this key; null: all of them, or none are needed. */
  purgesAfter: string | null;
  /** Keys were compared up to here. */
  after: string;
  /** null: this was the last page. */
  next: string | null;
  /** Keys of the page whose values are wanted. */
  wanted: string[];
  /** Commands that the leader's queue did not take. */
  queued: Uint8Array[];
  askedMs: number;
  /** So long an answer may take before it is asked for again: on a slow line each would come twice. */
  patienceMs: number;
  progressMs: number;
  readonly sinceMs: number;
  merged: number;
}

interface ExchangeParts {
  readonly send: (to: RegionId, message: LinkMessage) => void;
  readonly logReceiver: LogReceiver;
  readonly onAdopted: () => void;
}

/**
 * Anti-entropy (docs/internals/replication.md): the leader compares digests with another region's, then keys of the buckets that
 * differ, and merges the values of the keys that differ. At the end everything that the other region had applied when it
 * began is here, so its positions and context are adopted. Pulls only: the other region does the same the other way.
 * Tombstones come from all buckets: they count as nothing in the sums, and the entries that made them are skipped.
 *
 * A join also looks at the keys that the other side lacks, and holds back the entries that it has applied: r2's x might come after its page,
 * on which r1 has deleted and forgotten it.
 *
 * A comparison is a join that only looks for values which the other region has discarded. The logs keep flowing, each page waits for
 * the entries that it reflects, and nothing is adopted. It therefore reveals no write early, and no part of a transaction.
 */
export class Exchange {
  readonly #partition: PartitionCore;
  readonly #send: (to: RegionId, message: LinkMessage) => void;
  readonly #onAdopted: () => void;
  readonly #logReceiver: LogReceiver;
  #running: Running | null = null;
  #count = 0;
  #finishedMs = Number.NEGATIVE_INFINITY;

  constructor(partition: PartitionCore, { send, logReceiver, onAdopted }: ExchangeParts) {
    this.#logReceiver = logReceiver;
    this.#partition = partition;
    this.#send = send;
    this.#onAdopted = onAdopted;
  }

  get isRunning(): boolean {
    return this.#running !== null;
  }

  /** Nothing happens if one is under way, or what the last one merged may not have been applied yet. */
  begin(region: RegionId): void {
    const { turn } = this.#partition;
    const { monoMs } = turn.now;
    const { linkRetryMs } = turn.options.timing;
    // A comparison may be waiting for the entries that this exchange replaces.
    const before = this.#running?.comparison === null ? this.#running : null;
    // Who has not answered may not be able to.
    const givesWay = before?.digests === null && region !== before.with && monoMs - before.sinceMs > 5 * linkRetryMs;
    if (before !== null ? !givesWay : monoMs - this.#finishedMs < linkRetryMs) return;
    this.#start(region, null);
  }

  /** Returns false if the comparison cannot begin now. */
  compare(region: RegionId, comparison: Comparison): boolean {
    if (this.#running !== null || !goesByNames(this.#partition.state.header)) return false;
    this.#start(region, comparison);
    return true;
  }

  #start(region: RegionId, comparison: Comparison | null): void {
    const { turn, state } = this.#partition;
    const { monoMs } = turn.now;
    const { linkRetryMs } = turn.options.timing;
    this.#running = {
      number: this.#nextNumber(),
      with: region,
      isJoin: goesByNames(state.header),
      comparison,
      pagePositions: new Map(),
      digests: null,
      buckets: null,
      purgesAfter: null,
      after: '',
      next: '',
      wanted: [],
      queued: [],
      askedMs: monoMs,
      patienceMs: linkRetryMs,
      progressMs: monoMs,
      sinceMs: monoMs,
      merged: 0,
    };
    this.#ask();
  }

  clear(): void {
    this.#running = null;
    this.#logReceiver.holdBack(null);
  }

  regionGone(region: RegionId): void {
    if (this.#running?.with === region) this.clear();
  }

  receive(from: RegionId, message: Extract<LinkMessage, { kind: 'digests' | 'purges' | 'keys' | 'values' }>): void {
    const running = this.#running;
    if (running === null || running.with !== from || running.number !== message.exchange) return;
    if (message.kind === 'purges') return this.#onPurges(running, message);
    if (running.digests !== null && !isAtLeast(message.positions, running.digests.positions)) {
      // That state was put back meanwhile: what it was known to hold is not in what it tells now.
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
    // From then on nothing waits for that region, or for this one: what it told may be forgotten before it is merged.
    if (regions.isOut(running.with) || running.isJoin !== goesByNames(header)) return this.clear();
    if (running.queued.length > 0) return this.#drain(running);
    if (now.monoMs - running.progressMs > giveUpMs) this.clear();
    else if (running.digests !== null && running.buckets === null) this.#compare(running, running.digests);
    else if (now.monoMs - running.askedMs > running.patienceMs) {
      running.patienceMs *= 2;
      this.#ask();
    }
  }

  #ask(): void {
    const running = this.#running;
    if (running === null) return;
    running.askedMs = this.#partition.turn.now.monoMs;
    const { number: exchange } = running;
    if (running.digests === null) this.#send(running.with, { kind: 'digestsAsk', exchange });
    else if (running.purgesAfter !== null)
      this.#send(running.with, { kind: 'purgesAsk', exchange, after: running.purgesAfter });
    else if (running.wanted.length > 0) this.#send(running.with, { kind: 'valuesAsk', exchange, keys: running.wanted });
    else this.#send(running.with, { kind: 'keysAsk', exchange, after: running.after, buckets: running.buckets ?? [] });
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

  #onDigests(running: Running, message: Digests): void {
    if (running.digests !== null) return;
    // The sums are a view of a frame.
    running.digests = { ...message, sums: message.sums.slice() };
    const { comparison } = running;
    const positions = positionMap(message.positions);
    if (comparison === null) {
      if (running.isJoin) this.#logReceiver.holdBack(positions);
    } else if (!covers(positions, comparison.positions)) return this.clear();
    this.#moved(running);
    this.#compare(running, running.digests);
  }

  #compare(running: Running, digests: Digests): void {
    const { sums, collected } = digests;
    const { state, currentTerm } = this.#partition;
    // Regions that have never collected a tombstone have discarded the same writes.
    if (running.comparison !== null && compareStamps(stampMax(collected, state.header.collected), stampZero) === 0)
      return this.#finish(running, digests);
    if (running.isJoin && (!this.#logReceiver.isAtRest || state.header.term !== currentTerm)) return;
    running.buckets = state.values.digests.differing(sums);
    if (running.buckets === null) return this.clear();
    // The purges come after the digests, so they include those of every log entry that the exchange skips.
    if (running.comparison === null) running.purgesAfter = '';
    this.#goOn(running);
  }

  #onPurges(running: Running, { after, purges }: Extract<LinkMessage, { kind: 'purges' }>): void {
    const last = purges.at(-1)?.key ?? null;
    if (after !== running.purgesAfter || (last !== null && compareText(last, after) <= 0)) return;
    running.purgesAfter = last;
    const missing = purges.filter((purge) => !this.#partition.state.values.history.purges.covers(purge));
    if (missing.length > 0) running.queued.push(commandBytes({ kind: 'adoptPurges', purges: missing }));
    this.#moved(running);
    this.#drain(running);
  }

  #onKeys(running: Running, page: Extract<LinkMessage, { kind: 'keys' }>): void {
    const { after, keys, next } = page;
    const { buckets } = running;
    if (buckets === null || running.wanted.length > 0 || running.queued.length > 0 || after !== running.after) return;
    // A page that ends before it begins would never end.
    if (next !== null && compareText(next, after) <= 0) return;
    running.next = next;
    running.wanted = keys
      .filter(({ key, digest }) => this.#isExamined(running, key) && this.#differs(key, digest))
      .map(({ key }) => key);
    if (running.isJoin) {
      const theirs = new Set(keys.map(({ key }) => key));
      const own = ownKeys(this.#partition, { after, until: next, buckets: new Set(buckets) });
      const lacking = own.keys.filter((key) => !theirs.has(key));
      if (own.until !== next) {
        // This side has far more keys there: the rest of the page is asked for again.
        running.next = own.until;
        running.wanted = running.wanted.filter((key) => compareText(key, own.until ?? key) <= 0);
      }
      this.#queue(
        running,
        lacking.filter((key) => this.#isExamined(running, key)).map((key) => ({ key, value: null })),
        page,
      );
    }
    this.#moved(running);
    this.#drain(running);
  }

  #onValues(running: Running, page: Extract<LinkMessage, { kind: 'values' }>): void {
    const { values, positions, fields } = page;
    // This partition could not store their attributes. It asks again, and has usually been finalized by then.
    if ((fields?.release ?? 0) > this.#partition.state.header.clusterVersion.release) return;
    if (values.length === 0 || values.some(({ key }, index) => key !== running.wanted[index])) return;
    // Read before what that region has reported since: what was deleted may be forgotten here on its word. It is asked again.
    if (!running.isJoin && !this.#partition.state.regions.isCovered(running.with, takenPositions(positions))) return;
    // The legacy merge could bring back a key whose tombstone was collected. A join follows the switch.
    if (!running.isJoin && isSwitchDue(this.#partition)) return this.clear();
    running.wanted = running.wanted.slice(values.length);
    running.merged += values.filter(({ value }) => value !== null).length;
    // Not those of the digests: a tombstone among the values may be of an entry that comes after them.
    const isWanted = ({ value }: Given[number]): boolean =>
      running.comparison === null || value === null || !this.#isRecentRegister(running, decodeExchanged(value).value);
    this.#queue(running, values.filter(isWanted), page);
    this.#moved(running);
    this.#drain(running);
  }

  /** Makes commands of the values, each of which takes little time. */
  #queue(
    running: Running,
    given: Given,
    page: Pick<Extract<LinkMessage, { kind: 'keys' }>, 'positions' | 'fields'>,
  ): void {
    running.pagePositions = positionMap(page.positions);
    const positions = laterPositions(running.pagePositions, page.fields?.ahead ?? new Map());
    const { records } = this.#partition.state.values;
    let part: Given[number][] = [];
    let bytes = 0;
    for (const one of given) {
      if (one.value === null && !running.isJoin) continue;
      const size = one.value?.length ?? records.bytesToDecode(one.key) + lookBytes;
      if (part.length > 0 && bytes + size > commandBytesMax) {
        running.queued.push(commandOf(running, part, positions));
        [part, bytes] = [[], 0];
      }
      part.push(one);
      bytes += one.key.length + size;
    }
    if (part.length > 0) running.queued.push(commandOf(running, part, positions));
  }

  #drain(running: Running): void {
    const { state, turn } = this.#partition;
    if (
      running.comparison !== null &&
      running.queued.length > 0 &&
      !covers(state.regions.positions(), running.pagePositions)
    )
      return turn.now.monoMs - running.progressMs > giveUpMs ? this.clear() : undefined;
    while (running.queued.length > 0) {
      const command = running.queued[0] as Uint8Array;
      if (!this.#partition.proposals.add(command, null, { decodes: command.length })) return;
      running.queued.shift();
    }
    running.progressMs = this.#partition.turn.now.monoMs;
    this.#goOn(running);
  }

  #goOn(running: Running): void {
    if (running.purgesAfter !== null || running.wanted.length > 0) return this.#ask();
    if (running.next !== null) {
      running.after = running.next;
      return this.#ask();
    }
    if (running.digests !== null) this.#finish(running, running.digests);
  }

  #finish(running: Running, digests: Digests): void {
    if (running.comparison === null) return this.#adopt(running, digests);
    this.clear();
    this.#partition.proposals.proposeOwn({ kind: 'compared', region: running.with, index: running.comparison.index });
  }

  #adopt(running: Running, digests: Digests): void {
    this.clear();
    // Behind the merges in the same log: whoever applies this has applied them.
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
    this.#partition.linkCounters.exchangedValues += running.merged;
    this.#onAdopted();
  }

  #moved(running: Running): void {
    const { now, options } = this.#partition.turn;
    running.progressMs = now.monoMs;
    running.patienceMs = Math.max(options.timing.linkRetryMs, 4 * (now.monoMs - running.askedMs));
  }

  /** A comparison examines only the keys whose value here may have lost to a collected tombstone elsewhere. */
  #isExamined(running: Running, key: string): boolean {
    if (running.comparison === null) return true;
    const own = this.#partition.state.read(key)?.value;
    return own !== undefined && !isTombstone(own) && !this.#isRecentRegister(running, own);
  }

  /** Such a register wins or loses alike in all regions. Merging an earlier state of it would record a conflict that never happened. */
  #isRecentRegister({ digests }: Running, value: Value): boolean {
    const collected = stampMax(this.#partition.state.header.collected, digests?.collected ?? stampZero);
    return value.parts.every(({ type }) => type === 'register') && compareStamps(valueStamp(value), collected) > 0;
  }

  #differs(key: string, digest: Digest): boolean {
    // A tombstone: the value that it deleted may still be on its way here, and be newer than the local one.
    if (digest.high === 0 && digest.low === 0) return true;
    const own = this.#partition.state.read(key);
    if (own === null) return true;
    const { high, low } = valueDigest(key, own.value);
    return high !== digest.high || low !== digest.low;
  }
}

function commandOf({ with: region, isJoin, digests }: Running, values: Given, positions: Positions): Uint8Array {
  if (isJoin && digests !== null) {
    const { context, takenAway, collected } = digests;
    return commandBytes({ kind: 'joinValues', region, positions, context, takenAway, collected, values });
  }
  const there = values.flatMap(({ key, value }) => (value === null ? [] : [{ key, value }]));
  return commandBytes({ kind: 'mergeValues', region, positions, values: there });
}

function isAtLeast(positions: readonly OriginPosition[], others: readonly OriginPosition[]): boolean {
  return covers(positionMap(positions), positionMap(others));
}

function positionMap(positions: readonly OriginPosition[]): Map<ReplicaId, number> {
  return new Map(positions.map(({ origin, applied }) => [origin, applied] as const));
}

/** Keys of these buckets above `after`, up to `until` (null: to the end), or as far as the answer says. */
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
