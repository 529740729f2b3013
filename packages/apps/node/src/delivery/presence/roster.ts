import { utf8Length } from '@skerry/base';
import {
  departedCountMax,
  readDepartures,
  reportBytesMax,
  reportLeaseMs,
  servingRegion,
  type DepartedInstances,
  type Departures,
  type InstanceReport,
} from '@skerry/delivery-records';

/** A vanished instance that nothing replaces is forgotten after this time. */
export const vanishedKeepMs = 86_400_000;
/** A deployment may start a new instance this long before it ends the old one. */
export const surgeMsMax = 600_000;
/** This many processes of one name in a row, each ending without a stop notice within `gapMsMax` of the last, are a crash loop. */
export const crashLoop = { exitsMin: 3, gapMsMax: 600_000 } as const;
/** A stop notice is stored before the report is deleted, but in another partition, which this node may apply later. */
const noticeDelayMsMax = 2_000;
/** A client renews a lease after a third of its TTL. */
const renewalMs = reportLeaseMs / 3;
/** A report that was written later than this after the start of its process belongs to a repeated registration. */
const firstReportMsMax = 2_000;
const namesStoredMax = 10;
/** This limits the work in one turn of the event loop. */
const departuresPerStep = 500;

/** One registration of an instance. All times in this file are milliseconds since the Unix epoch. */
interface Member {
  readonly name: string;
  readonly process: string;
  /** The region that holds its lease. */
  readonly region: string;
  /** When its operating system process first registered. */
  readonly sinceMs: number;
  writtenMs: number;
  /** When its report was deleted; null while the report exists. */
  goneMs: number | null;
  /** It has stored a stop notice. */
  isExcused: boolean;
  /** When it stopped cleanly without a successor. It cannot replace an instance that outlived it. */
  retiredMs?: number;
}

/** The stored record has no processes, and only the latest names. */
interface Departed {
  readonly name: string | null;
  readonly process?: string;
  readonly timeMs: number;
}

interface Exits {
  readonly count: number;
  /** The start and the end of the latest process. */
  readonly sinceMs: number;
  readonly timeMs: number;
}

/**
 * Follows the instances of one prefix, and decides which of those that this region served have vanished or crash repeatedly. It takes
 * the reports of all regions, because a new instance may replace one in another region.
 */
export class Roster {
  readonly #region: string;
  /** By process. It includes the members in `#leaving`. */
  readonly #members = new Map<string, Member>();
  /** The latest registration of each operating system process, by {@link identityOf}. */
  readonly #registrations = new Map<string, Member>();
  /** The members whose reports are gone, and whose stop notices may still arrive, oldest first. */
  readonly #leaving: Member[] = [];
  /** The processes whose stop notices arrived before their reports. */
  readonly #earlyNotices = new Set<string>();
  /** The recent new instances that have replaced no other yet. */
  #spares: Member[] = [];
  /** Oldest first. */
  #vanished: Departed[] = [];
  /** The recent ends without a stop notice, by name, the oldest first. */
  readonly #exits = new Map<string, Exits>();
  /** The other regions whose records list a vanished instance. */
  readonly #vacantRegions = new Set<string>();

  constructor(region: string) {
    this.#region = region;
  }

  /** No departure waits to be judged. */
  get isSettled(): boolean {
    return this.#leaving.length === 0;
  }

