import { compareText } from '@skerry/base';
import { SkerryError, type Page, type WatchBatch } from '@skerry/client';
import {
  parseRecordKey,
  readInstanceFailure,
  readInstanceReport,
  recordKey,
  recordsUnder,
  servingRegion,
  supersededProcesses,
  TroubleRecords,
  type InstanceFailure,
  type InstanceReport,
  type RecordKind,
  type Trouble,
} from '@skerry/delivery-records';
import { decodeRecord, lastApplyOf, type LastApply } from '../../record.ts';
import { backlogOf, type Backlog } from '../decisions/backlog.ts';
import { behindText } from '../records/reasons.ts';
import type { RolloutCallOptions, RolloutClient } from '../records/store.ts';

/* The records of all prefixes, read with calls that each cover many prefixes. */

export interface Source {
  readonly db: RolloutClient;
  readonly call: RolloutCallOptions & { readonly signal: AbortSignal };
}

const pageEntries = 1_000;

export function outdated({ behind }: { readonly behind?: boolean | undefined } = {}): SkerryError {
  const detail = behind === true ? behindText : 'while reading the current delivery records';
  return new SkerryError({ code: 'TIMEOUT', detail, definite: true });
}

/** Rejects unless the page is current. */
export async function listPage(
  { db, call }: Source,
  under: string,
  options: { readonly after?: string; readonly limit: number; readonly keysOnly: boolean },
): Promise<Page<Uint8Array>> {
  const page = await db.list(under, { ...call, ...options, as: 'bytes' });
  if (page.timeout || page.behind === true) throw outdated(page);
  return page;
}

/** The versions of a prefix's records, by their names. */
export type Versions = ReadonlyMap<string, string>;

export interface ScanPage {
  readonly kind: RecordKind;
  /** The prefixes whose listing has ended on this page. */
  readonly prefixes: ReadonlyMap<string, Versions>;
  readonly isLast: boolean;
}

/** Lists the keys that the token may read, with one request for each page. It may skip reports and selections, of which each instance has its own. */
export async function* scanKeys(source: Source): AsyncGenerator<ScanPage, void, undefined> {
  for (const kind of ['apply', 'report', 'rollout'] as const) {
    let unfinished = new Map<string, Map<string, string>>();
    for (let after: string | null = ''; after !== null;) {
      const page = await listPage(source, recordsUnder(kind, ''), { after, limit: pageEntries, keysOnly: true });
      const prefixes = unfinished;
      unfinished = new Map();
      for (const { key, version } of page.entries) {
        const { prefix, name = '' } = parseRecordKey(key) ?? {};
        if (prefix !== undefined) prefixes.set(prefix, (prefixes.get(prefix) ?? new Map()).set(name, version));
      }
      after = page.next;
      const last = after === null ? null : parseRecordKey(after);
      if (after !== null && last !== null) {
        // The names of records start with a letter, and the selections are the last records of a rollout.
        const beyond = recordKey(kind, last.prefix, '~');
        const versions = prefixes.get(last.prefix);
        if (kind !== 'rollout' || last.name >= 'selection/') after = beyond > after ? beyond : after;
        else if (versions !== undefined && prefixes.delete(last.prefix)) unfinished.set(last.prefix, versions);
      }
      yield { kind, prefixes, isLast: kind === 'rollout' && after === null };
    }
  }
}

/** The state that a {@link Mirror} keeps for one prefix. */
interface Collector {
  /** A null value deletes the record. */
  take(name: string, value: Uint8Array | null, version: string): void;
}

/** The records of one kind, by prefix. One watch delivers them, and {@link list} adds those that the token may read but not watch. */
export class Mirror<T extends Collector> {
  readonly #source: Source;
  readonly #under: string;
  readonly #create: () => T;
  /** A prefix stays after its last record is deleted. */
  #watched = new Map<string, T>();
  #listed = new Map<string, T>();

  constructor(source: Source, kind: RecordKind, create: () => T) {
    this.#source = source;
    this.#under = recordsUnder(kind, '');
    this.#create = create;
  }

  get(prefix: string): T | undefined {
    return this.#watched.get(prefix) ?? this.#listed.get(prefix);
  }

