import { utf8Decode, utf8Encode } from '@skerry/base';
import {
  departuresName,
  parseRecordKey,
  readInstanceReport,
  recordsUnder,
  rolloutKeys,
  timeOfVersion,
} from '@skerry/delivery-records';
import type { NodeAnswer, RequestHandle, WatchPage } from '@skerry/replica';
import type { RequestOwner } from '../../requests/open-request.ts';
import type { Log } from '../../runtime/log.ts';
import type { CancelTimer } from '../../runtime/runtime.ts';
import { RecordStore, type RecordStoreOptions } from '../purge/record-store.ts';
import { Roster, vanishedKeepMs } from './roster.ts';

/** One node of the region writes the records. A standby follows the reports too, so that it can take over without a gap. */
export type DepartureRole = 'writer' | 'standby' | 'none';

export interface DepartureTrackerOptions extends RecordStoreOptions {
  readonly role: () => DepartureRole;
  readonly log: Log;
}

type WatchEvent = WatchPage['events'][number];

interface Tracked {
  readonly roster: Roster;
  /** This region's stored record, and whether the roster has yet to take it. */
  stored: { readonly value: Uint8Array | null; readonly isNew: boolean };
  /** The roster's record when it last agreed with the stored one. If it differs now, the roster has unsaved changes. */
  saved: string | null;
  /** The record that this node wrote last, until the watch delivers it. */
  written?: string | null;
  /** When the prefix last had an event, on the monotonic clock. */
  activeMs: number;
}

const tickMs = 1_000;
/** Quiet prefixes are visited, and failed writes are repeated, only on every tenth tick. */
const ticksPerRound = 10;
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
  /** The pages so far of a state that the watch is delivering. */
  #state: WatchEvent[] = [];
  #cancelTimer: CancelTimer | undefined;
  #ticks = 0;
  #isStopped = false;
  #isWriting = false;
  #lastError: string | null = null;

  constructor(options: DepartureTrackerOptions) {
    this.#options = options;
    this.#store = new RecordStore(options);
  }

  start(): void {
    if (this.#isStopped) return;
    this.#cancelTimer = this.#options.runtime.setRepeatingTimer(tickMs, () => this.#tick());
    this.#tick();
  }

  stop(): void {
    this.#cancelTimer?.();
    this.#isStopped = true;
    this.#forget();
  }

  onAnswer(_tag: number, answer: NodeAnswer): void {
    const { requests } = this.#options;
    if (this.#request === null) return;
    if (answer.kind === 'list' && !answer.timeout) {
      const operation = { kind: 'watch', key: reportsPrefix, prefix: true, cursor: '' } as const;
      this.#state = [];
      this.#request = requests.open(this, { operation, timeoutMs: null }, null);
    } else if (answer.kind === 'watch') {
      for (const event of answer.events) {
        if (answer.reset === undefined) this.#take(event);
        else this.#state.push(event);
      }
      if (answer.reset === 'last') this.#takeState(this.#state.splice(0));
      if (answer.reset === 'more' || answer.more === true) requests.watchReady(this.#request);
    } else this.#request = null;
  }

  #tick(): void {
    const isRound = this.#ticks++ % ticksPerRound === 0;
    if (!isRound && this.#request !== null && this.#active.size === 0) return;
    const role = this.#options.role();
    if (role === 'none') return this.#forget();
    if (this.#request === null) return this.#catchUp();
    const writes = [...(isRound ? this.#prefixes.keys() : this.#active)].filter((prefix) => this.#visit(prefix, role));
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

  #takeState(events: readonly WatchEvent[]): void {
    // A standby may have been cut off for longer than stop notices last, so it cannot judge the reports that it has missed.
    if (this.#options.role() !== 'writer') this.#clear();
    const followed = new Set(this.#prefixes.keys());
    const present = new Set(events.map(({ key }) => key));
    const { region } = this.#options;
    for (const prefix of followed) {
      const keys = rolloutKeys(prefix);
      const processes = this.#prefixes.get(prefix)?.roster.processes ?? [];
      for (const key of [keys.departures(region), ...processes.map((process) => keys.report(process))])
        if (!present.has(key)) this.#take({ key, value: null, version: '' });
    }
    // The records of departures sort before the reports of their prefix.
    const recordedMs = new Map<string, number>();
    for (const event of events.toSorted((a, b) => (a.key < b.key ? -1 : 1))) {
      const { prefix = '', name } = parseRecordKey(event.key) ?? {};
      if (name === departuresName + region) recordedMs.set(prefix, timeOfVersion(event.version));
      this.#take(event, followed.has(prefix) ? undefined : (recordedMs.get(prefix) ?? Infinity));
    }
  }

  #take({ key, value, version }: WatchEvent, knownMs?: number): void {
    const { prefix, name = '' } = parseRecordKey(key) ?? {};
    const [, kind, id = ''] = /^(instance\/|stopped\/|departures:)(.*)$/s.exec(name) ?? [];
    if (prefix === undefined || kind === undefined) return;
    const { region, runtime } = this.#options;
    const tracked = this.#track(prefix);
    const { roster } = tracked;
    if (kind === 'stopped/') roster.takeNotice(id, value !== null);
    else if (kind === 'instance/') {
      const report = readInstanceReport(value);
      if (report?.process === id) roster.takeReport(report, timeOfVersion(version), knownMs);
      else roster.takeDeletion(id, runtime.wallMs());
    } else if (id === region) this.#takeRecord(tracked, value);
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
      stored: { value: null, isNew: false },
      saved: null,
      activeMs: 0,
    };
    tracked.activeMs = runtime.nowMs();
    this.#prefixes.set(prefix, tracked);
    this.#active.add(prefix);
    return tracked;
  }

  #takeRecord(tracked: Tracked, value: Uint8Array | null): void {
    const text = value && utf8Decode(value);
    const isOwn = text === tracked.written;
    tracked.stored = { value, isNew: !isOwn };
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
    const { region, runtime, log } = this.#options;
    const abandoned = [...(isRound ? this.#otherRecords : [])].filter(
      ([, writtenMs]) => runtime.wallMs() - writtenMs > 2 * vanishedKeepMs,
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
