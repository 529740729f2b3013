import { waitOf } from '../../store.ts';
import { compareText, interruptible } from '@skerry/base';
import { SkerryError } from '@skerry/client';
import { hasTrouble, timeOfVersion, type InstanceFailure, type Trouble } from '@skerry/delivery-records';
import type { LastApply } from '../../record.ts';
import type { Backlog } from '../decisions/backlog.ts';
import { headcountFrom } from '../decisions/headcount.ts';
import { readLatestChange, type LatestChange } from './latest-change.ts';
import { lastRolloutIn, readLastRollout, type LastRollout, type OpenState } from './overview-rollout.ts';
import {
  AppliedState,
  isUnhealthy,
  Mirror,
  Reports,
  scanKeys,
  type InstanceCounts,
  type ScanPage,
  type Source,
  type UnhealthyInstance,
} from './overview-sources.ts';
import { sleep, type RolloutCallOptions, type RolloutClient } from '../records/store.ts';

/*
 * The state of all prefixes, at a cost that suits a page which stays open all day.
 *
 * Two watches deliver the apply records and the reports. The records of rollouts cannot be watched, because they contain candidates and
 * earlier values. A periodic scan lists their keys instead, and a prefix is read individually only while something happens to it. Both have a
 * budget for each tick, so more prefixes make a scan longer, but do not raise the rate of requests.
 *
 * A transaction could read many prefixes in one request. However, it would lock their keys, and could thereby delay an abort.
 */

export interface Overview {
  /** While it is false, prefixes may be missing, and the state of their rollouts may be `unknown`. */
  readonly isComplete: boolean;
  /** The prefixes that have an apply record, an instance, trouble or an open rollout, and that the token may read, in order. */
  readonly prefixes: readonly PrefixOverview[];
}

export interface PrefixOverview extends InstanceCounts, Trouble {
  readonly prefix: string;
  /** The number of instances that should be registered. */
  readonly expected: number;
  readonly backlog: Backlog;
  /** Present with the option `namesUnhealthy`. */
  readonly unhealthyInstances?: readonly UnhealthyInstance[];
  /** It is read only while instances are unhealthy or in other trouble, and is absent until it arrives. */
  readonly latestChange?: LatestChange;
  /** Null if there is no apply record, and `unreadable` if this release cannot decode it. */
  readonly applied: LastApply | 'unreadable' | null;
  /** The last rollout. It is `unknown` until it has been read. */
  readonly rollout: OpenOverview | EndedOverview | { readonly state: 'none' } | { readonly state: 'unknown' };
}

export interface OpenOverview extends OpenState {
  /** A failure that an instance has stored. The rollout can then only be aborted. */
  readonly failure: InstanceFailure | null;
}

export interface EndedOverview {
  readonly state: 'promoted' | 'aborted' | 'undone';
  readonly id: string;
  /** When it reached this state, in milliseconds since the Unix epoch. */
  readonly timeMs: number;
  /** True if the rollout was aborted, and the apply record has not been written since, not even for a newer commit. */
  readonly isUnresolved: boolean;
  /** Why the rollout was aborted. The reason is fetched only while `isUnresolved` is true, and is null until it arrives. */
  readonly reason: string | null;
}

export interface OverviewOptions extends RolloutCallOptions {
  /** The shortest time between two results. The intervals of all reads are multiples of it. The default is 500. */
  readonly tickMs?: number;
  /** If true, each prefix lists its unhealthy instances. The default is false, which keeps the results of a large fleet small. */
  readonly namesUnhealthy?: boolean;
  /** Milliseconds since the Unix epoch. The default is `Date.now`. */
  readonly wallClock?: () => number;
}

/** The intervals, in ticks. Those of open rollouts, latest changes, scans and listings grow with their cost. */
const every = {
  regions: 4,
  change: 10,
  perTroubled: 2,
  open: 4,
  perOpen: 0.5,
  scan: 20,
  perScannedPage: 5,
  listing: 10,
  perListedRecord: 0.02,
};
/** The most pages that one tick scans, and the most prefixes that it reads individually. */
const perTick = { pages: 8, prefixes: 16 };

/**
 * Yields the overview at first and then after each change. The prefixes that the token may not watch are listed periodically, so their
 * changes appear later.
 *
 * It rejects when it cannot read current records, after which the last result is unknown, and with `ABORTED` when the signal aborts.
 */
export function followOverview(
  db: RolloutClient,
  options: OverviewOptions = {},
): AsyncGenerator<Overview, void, undefined> {
  return interruptible(options, (own) => overviews(db, own));
}