  get prefixes(): string[] {
    return [...this.#watched.keys(), ...this.#listed.keys()];
  }

  get hasUnwatched(): boolean {
    return this.#listed.size > 0;
  }

  /** Calls `onState` after each complete state. It never resolves. */
  async watch(onState: () => void): Promise<never> {
    const { db, call } = this.#source;
    // The previous state stays in use until a new one is complete.
    let target = this.#watched;
    const onBatch = ({ events, reset, resetBegins, behind }: WatchBatch<Uint8Array>): void => {
      if (behind === true) throw outdated({ behind });
      if (resetBegins === true) target = new Map();
      for (const event of events) this.#collect(target, event);
      if (reset !== 'last') return;
      this.#watched = target;
      onState();
    };
    for await (const batch of db.watch(this.#under, { prefix: true, cursor: '', as: 'bytes', signal: call.signal }))
      onBatch(batch);
    throw new SkerryError({ code: 'ABORTED' });
  }

  /** Returns the number of records that it has read. */
  async list(): Promise<number> {
    const listed = new Map<string, T>();
    let count = 0;
    for (let after: string | null = ''; after !== null;) {
      const page = await listPage(this.#source, this.#under, { after, limit: pageEntries, keysOnly: false });
      for (const entry of page.entries) this.#collect(listed, entry);
      count += page.entries.length;
      after = page.next;
    }
    this.#listed = new Map([...listed].filter(([prefix]) => !this.#watched.has(prefix)));
    return count;
  }

  #collect(target: Map<string, T>, { key, value = null, version }: WatchBatch<Uint8Array>['events'][number]): void {
    const record = parseRecordKey(key);
    if (record === null) return;
    const collector = target.get(record.prefix) ?? this.#create();
    target.set(record.prefix, collector);
    collector.take(record.name, value, version);
  }
}

/** The apply record of one prefix, without its hashes. */
export class AppliedState implements Collector {
  applied: LastApply | 'unreadable' | null = null;
  /** Empty if there is no record. */
  version = '';

  take(name: string, value: Uint8Array | null, version: string): void {
    if (name !== '') return;
    this.version = value === null ? '' : version;
    this.applied = value && (decodeLastApply(value) ?? 'unreadable');
  }
}

function decodeLastApply(value: Uint8Array): LastApply | null {
  const record = decodeRecord(value);
  return record && lastApplyOf(record);
}

export interface InstanceCounts {
  /** All registered instances, including the ones that the other fields count. Superseded reports do not count. */
  readonly instances: number;
  readonly baking: number;
  /** Includes the instances that have not yet recovered on a candidate. */
  readonly unhealthy: number;
  /** The instances that are known only through an unreachable region, whatever they reported last. */
  readonly unknown: number;
}

export type UnhealthyInstance = Pick<InstanceReport, 'name' | 'region' | 'reason'>;

export function isUnhealthy({ state, recovering }: InstanceReport): boolean {
  return state === 'unhealthy' || recovering === true;
}

/** The report records of one prefix. */
export class Reports implements Collector {
  /** By the name of the record, as are the failures and heartbeats. */
  readonly #instances = new Map<string, InstanceReport>();
  readonly #failures = new Map<string, InstanceFailure>();
  readonly #heartbeats = new Set<string>();
  /** The names of the records that show that the prefix has had an instance. */
  readonly #traces = new Set<string>();
  readonly #trouble = new TroubleRecords();
  #activity: string | null = null;

  take(name: string, value: Uint8Array | null): void {
    this.#activity = null;
    this.#trouble.take(name, value);
    if (name.startsWith('instance/')) {
      const report = readInstanceReport(value);
      if (report !== null && name === `instance/${report.process}`) this.#instances.set(name, report);
      else this.#instances.delete(name);
    } else if (name.startsWith('failure/')) {
      const failure = readInstanceFailure(value);
      if (failure === null) this.#failures.delete(name);
      else this.#failures.set(name, failure);
    } else if (name === 'seen' || name.startsWith('stopped/')) {
      if (value === null) this.#traces.delete(name);
      else this.#traces.add(name);
    } else if (value === null) this.#heartbeats.delete(name);
    else if (name.startsWith('heartbeat/')) this.#heartbeats.add(name);
  }

  /** Changes when a controller comes or goes, an instance fails, or a candidate gains its first instance or loses its last. */
  get activity(): string {
    if (this.#activity !== null) return this.#activity;
    const ids = new Set([...this.#instances.values()].flatMap(({ rollout }) => rollout ?? []));
    return (this.#activity = [...this.#heartbeats, ...this.#failures.keys(), ...ids].sort().join());
  }

  get hasHadInstances(): boolean {
    return this.#traces.size + this.#instances.size > 0;
  }

  /** Without an ID, any rollout counts. */
  hasHeartbeat(id?: string): boolean {
    return [...this.#heartbeats].some((name) => id === undefined || name.startsWith(`heartbeat/${id}/`));
  }

  failureIn(id: string): InstanceFailure | null {
    return [...this.#failures].find(([name]) => name.startsWith(`failure/${id}/`))?.[1] ?? null;
  }

  get instances(): InstanceReport[] {
    return [...this.#instances.values()];
  }

  trouble(reachable: ReadonlySet<string>): Trouble {
    return this.#trouble.read({
      reportOf: (process) => this.#instances.get(`instance/${process}`),
      isReachable: (region) => reachable.has(region),
    });
  }

  backlog(reachable: ReadonlySet<string>): Backlog {
    return backlogOf(this.#instances.values(), reachable);
  }

  /** The instances that {@link count} counts as unhealthy, by name. */
  unhealthy(reachable: ReadonlySet<string>): UnhealthyInstance[] {
    const superseded = supersededProcesses(this.#instances.values());
    return [...this.#instances.values()]
      .filter(
        (report) => isUnhealthy(report) && !superseded.has(report.process) && reachable.has(servingRegion(report)),
      )
      .map(({ name, region, reason }) => ({ name, region, reason }))
      .sort((a, b) => compareText(a.name, b.name));
  }

  count(reachable: ReadonlySet<string>): InstanceCounts {
    const superseded = supersededProcesses(this.#instances.values());
    const counts = { instances: 0, baking: 0, unhealthy: 0, unknown: 0 };
    for (const report of this.#instances.values()) {
      if (superseded.has(report.process)) continue;
      counts.instances++;
      if (!reachable.has(servingRegion(report))) counts.unknown++;
      else if (isUnhealthy(report)) counts.unhealthy++;
      else if (report.state === 'baking') counts.baking++;
    }
    return counts;
  }
}
