import { compareText, utf8Encode } from '@skerry/base';
import { SkerryError, type Entry, type WatchBatch } from '@skerry/client';
import {
  isUnattended,
  parseRecordKey,
  readCurrentRollout,
  readInstanceFailure,
  readInstanceReport,
  recordKey,
  recordsUnder,
  rolloutKeys,
  servingRegion,
  supersededProcesses,
  type InstanceFailure,
  type InstanceReport,
  type RolloutStart,
} from '@skerry/protocol';
import { rolloutPrefixes } from './read-status.ts';
import { sleep, type RolloutCallOptions, type RolloutClient } from './store.ts';

/*
 * The health of all prefixes, at a cost that suits a page which stays open all day.
 *
 * One watch delivers the reports. The records of rollouts cannot be watched, because they contain candidates and earlier values. A few small
 * ones are read instead: when the reports show activity, while a rollout is open, and in an occasional sweep of all prefixes.
 */

export interface PrefixOverview {
  readonly prefix: string;
  /** The registered instances, including the unhealthy and unknown ones. Superseded reports do not count. */
  readonly instances: number;
  /** Includes the instances that have not yet recovered on a candidate. */
  readonly unhealthy: number;
  /** The instances that are known only through an unreachable region, whatever they reported last. */
  readonly unknown: number;
  readonly open: OpenOverview | null;
}

export interface OpenOverview {
  readonly id: string;
  readonly held: boolean;
  readonly unattended: boolean;
  /** A failure that an instance has stored. The rollout can then only be aborted. */
  readonly failure: InstanceFailure | null;
}

export interface OverviewOptions extends RolloutCallOptions {
  /** The shortest time between two results. The intervals of all reads are multiples of it. The default is 500. */
  readonly tickMs?: number;
  /** Milliseconds since the Unix epoch. The default is `Date.now`. */
  readonly wallClock?: () => number;
}

/** The intervals, in ticks. Those of open rollouts and of listings grow with their number, which bounds the rate of requests. */
const every = {
  regions: 4,
  sweep: 60,
  open: 4,
  perOpen: 0.5,
  listing: 10,
  perListedPrefix: 0.2,
  perListedReport: 0.02,
};

/**
 * Yields the prefixes that have instances or rollouts and that the token may read, in order, at first and then after each change. A cluster
 * below version 0.4 has none. The prefixes that the token may not watch are listed periodically, so their changes appear later.
 *
 * It rejects when it cannot read current records, after which the last result is unknown, and with `ABORTED` when the signal aborts.
 */
export async function* followOverview(
  db: RolloutClient,
  options: OverviewOptions = {},
): AsyncGenerator<readonly PrefixOverview[], void, undefined> {
  const { tickMs = 500, signal } = options;
  const follower = new Follower(db, options);
  let last: string | null = null;
  try {
    for (;;) {
      const prefixes = await follower.tick();
      const text = JSON.stringify(prefixes);
      if (text !== last) yield prefixes;
      last = text;
      await sleep(db, tickMs, signal);
    }
  } finally {
    follower.close();
  }
}

/** Reads the first result of {@link followOverview}. */
export async function readOverview(
  db: RolloutClient,
  options: OverviewOptions = {},
): Promise<readonly PrefixOverview[]> {
  const follower = new Follower(db, options);
  return follower.tick().finally(() => follower.close());
}

/** The report records of one prefix. */
class Reports {
  /** By the name of the record, as are the signs. */
  readonly instances = new Map<string, InstanceReport>();
  /** The heartbeats and failures. */
  readonly #signs = new Set<string>();