  get isEmpty(): boolean {
    const sets = [this.#members, this.#earlyNotices, this.#exits, this.#vacantRegions];
    return sets.every(({ size }) => size === 0) && this.#spares.length + this.#vanished.length === 0;
  }

  /** The processes whose reports exist. */
  get processes(): string[] {
    return [...this.#members.values()].flatMap(({ process, goneMs }) => (goneMs === null ? [process] : []));
  }

  /** `isInitial` marks a report that existed when this node began to watch. {@link reconcile} must follow those. */
  takeReport(report: InstanceReport, writtenMs: number, isInitial = false): void {
    const { name, process, sinceMs = writtenMs } = report;
    const known = this.#members.get(process);
    if (known !== undefined) {
      known.writtenMs = writtenMs;
      return;
    }
    const isExcused = this.#earlyNotices.delete(process);
    const member = { name, process, region: servingRegion(report), sinceMs, writtenMs, goneMs: null, isExcused };
    const isRegistered = this.#registrations.has(identityOf(member));
    this.#members.set(process, member);
    this.#registrations.set(identityOf(member), member);
    if (isRegistered) return;
    if (isInitial) this.#spares.push(member);
    else if (writtenMs - sinceMs > firstReportMsMax) this.#return(member);
    else if (!this.#replace(member)) this.#spares.push(member);
  }

  /** Accounts for the initial reports that are later than the adopted record, because no node may have watched in between. */
  reconcile(recordedMs: number): void {
    const written = new Set(
      this.#spares.flatMap(({ name, sinceMs, writtenMs }) =>
        sinceMs <= recordedMs && writtenMs > recordedMs ? name : [],
      ),
    );
    this.#vanished = this.#vanished.filter(({ name }) => name === null || !written.has(name));
    this.#spares = this.#spares.filter((spare) => spare.sinceMs <= recordedMs || !this.#replace(spare));
  }

  takeDeletion(process: string, nowMs: number): void {
    const member = this.#members.get(process);
    if (member?.goneMs !== null) return;
    member.goneMs = nowMs;
    this.#leaving.push(member);
  }

  takeNotice(process: string, exists: boolean): void {
    const member = this.#members.get(process);
    if (!exists) this.#earlyNotices.delete(process);
    else if (member !== undefined) member.isExcused = true;
    else if (!this.#remove((departed) => departed.process === process)) this.#earlyNotices.add(process);
  }

  takeOtherRecord(region: string, value: Uint8Array | null): void {
    if (readDepartures(value)?.vanished === undefined) this.#vacantRegions.delete(region);
    else this.#vacantRegions.add(region);
  }

  /** Replaces the vanished and crashing instances by those of this region's stored record. */
  adopt(value: Uint8Array | null): void {
    const { vanished, crashLooping } = readDepartures(value) ?? {};
    const { count = 0, oldestMs = 0, latest = [] } = vanished ?? {};
    const unnamed = Array.from({ length: count - latest.length }, (): Departed => ({ name: null, timeMs: oldestMs }));
    this.#vanished = [...unnamed, ...latest.map(({ name, timeMs }) => ({ name, timeMs }))];
    if (crashLooping === undefined) for (const { name } of this.#crashLooping()) this.#exits.delete(name);
    for (const { name, timeMs } of crashLooping?.latest ?? [])
      this.#exits.set(name, { sinceMs: 0, ...this.#exits.get(name), count: crashLoop.exitsMin, timeMs });
  }

  /** Judges the departures whose stop notices would have arrived by now, and forgets old ones. */
  advance(nowMs: number): void {
    // The absolute value keeps a clock that was set back from delaying the verdict.
    const waiting = this.#leaving.findIndex(({ goneMs }) => Math.abs(nowMs - (goneMs ?? 0)) < noticeDelayMsMax);
    for (const member of this.#leaving.splice(0, Math.min(departuresPerStep, waiting < 0 ? Infinity : waiting)))
      this.#judge(member, member.goneMs ?? nowMs);
    // A time far in the future comes from a wrong clock or a forged record, and would otherwise never expire.
    const isWithin = (timeMs: number, keepMs: number): boolean => Math.abs(nowMs - timeMs) < keepMs;
    if (this.#spares.length > 0) this.#spares = this.#spares.filter(({ sinceMs }) => isWithin(sinceMs, 2 * surgeMsMax));
    if (this.#vanished.length > 0)
      this.#vanished = this.#vanished.filter(({ timeMs }) => isWithin(timeMs, vanishedKeepMs)).slice(-departedCountMax);
    for (const [name, { timeMs }] of this.#exits) if (!isWithin(timeMs, crashLoop.gapMsMax)) this.#exits.delete(name);
  }

  /** The record that this region should store, as JSON; null if it should have none. */
  get record(): string | null {
    const crashing = this.#crashLooping();
    if (this.#vanished.length + crashing.length === 0) return null;
    for (let namesMax = namesStoredMax; ; namesMax--) {
      const [vanished, crashLooping] = [summarize(this.#vanished, namesMax), summarize(crashing, namesMax)];
      const record: Departures = { ...(vanished && { vanished }), ...(crashLooping && { crashLooping }) };
      const text = JSON.stringify(record);
      if (utf8Length(text) <= reportBytesMax) return text;
    }
  }

  #crashLooping(): (Departed & { readonly name: string })[] {
    return [...this.#exits].flatMap(([name, { count, timeMs }]) =>
      count < crashLoop.exitsMin ? [] : { name, timeMs },
    );
  }

  /** An instance that had lost its lease is back. It is not new, so it replaces only itself. */
  #return({ name }: Member): void {
    if (!this.#remove((departed) => departed.name === name)) this.#remove((departed) => departed.name === null);
  }

  /** Returns true if the new instance replaces a vanished one, here or in another region. */
  #replace({ name, region }: Member): boolean {
    if (this.#remove((departed) => departed.name === name)) return true;
    // All regions must choose the same one: that of the new instance if it has a vacancy, and otherwise the first by name.
    const vacant = [...this.#vacantRegions, ...(this.#vanished.length > 0 ? [this.#region] : [])];
    const chosen = vacant.includes(region) ? region : vacant.sort()[0];
    if (chosen === this.#region) this.#vanished.shift();
    return chosen !== undefined;
  }

  #remove(isWanted: (departed: Departed) => boolean): boolean {
    const index = this.#vanished.findIndex(isWanted);
    if (index >= 0) this.#vanished.splice(index, 1);
    return index >= 0;
  }

  #judge(member: Member, goneMs: number): void {
    const { name, process, isExcused } = member;
    this.#members.delete(process);
    // The process has registered again.
    if (this.#registrations.get(identityOf(member)) !== member) return;
    this.#registrations.delete(identityOf(member));
    // An instance that stopped cleanly uses up its successor too, which would otherwise hide a later crash.
    const successor = this.#successorOf(member, goneMs);
    if (successor !== null) this.#spares.splice(this.#spares.indexOf(successor), 1);
    else if (isExcused) member.retiredMs = goneMs;
    if (isExcused) this.#exits.delete(name);
    // Only the region that served an instance is sure to have seen its stop notice.
    if (isExcused || member.region !== this.#region) return;
    this.#countExit(member, goneMs);
    if (successor === null) this.#vanished.push({ name, process, timeMs: goneMs });
  }

  /**
   * Finds the spare that replaced the member before its report was gone. Instances that started together must not replace each other,
   * so a successor under another name must have started in the second half of the member's life. The earliest one in its region is preferred.
   */
  #successorOf({ name, region, sinceMs, writtenMs }: Member, goneMs: number): Member | null {
    const renewedMs = Math.max(writtenMs, goneMs - reportLeaseMs);
    const endMs = Math.max(writtenMs, Math.max(sinceMs, goneMs - reportLeaseMs) + renewalMs);
    const fromMs = Math.max((sinceMs + endMs) / 2, endMs - surgeMsMax);
    const rankOf = (spare: Member): number => (spare.region === region ? 0 : surgeMsMax) + spare.sinceMs;
    let best: Member | null = null;
    for (const spare of this.#spares) {
      if ((spare.retiredMs ?? Infinity) < renewedMs) continue;
      if (spare.sinceMs > renewedMs && spare.name === name) return spare;
      if (spare.sinceMs > fromMs && (best === null || rankOf(spare) < rankOf(best))) best = spare;
    }
    return best;
  }

  #countExit({ name, sinceMs }: Member, goneMs: number): void {
    const last = this.#exits.get(name);
    // Processes that run side by side can share a name, such as the workers of one host.
    if (last !== undefined && (sinceMs <= last.sinceMs || sinceMs < last.timeMs - reportLeaseMs)) return;
    this.#exits.delete(name);
    this.#exits.set(name, { count: (last?.count ?? 0) + 1, sinceMs, timeMs: goneMs });
  }
}

/** The same for all registrations of one operating system process. */
function identityOf({ name, sinceMs }: Pick<Member, 'name' | 'sinceMs'>): string {
  return `${sinceMs} ${name}`;
}

function summarize(list: readonly Departed[], namesMax: number): DepartedInstances | null {
  const [oldest] = list;
  if (oldest === undefined) return null;
  const latest = list.slice(Math.max(0, list.length - namesMax));
  return {
    count: Math.min(list.length, departedCountMax),
    oldestMs: Math.floor(oldest.timeMs),
    latest: latest.flatMap(({ name, timeMs }) => (name === null ? [] : { name, timeMs: Math.floor(timeMs) })),
  };
}