async function* overviews(db: RolloutClient, options: OverviewOptions): AsyncGenerator<Overview, void, undefined> {
  const { tickMs = 500, signal } = options;
  const follower = new Follower(db, options);
  let last: string | null = null;
  try {
    for (;;) {
      const overview = await follower.tick();
      const text = JSON.stringify(overview);
      if (text !== last) yield overview;
      last = text;
      await sleep(db, tickMs, signal);
    }
  } finally {
    follower.close();
  }
}

/** Reads the first complete result of {@link followOverview}, without pauses. */
export async function readOverview(db: RolloutClient, options: OverviewOptions = {}): Promise<Overview> {
  const follower = new Follower(db, options);
  try {
    for (;;) {
      const overview = await follower.tick();
      if (overview.isComplete && !follower.isBusy) return overview;
    }
  } finally {
    follower.close();
  }
}

/** A prefix that a scan has listed, or that was read individually. */
interface Known {
  /** False if the token may watch the prefix, but not read it. */
  isReadable: boolean;
  /** Null until it has been read. */
  last: LastRollout | null;
  /** The {@link Reports.activity} before the prefix was last read individually. */
  activity: string;
  /** The number of the last scan during which the prefix was listed or read. */
  scan: number;
}

const noReports = new Reports();

class Follower {
  readonly #source: Source;
  readonly #wallClock: () => number;
  readonly #namesUnhealthy: boolean;
  readonly #stop = new AbortController();
  readonly #mirrors: { readonly apply: Mirror<AppliedState>; readonly report: Mirror<Reports> };
  readonly #known = new Map<string, Known>();
  /** The prefixes that wait to be read individually, the longest waiting first. */
  readonly #queue = new Set<string>();
  /** The latest change of each prefix in trouble, and the tick at which it was read. That is null before the first read. */
  #changes = new Map<string, { readonly change: LatestChange | null; readonly tick: number | null }>();
  /** The scan that is under way. */
  #scan: { readonly pages: AsyncGenerator<ScanPage, void, undefined>; pageCount: number } | null = null;
  #scanNumber = 0;
  #scanEndTick = 0;
  /** A scan has ended since the token's rights last may have changed. */
  #hasScanned = false;
  #reachable: ReadonlySet<string> = new Set();
  /** Resolves when both watches have delivered their first state, or one has failed. */
  #loaded: Promise<unknown> | null = null;
  #failure: Error | null = null;
  #tick = 0;
  /** The tick at which each kind of read is due. A listing is needed only for prefixes that the token may not watch. */
  readonly #due = { regions: 0, scan: 0, open: 0, listing: Infinity };

