import { Poll, utf8Decode, utf8Encode } from '@skerry/base';
import { parseRecordKey, readInstanceReport, recordsUnder, rolloutKeys, timeOfVersion } from '@skerry/delivery-records';
import type { NodeAnswer, RequestHandle, WatchPage } from '@skerry/replica';
import type { RequestOwner } from '../../requests/open-request.ts';
import type { Log } from '../../runtime/log.ts';
import { RecordStore, type RecordStoreOptions } from '../purge/record-store.ts';
import { Roster, vanishedKeepMs } from './roster.ts';

/** One node of the region writes the records. A standby follows the reports too, so that it can take over without a gap. */
export type DepartureRole = 'writer' | 'standby' | 'none';

export interface DepartureTrackerOptions extends RecordStoreOptions {
  readonly role: () => DepartureRole;
  /** The time of new versions. Unlike the node's own clock, it is never so far ahead that other regions' records look abandoned (I40). */
  readonly stampMs: () => number;
  readonly log: Log;
}

type WatchEvent = WatchPage['events'][number];

interface Tracked {
  readonly roster: Roster;
  /** This region's stored record, and whether the roster has yet to take it. */
  stored: { readonly value: Uint8Array | null; readonly timeMs: number; readonly isNew: boolean };
  /** The roster's record when it last agreed with the stored one. If it differs now, the roster has unsaved changes. */
  saved: string | null;
  /** The record that this node wrote last, until the watch delivers it. */
  written?: string | null;
  /** When the prefix last had an event, on the monotonic clock. */
  activeMs: number;
}

interface Loading {
  /** The prefixes whose rosters are kept from before the state, and the keys that the state has listed for them. */
  readonly followed: ReadonlySet<string>;
  readonly present: Set<string>;
}

const tickMs = 1_000;
/** Quiet prefixes are visited, and failed writes are repeated, only once in this time. */
const roundMs = 10_000;
/** A standby drops its unsaved changes after this time, because the writer has stored its own version of them. */
const standbyKeepMs = 30_000;
const reportsPrefix = recordsUnder('report', '');

/**
 * Records the instances that end without a stop notice. A report disappears with its lease, so only a process that watches the reports
 * can tell. It writes nothing while all instances stop cleanly or are replaced in time.
 */
export class DepartureTracker implements RequestOwner {
  readonly isBackground = true;
  readonly #options: DepartureTrackerOptions;
  readonly #store: RecordStore;
  readonly #prefixes = new Map<string, Tracked>();
  /** The prefixes that need a visit on the next tick. */
  readonly #active = new Set<string>();
  /** When each record of another region was written, by key. An evicted region cannot delete its own. */
  readonly #otherRecords = new Map<string, number>();
  /** The watch, or the read that precedes it. */
  #request: RequestHandle | null = null;
  /** Set while the watch delivers a state. */
  #loading: Loading | null = null;
  #poll: Poll | undefined;
  #lastRoundMs = Number.NEGATIVE_INFINITY;
  #isStopped = false;
  #isWriting = false;
  #lastError: string | null = null;

  constructor(options: DepartureTrackerOptions) {
    this.#options = options;
    this.#store = new RecordStore(options);
  }