  /** A null value deletes the record. */
  take(name: string, value: Uint8Array | null): void {
    if (name.startsWith('instance/')) {
      const report = readInstanceReport(value);
      if (report !== null && name === `instance/${report.process}`) this.instances.set(name, report);
      else this.instances.delete(name);
    } else if (value === null) this.#signs.delete(name);
    else if (/^(heartbeat|failure)\//.test(name)) this.#signs.add(name);
  }

  /** Changes when a controller comes or goes, an instance fails, or a candidate gains its first instance or loses its last. */
  get activity(): string {
    const ids = new Set([...this.instances.values()].flatMap(({ rollout }) => rollout ?? []));
    return [...this.#signs, ...ids].sort().join();
  }

  count(reachable: ReadonlySet<string>): Pick<PrefixOverview, 'instances' | 'unhealthy' | 'unknown'> {
    const superseded = supersededProcesses(this.instances.values());
    const counts = { instances: 0, unhealthy: 0, unknown: 0 };
    for (const report of this.instances.values()) {
      if (superseded.has(report.process)) continue;
      counts.instances++;
      if (!reachable.has(servingRegion(report))) counts.unknown++;
      else if (report.state === 'unhealthy' || report.recovering === true) counts.unhealthy++;
    }
    return counts;
  }
}

/** What the last read of a prefix's current rollout found. */
interface Current {
  readonly open: OpenOverview | null;
  /** A rollout that was aborted or promoted, and therefore needs no further reads. */
  readonly endedId: string | null;
  /** The {@link Reports.activity} before the read. */
  readonly activity: string;
  /** False if the token may watch the prefix, but not read it. */
  readonly isReadable: boolean;
}

class Follower {
  readonly #db: RolloutClient;
  readonly #call: RolloutCallOptions;
  readonly #wallClock: () => number;
  readonly #stop = new AbortController();
  /** The prefixes that the last sweep found. Null below cluster version 0.4. */
  #swept: readonly string[] | null = null;
  #watched = new Map<string, Reports>();
  /** The prefixes that have reports which the watch omits, because the token lacks that right. */
  #listed = new Map<string, Reports>();
  #current = new Map<string, Current>();
  #reachable: ReadonlySet<string> = new Set();
  /** Resolves when the watch has delivered its first state, or has failed. */
  #loaded: Promise<void> | null = null;
  #failure: Error | null = null;
  #tick = 0;
  /** The tick at which each kind of read is due. */
  readonly #due = { regions: 0, sweep: 0, open: 0, listing: 0 };

  constructor(db: RolloutClient, { blocking = true, timeoutMs, signal, wallClock = Date.now }: OverviewOptions) {
    this.#db = db;
    this.#wallClock = wallClock;
    this.#call = { blocking, ...(timeoutMs !== undefined && { timeoutMs }), signal: this.#stop.signal };
    if (signal?.aborted === true) this.close();
    signal?.addEventListener('abort', () => this.close(), { once: true, signal: this.#stop.signal });
  }

  close(): void {
    this.#stop.abort();
  }

  /** Makes the reads that are due. */
  async tick(): Promise<PrefixOverview[]> {
    this.#tick++;
    const isSweep = this.#isDue('sweep', every.sweep);
    if (isSweep) this.#swept = await rolloutPrefixes(this.#db, this.#call).catch(nullOn('UPGRADE_FIRST'));
    if (this.#swept === null) return [];
    await (this.#loaded ??= this.#watch());
    // This call also notices a lost connection, during which the watch is silent.
    if (this.#isDue('regions', every.regions)) {
      const regions = await this.#db.regions(this.#call);
      const reachable = regions.filter(({ state }) => state === 'self' || state === 'up');
      this.#reachable = new Set(reachable.map(({ region }) => region));
    }
    await this.#listReports(isSweep ? this.#swept : [...this.#listed.keys()]);
    const swept = new Set(this.#swept);
    await this.#readRollouts(new Set([...swept, ...this.#watched.keys()]), isSweep);
    if (this.#failure !== null) throw this.#failure;
    return [...this.#current]
      .filter(([, { isReadable }]) => isReadable)
      .map(([prefix, { open }]) => ({ prefix, ...this.#reportsOf(prefix).count(this.#reachable), open }))
      .filter(({ prefix, instances, open }) => instances > 0 || open !== null || swept.has(prefix))
      .sort((a, b) => compareText(a.prefix, b.prefix));
  }

  #isDue(read: 'regions' | 'sweep' | 'open' | 'listing', interval: number): boolean {
    if (this.#tick < this.#due[read]) return false;
    this.#due[read] = this.#tick + interval;
    return true;
  }

  #reportsOf(prefix: string): Reports {
    return this.#watched.get(prefix) ?? this.#listed.get(prefix) ?? new Reports();
  }

  #watch(): Promise<void> {
    return new Promise((resolve) => {
      // The previous state stays in use until a new one is complete.
      let target = this.#watched;
      const onBatch = ({ events, reset, resetBegins, behind }: WatchBatch<Uint8Array>): void => {
        if (behind === true) throw outdated();
        if (resetBegins === true) target = new Map();
        for (const { key, value } of events) {
          const record = parseRecordKey(key);
          if (record === null) continue;
          const reports = target.get(record.prefix) ?? new Reports();
          target.set(record.prefix, reports);
          reports.take(record.name, value);
        }
        if (reset !== 'last') return;
        // A later state can follow a change of the token's rights.
        if (this.#current.size > 0) this.#due.sweep = 0;
        this.#watched = target;
        resolve();
      };
      const follow = async (): Promise<void> => {
        const options = { prefix: true, cursor: '', as: 'bytes', signal: this.#stop.signal } as const;
        for await (const batch of this.#db.watch(recordsUnder('report', ''), options)) onBatch(batch);
        throw new SkerryError({ code: 'ABORTED' });
      };
      follow().catch((error: Error) => {
        this.#failure = error;
        resolve();
      });
    });
  }

  /** Lists the reports of those prefixes that the watch has never mentioned. */
  async #listReports(prefixes: readonly string[]): Promise<void> {
    const unwatched = prefixes.filter((prefix) => !this.#watched.has(prefix));
    const isDue = this.#tick >= this.#due.listing;
    const listed = new Map<string, Reports>();
    const list = async (prefix: string): Promise<void> => {
      const known = this.#listed.get(prefix);
      if (known !== undefined && !isDue) return void listed.set(prefix, known);
      const [under, reports] = [recordKey('report', prefix), new Reports()];
      for await (const entry of this.#db.entries(under, { ...this.#call, as: 'bytes', limit: 1_000 })) {
        if (entry.behind === true) throw outdated();
        listed.set(prefix, reports);
        reports.take(entry.key.slice(under.length), entry.value);
      }
    };
    await Promise.all(unwatched.map(list));
    this.#listed = listed;
    let cost = 0;
    for (const { instances } of listed.values()) cost += every.perListedPrefix + instances.size * every.perListedReport;
    if (isDue) this.#due.listing = this.#tick + Math.max(every.listing, cost);
  }

  async #readRollouts(prefixes: ReadonlySet<string>, isSweep: boolean): Promise<void> {
    const openCount = [...this.#current.values()].filter(({ open }) => open !== null).length;
    const isOpenDue = this.#isDue('open', Math.max(every.open, openCount * every.perOpen));
    const read = async (prefix: string): Promise<[string, Current]> => {
      const [known, { activity }] = [this.#current.get(prefix), this.#reportsOf(prefix)];
      // A heartbeat can arrive from another region before the start of its rollout.
      const isInUse = known?.open != null || activity.includes('heartbeat/');
      if (known?.activity === activity && !isSweep && !(isOpenDue && isInUse)) return [prefix, known];
      const found = await this.#readCurrent(prefix, known?.endedId ?? null).catch(nullOn('FORBIDDEN'));
      return [prefix, { open: null, endedId: null, ...found, activity, isReadable: found !== null }];
    };
    this.#current = new Map(await Promise.all([...prefixes].map(read)));
  }

  async #readCurrent(prefix: string, endedId: string | null): Promise<Partial<Pick<Current, 'open' | 'endedId'>>> {
    const keys = rolloutKeys(prefix);
    const id = readCurrentRollout((await this.#get(keys.current))?.value ?? null)?.id;
    if (id === undefined) return {};
    if (id === endedId || (await this.#hasEnded(prefix, id))) return { endedId: id };
    // A controller writes its heartbeat before its attendance, and the end before it drops the heartbeat. Reads in this order therefore
    // never mistake a controller that is starting or finishing for a dead one.
    const attendance = await this.#get(keys.attendance(id));
    const heartbeat = await this.#first(keys.heartbeat(id, ''));
    const [hasEnded, start, held, probe, failure] = await Promise.all([
      this.#hasEnded(prefix, id),
      this.#first(keys.start(id), { keysOnly: true }),
      this.#get(keys.held(id)),
      this.#get(keys.legacyProbe),
      this.#first(keys.failure(id, '')),
    ]);
    if (hasEnded) return { endedId: id };
    if (start === undefined) return {};
    const records = new Map([
      [keys.start(id), { value: startWithoutCandidate(id), version: start.version }],
      [keys.attendance(id), attendance],
      [keys.held(id), held],
      [keys.legacyProbe, probe],
    ]);
    const unattended = isUnattended(id, {
      keys,
      get: (key) => records.get(key),
      hasHeartbeat: heartbeat !== undefined,
      isReachable: (region) => this.#reachable.has(region),
      nowMs: this.#wallClock(),
    });
    return { open: { id, held: held !== undefined, unattended, failure: readInstanceFailure(failure?.value ?? null) } };
  }

  async #hasEnded(prefix: string, id: string): Promise<boolean> {
    const keys = rolloutKeys(prefix);
    const endings = await Promise.all([this.#get(keys.abort(id)), this.#get(keys.promotion(id))]);
    return endings.some((ending) => ending !== undefined);
  }

  async #get(key: string): Promise<Pick<Entry<Uint8Array>, 'value' | 'version'> | undefined> {
    const { value, version, timeout } = await this.#db.get(key, { ...this.#call, as: 'bytes' });
    if (timeout) throw outdated();
    return version === null ? undefined : { value, version };
  }

  async #first(under: string, { keysOnly = false } = {}): Promise<Entry<Uint8Array> | undefined> {
    const { entries, timeout } = await this.#db.list(under, { ...this.#call, as: 'bytes', limit: 1, keysOnly });
    if (timeout) throw outdated();
    return entries[0];
  }
}

/**
 * Stands in for a start, which holds up to 512 KiB of values. A start of 0.4 promises no heartbeat, but `isUnattended` also recognizes a
 * controller of 0.4 by the probe that it writes before each stage.
 */
function startWithoutCandidate(id: string): Uint8Array | null {
  return utf8Encode(JSON.stringify({ id, changes: [], bakeMs: 0, hasHeartbeat: true } satisfies RolloutStart));
}

function outdated(): SkerryError {
  return new SkerryError({ code: 'TIMEOUT', detail: 'while reading the current reports of instances', definite: true });
}

function nullOn(code: SkerryError['code']): (error: unknown) => null {
  return (error) => {
    if (error instanceof SkerryError && error.code === code) return null;
    throw error;
  };
}