  constructor(db: RolloutClient, options: OverviewOptions) {
    const { signal, wallClock = Date.now, namesUnhealthy = false } = options;
    const source = { db, call: { ...waitOf(options), signal: this.#stop.signal } };
    this.#source = source;
    this.#wallClock = wallClock;
    this.#namesUnhealthy = namesUnhealthy;
    this.#mirrors = {
      apply: new Mirror(source, 'apply', () => new AppliedState()),
      report: new Mirror(source, 'report', () => new Reports()),
    };
    if (signal?.aborted === true) this.close();
    signal?.addEventListener('abort', () => this.close(), { once: true, signal: this.#stop.signal });
  }

  /** Some prefixes wait to be read individually. */
  get isBusy(): boolean {
    return this.#queue.size > 0 || [...this.#changes.values()].some(({ tick }) => tick === null);
  }

  close(): void {
    this.#stop.abort();
  }

  /** Makes the reads that are due. */
  async tick(): Promise<Overview> {
    this.#tick++;
    // One scan is cheaper than reading many new prefixes individually.
    if (this.#unlisted().filter((prefix) => !this.#queue.has(prefix)).length > perTick.prefixes) this.#due.scan = 0;
    await this.#continueScan();
    // This call also notices a lost connection, during which the watches are silent.
    if (this.#isDue('regions', every.regions)) {
      const regions = await this.#source.db.regions(this.#source.call);
      const reachable = regions.filter(({ state }) => state === 'self' || state === 'up');
      this.#reachable = new Set(reachable.map(({ region }) => region));
    }
    if (this.#tick >= this.#due.listing) await this.#listUnwatched();
    this.#enqueueChanged();
    await Promise.all([...this.#queue].slice(0, perTick.prefixes).map((prefix) => this.#read(prefix)));
    if (this.#failure !== null) throw this.#failure;
    const overview = this.#overview();
    await this.#readChanges(overview.prefixes.filter((row) => row.unhealthy > 0 || hasTrouble(row)));
    const withChange = (row: PrefixOverview): PrefixOverview => {
      const latestChange = this.#changes.get(row.prefix)?.change;
      return latestChange ? { ...row, latestChange } : row;
    };
    return { ...overview, prefixes: overview.prefixes.map(withChange) };
  }

  async #readChanges(troubled: readonly PrefixOverview[]): Promise<void> {
    const { db, call } = this.#source;
    const unread = { change: null, tick: null };
    const changes = (this.#changes = new Map(
      troubled.map(({ prefix }) => [prefix, this.#changes.get(prefix) ?? unread]),
    ));
    const readTickOf = ({ prefix }: PrefixOverview): number => changes.get(prefix)?.tick ?? Number.MIN_SAFE_INTEGER;
    const interval = Math.max(every.change, troubled.length * every.perTroubled);
    const due = troubled.filter((row) => this.#tick - readTickOf(row) >= interval);
    const read = async (row: PrefixOverview): Promise<void> => {
      const { prefix } = row;
      const reports = this.#reportsOf(prefix).instances.filter((report) => hasTrouble(row) || isUnhealthy(report));
      changes.set(prefix, { change: await readLatestChange(db, { prefix, reports, call }), tick: this.#tick });
    };
    await Promise.all(
      due
        .sort((a, b) => readTickOf(a) - readTickOf(b))
        .slice(0, perTick.prefixes)
        .map(read),
    );
  }

  #isDue(read: 'regions' | 'open', interval: number): boolean {
    if (this.#tick < this.#due[read]) return false;
    this.#due[read] = this.#tick + interval;
    return true;
  }

  #watch(mirror: Mirror<AppliedState> | Mirror<Reports>): Promise<void> {
    return new Promise((resolve) => {
      let isFirst = true;
      const onState = (): void => {
        // A watch sends its state again when the token's rights change, so any state but the first restarts the scan.
        if (!isFirst) [this.#scan, this.#due.scan, this.#hasScanned] = [null, 0, false];
        isFirst = false;
        resolve();
      };
      mirror.watch(onState).catch((error: Error) => {
        this.#failure ??= error;
        resolve();
      });
    });
  }

  async #continueScan(): Promise<void> {
    if (this.#scan === null && this.#tick >= this.#due.scan) {
      this.#scan = { pages: scanKeys(this.#source), pageCount: 0 };
      this.#scanNumber++;
    }
    const scan = this.#scan;
    for (let count = 0; scan !== null && scan === this.#scan && count < perTick.pages; count++) {
      const page = (await scan.pages.next()).value;
      if (page !== undefined) {
        await (this.#loaded ??= Promise.all(Object.values(this.#mirrors).map((mirror) => this.#watch(mirror))));
        if (scan !== this.#scan) return;
        this.#takePage(page);
        scan.pageCount++;
        if (!page.isLast) continue;
        this.#endScan();
      }
      this.#scan = null;
      this.#due.scan = this.#tick + Math.max(every.scan, scan.pageCount * every.perScannedPage);
    }
  }

  #takePage({ kind, prefixes }: ScanPage): void {
    for (const [prefix, versions] of prefixes) {
      const known = this.#note(prefix);
      if (kind === 'apply' || kind === 'report') {
        if (this.#mirrors[kind].get(prefix) === undefined) this.#due.listing = 0;
        continue;
      }
      const last = lastRolloutIn(versions);
      // A scan takes time, so it never replaces a state that may be more recent.
      known.last ??= last;
      if (last === null || !isSameEnding(known.last, last)) this.#queue.add(prefix);
    }
  }

  #endScan(): void {
    this.#hasScanned = true;
    this.#scanEndTick = this.#tick;
    for (const [prefix, known] of this.#known) {
      if (known.isReadable && known.scan < this.#scanNumber) this.#known.delete(prefix);
      else if (!this.#queue.has(prefix)) known.last ??= { state: 'none' };
    }
  }

  /** Notes that the token may read the prefix. */
  #note(prefix: string): Known {
    const known = this.#known.get(prefix) ?? { isReadable: true, last: null, activity: '', scan: 0 };
    this.#known.set(prefix, Object.assign(known, { isReadable: true, scan: this.#scanNumber }));
    return known;
  }

  async #listUnwatched(): Promise<void> {
    const { apply, report } = this.#mirrors;
    const [applyCount, reportCount] = await Promise.all([apply.list(), report.list()]);
    const interval = Math.max(every.listing, (applyCount + reportCount) * every.perListedRecord);
    this.#due.listing = apply.hasUnwatched || report.hasUnwatched ? this.#tick + interval : Infinity;
  }

  /** The prefixes that have appeared since the last scan, and of which it is unknown whether the token may read them. */
  #unlisted(): string[] {
    const { apply, report } = this.#mirrors;
    const prefixes = new Set([...apply.prefixes, ...report.prefixes].filter((prefix) => !this.#known.has(prefix)));
    return [...prefixes].filter((prefix) => {
      return isListed(this.#rowOf(prefix, null)) || this.#reportsOf(prefix).activity !== '';
    });
  }

  #enqueueChanged(): void {
    const openCount = [...this.#known.values()].filter(({ last }) => last?.state === 'open').length;
    const isOpenDue = this.#isDue('open', Math.max(every.open, openCount * every.perOpen));
    for (const [prefix, { isReadable, last, activity }] of this.#known) {
      if (!isReadable) continue;
      const reports = this.#reportsOf(prefix);
      // A heartbeat can arrive from another region before the start of its rollout.
      const isInUse = last?.state === 'open' || reports.hasHeartbeat();
      const lacksReason =
        last?.state === 'aborted' && last.reason === undefined && !this.#hasApplyAfter(prefix, last.version);
      if (reports.activity !== activity || (isOpenDue && isInUse) || lacksReason) this.#queue.add(prefix);
    }
    // Many new prefixes are left to the next scan. A prefix that a scan has just missed may be forbidden, and is read
    // individually to find out.
    const unlisted = this.#unlisted();
    if (unlisted.length <= perTick.prefixes || this.#scanEndTick === this.#tick)
      for (const prefix of unlisted) this.#queue.add(prefix);
  }

  async #read(prefix: string): Promise<void> {
    this.#queue.delete(prefix);
    const { activity } = this.#reportsOf(prefix);
    const last = await readLastRollout(this.#source, prefix, {
      known: this.#known.get(prefix)?.last ?? null,
      hasHeartbeat: (id) => this.#reportsOf(prefix).hasHeartbeat(id),
      isReachable: (region) => this.#reachable.has(region),
      nowMs: this.#wallClock(),
    }).catch(nullOn('FORBIDDEN'));
    Object.assign(this.#note(prefix), { last, activity, isReadable: last !== null });
  }

  #overview(): Overview {
    const rows = [...this.#known].flatMap(([prefix, { isReadable, last }]) =>
      isReadable ? [this.#rowOf(prefix, last)] : [],
    );
    const isComplete =
      this.#hasScanned && this.#unlisted().length === 0 && rows.every(({ rollout }) => rollout.state !== 'unknown');
    const prefixes = rows
      .filter(isListed)
      .map((row) =>
        this.#namesUnhealthy
          ? { ...row, unhealthyInstances: this.#reportsOf(row.prefix).unhealthy(this.#reachable) }
          : row,
      )
      .sort((a, b) => compareText(a.prefix, b.prefix));
    return { isComplete, prefixes };
  }

  #rowOf(prefix: string, last: LastRollout | null): PrefixOverview {
    const applied = this.#mirrors.apply.get(prefix)?.applied ?? null;
    const reports = this.#reportsOf(prefix);
    const counts = reports.count(this.#reachable);
    const stated = applied === 'unreadable' ? undefined : applied?.minInstances;
    const { expected } = headcountFrom(counts.instances, reports.hasHadInstances, stated);
    const backlog = reports.backlog(this.#reachable);
    const trouble = reports.trouble(this.#reachable);
    return { prefix, applied, ...counts, ...trouble, expected, backlog, rollout: this.#shown(prefix, last) };
  }

  #shown(prefix: string, last: LastRollout | null): PrefixOverview['rollout'] {
    if (last === null) return { state: 'unknown' };
    if (last.state === 'none') return last;
    if (last.state === 'open') return { ...last, failure: this.#reportsOf(prefix).failureIn(last.id) };
    const { state, id, version, reason = null } = last;
    const isUnresolved = state === 'aborted' && !this.#hasApplyAfter(prefix, version);
    return { state, id, timeMs: timeOfVersion(version), isUnresolved, reason };
  }

  #hasApplyAfter(prefix: string, version: string): boolean {
    return (this.#mirrors.apply.get(prefix)?.version ?? '') > version;
  }

  #reportsOf(prefix: string): Reports {
    return this.#mirrors.report.get(prefix) ?? noReports;
  }
}

function isListed(row: PrefixOverview): boolean {
  return row.applied !== null || row.instances > 0 || row.rollout.state === 'open' || hasTrouble(row);
}

function isSameEnding(a: LastRollout | null, b: LastRollout): boolean {
  return a?.state === b.state && ('id' in a && a.id) === ('id' in b && b.id);
}

function nullOn(code: SkerryError['code']): (error: unknown) => null {
  return (error) => {
    if (error instanceof SkerryError && error.code === code) return null;
    throw error;
  };
}