  start(): void {
    if (this.#isStopped) return;
    this.#poll = new Poll(this.#options.runtime, tickMs, () => this.#tick());
    this.#tick();
  }

  stop(): void {
    this.#poll?.stop();
    this.#isStopped = true;
    this.#forget();
  }

  onAnswer(_tag: number, answer: NodeAnswer): void {
    const { requests } = this.#options;
    if (this.#request === null) return;
    this.#poll?.wake();
    if (answer.kind === 'list' && !answer.timeout) {
      const operation = { kind: 'watch', key: reportsPrefix, prefix: true, cursor: '' } as const;
      this.#loading = null;
      this.#request = requests.open(this, { operation, timeoutMs: null }, null);
    } else if (answer.kind === 'watch') {
      if (answer.reset === undefined) for (const event of answer.events) this.#take(event);
      else this.#takeState(answer);
      if (answer.reset === 'more' || answer.more === true) requests.watchReady(this.#request);
    } else this.#request = null;
  }

  #tick(): void {
    const nowMs = this.#options.runtime.nowMs();
    const isRound = nowMs - this.#lastRoundMs > roundMs - tickMs / 2;
    if (isRound) this.#lastRoundMs = nowMs;
    if (this.#request === null || this.#active.size > 0) this.#poll?.wake();
    else if (!isRound) return;
    const role = this.#options.role();
    if (role === 'none') return this.#forget();
    if (this.#request === null) return this.#catchUp();
    if (this.#loading !== null) return;
    const writes = [...(isRound ? this.#prefixes.keys() : this.#active)].filter((prefix) => this.#visit(prefix, role));
    if (this.#active.size > 0) this.#poll?.wake();
    if (role === 'writer' && !this.#isWriting && (isRound || this.#lastError === null))
      void this.#write(writes, isRound);
  }

  /** After a restart, the node applies old entries again. A consistent read first keeps the watch from showing them as news. */
  #catchUp(): void {
    const operation = { kind: 'list', prefix: reportsPrefix, after: '', limit: 1, keysOnly: true } as const;
    const request = { operation: { ...operation, consistent: true }, timeoutMs: null };
    this.#request = this.#options.requests.open(this, request, null);
  }

  #forget(): void {
    const request = this.#request;
    this.#request = null;
    if (request !== null) this.#options.requests.cancel(request);
    this.#clear();
  }

  #clear(): void {
    for (const collection of [this.#prefixes, this.#active, this.#otherRecords]) collection.clear();
  }

  #takeState({ events, reset }: WatchPage): void {
    // A standby may have been cut off for longer than stop notices last, so it cannot judge the reports that it has missed.
    if (this.#loading === null && this.#options.role() !== 'writer') this.#clear();
    const { followed, present } = (this.#loading ??= { followed: new Set(this.#prefixes.keys()), present: new Set() });
    for (const event of events) {
      const isFollowed = followed.has(parseRecordKey(event.key)?.prefix ?? '');
      if (isFollowed) present.add(event.key);
      this.#take(event, !isFollowed);
    }
    if (reset !== 'last') return;
    this.#loading = null;
    for (const [prefix, { roster, stored }] of this.#prefixes) {
      if (followed.has(prefix)) {
        const keys = rolloutKeys(prefix);
        const known = [keys.departures(this.#options.region), ...roster.processes.map((id) => keys.report(id))];
        for (const key of known) if (!present.has(key)) this.#take({ key, value: null, version: '' });
      } else if (stored.value !== null) roster.reconcile(stored.timeMs);
    }
  }

  #take({ key, value, version }: WatchEvent, isInitial = false): void {
    const { prefix, name = '' } = parseRecordKey(key) ?? {};
    const [, kind, id = ''] = /^(instance\/|stopped\/|departures:)(.*)$/s.exec(name) ?? [];
    if (prefix === undefined || kind === undefined) return;
    const { region, runtime } = this.#options;
    const tracked = this.#track(prefix);
    const { roster } = tracked;
    if (kind === 'stopped/') roster.takeNotice(id, value !== null);
    else if (kind === 'instance/') {
      const report = readInstanceReport(value);
      if (report?.process === id) roster.takeReport(report, timeOfVersion(version), isInitial);
      else roster.takeDeletion(id, runtime.wallMs());
    } else if (id === region) this.#takeRecord(tracked, { value, timeMs: timeOfVersion(version) });
    else {
      roster.takeOtherRecord(id, value);
      if (value === null) this.#otherRecords.delete(key);
      else this.#otherRecords.set(key, timeOfVersion(version));
    }
  }

  #track(prefix: string): Tracked {
    const { region, runtime } = this.#options;
    const tracked = this.#prefixes.get(prefix) ?? {
      roster: new Roster(region),
      stored: { value: null, timeMs: 0, isNew: false },
      saved: null,
      activeMs: 0,
    };
    tracked.activeMs = runtime.nowMs();
    this.#prefixes.set(prefix, tracked);
    this.#active.add(prefix);
    return tracked;
  }

  #takeRecord(tracked: Tracked, { value, timeMs }: Omit<Tracked['stored'], 'isNew'>): void {
    const text = value && utf8Decode(value);
    const isOwn = text === tracked.written;
    tracked.stored = { value, timeMs, isNew: !isOwn };
    if (isOwn) {
      tracked.saved = text;
      delete tracked.written;
    } else if (tracked.roster.isSettled && tracked.roster.record === tracked.saved) adopt(tracked);
  }

  /** Returns true if the prefix has unsaved changes. */
  #visit(prefix: string, role: DepartureRole): boolean {
    const { runtime } = this.#options;
    const tracked = this.#prefixes.get(prefix);
    if (tracked === undefined) return false;
    const { roster } = tracked;
    roster.advance(runtime.wallMs());
    const isOutdated = role === 'standby' && runtime.nowMs() - tracked.activeMs > standbyKeepMs;
    if (roster.isSettled && (roster.record === tracked.saved ? tracked.stored.isNew : isOutdated)) adopt(tracked);
    const isUnsaved = roster.record !== tracked.saved;
    if (isUnsaved || !roster.isSettled) this.#active.add(prefix);
    else this.#active.delete(prefix);
    if (roster.isEmpty && !isUnsaved) this.#prefixes.delete(prefix);
    return isUnsaved;
  }

  async #write(prefixes: readonly string[], isRound: boolean): Promise<void> {
    const { region, log, stampMs } = this.#options;
    const abandoned = [...(isRound ? this.#otherRecords : [])].filter(
      ([, writtenMs]) => stampMs() - writtenMs > 2 * vanishedKeepMs,
    );
    const errors: string[] = [];
    const store = async (key: string, text: string | null): Promise<void> => {
      const write =
        text === null ? ({ kind: 'delete', key } as const) : ({ kind: 'set', key, value: utf8Encode(text) } as const);
      // The record of one prefix must not block the others.
      if (this.#request !== null) await this.#store.write([write]).catch(({ message }: Error) => errors.push(message));
    };
    this.#isWriting = true;
    for (const prefix of prefixes) {
      const tracked = this.#prefixes.get(prefix);
      if (tracked === undefined || this.#options.role() !== 'writer') continue;
      const { record } = tracked.roster;
      // A delete of a missing key has no event that would confirm it.
      if (record === null && tracked.stored.value === null) tracked.saved = null;
      else await store(rolloutKeys(prefix).departures(region), (tracked.written = record));
    }
    for (const [key] of abandoned) await store(key, null);
    this.#isWriting = false;
    const [error = null] = errors;
    if (error !== null && error !== this.#lastError && this.#request !== null)
      log.warn(`cannot update the record of vanished instances yet: ${error}`);
    this.#lastError = error;
  }
}

function adopt(tracked: Tracked): void {
  tracked.roster.adopt(tracked.stored.value);
  tracked.stored = { ...tracked.stored, isNew: false };
  tracked.saved = tracked.roster.record;
}
