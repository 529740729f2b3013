import {
  isControllerName,
  parseRecordKey,
  readCurrentRollout,
  readInstanceFailure,
  readInstanceReport,
  readStopNotice,
  supersededProcesses,
  type InstanceFailure,
  type InstanceReport,
  type StopNotice,
} from '@skerry/delivery-records';
import {
  controllerKeys,
  readAbort,
  readPromotion,
  readSelectionRecord,
  readStage,
  readStart,
  readSummary,
  type AbortRecord,
  type ControllerKeys,
  type PromotionRecord,
  type SelectionRecord,
  type StageRecord,
  type StartRecord,
  type SummaryRecord,
} from './formats.ts';

export interface Stored {
  /** Null if the key holds another type than a register. */
  readonly value: Uint8Array | null;
  readonly version: string;
  readonly expiresAtMs?: number;
}

/** The stored values of some ordinary keys. A key that does not exist has no entry. */
export interface StoredKeys {
  readonly region: string | null;
  readonly values: ReadonlyMap<string, Stored>;
}

/** The records of one prefix, as one region has them. Each value is parsed once, however often a decision reads it. */
export class RolloutRecords {
  readonly prefix: string;
  readonly keys: ControllerKeys;
  readonly stored: Map<string, Stored> = new Map();
  /** By process ID, as are the notices and the selections. It includes superseded reports; see {@link instances}. */
  readonly reports: Map<string, InstanceReport> = new Map();
  readonly notices: Map<string, StopNotice> = new Map();
  readonly selections: Map<string, SelectionRecord> = new Map();
  /** By key. */
  readonly #failures = new Map<string, InstanceFailure>();
  readonly #heartbeats = new Map<string, string>();
  readonly #stages = new Map<string, StageRecord>();
  readonly #starts = new Map<string, StartRecord>();
  readonly #summaries = new Map<string, SummaryRecord>();
  #instances: readonly InstanceReport[] | null = null;
  #superseded: ReadonlySet<string> | null = null;

  constructor(prefix: string) {
    this.prefix = prefix;
    this.keys = controllerKeys(prefix);
  }

  /** A null `stored` deletes the record. */
  take(key: string, stored: Stored | null): void {
    put(this.stored, key, stored);
    const value = stored?.value ?? null;
    const [kind, id = '', event] = this.#segments(key);
    if (kind === 'instance' || kind === 'stopped') this.#instances = null;
    if (kind === 'instance') {
      const report = readInstanceReport(value);
      put(this.reports, id, report?.process === id ? report : null);
      this.#superseded = null;
    } else if (kind === 'selection') put(this.selections, id, readSelectionRecord(value));
    else if (kind === 'stopped') put(this.notices, id, readStopNotice(value));
    else if (kind === 'heartbeat') put(this.#heartbeats, key, stored && id);
    else if (kind === 'failure') put(this.#failures, key, readInstanceFailure(value));
    else if (kind === 'stage') put(this.#stages, key, readStage(value));
    else if (kind === 'summary') put(this.#summaries, key, readSummary(value));
    else if (kind === 'events' && event === 'start') {
      const start = readStart(value);
      put(this.#starts, id, start?.id === id ? start : null);
    }
  }

  /** The ID of the rollout that a record belongs to; null for a record of the prefix or of an instance. */
  rolloutOf(key: string): string | null {
    const [kind, id] = this.#segments(key);
    if (kind === 'stopped') return this.notices.get(id ?? '')?.rollout ?? null;
    return kind === 'instance' || kind === 'selection' ? null : (id ?? null);
  }

  /** The report of a process, unless its instance has registered again or is stopping. */
  instance(process: string): InstanceReport | undefined {
    this.#superseded ??= supersededProcesses(this.reports.values());
    return this.#superseded.has(process) || this.notices.has(process) ? undefined : this.reports.get(process);
  }

  /** The registered instances. */
  get instances(): readonly InstanceReport[] {
    return (this.#instances ??= [...this.reports.values()].filter(
      ({ process }) => this.instance(process) !== undefined,
    ));
  }

  /** The registrations that have superseded others, by the earlier process. */
  get successors(): Map<string, InstanceReport> {
    const isEarlier = (process: string, { name }: InstanceReport): boolean =>
      ((this.reports.get(process) ?? this.selections.get(process))?.name ?? name) === name;
    return new Map(
      this.instances.flatMap((report) =>
        (report.earlier ?? []).filter((process) => isEarlier(process, report)).map((process) => [process, report]),
      ),
    );
  }

  hasHeartbeat(id: string): boolean {
    return [...this.#heartbeats.values()].includes(id);
  }

  value(key: string): Uint8Array | null {
    return this.stored.get(key)?.value ?? null;
  }

  version(key: string): string | null {
    return this.stored.get(key)?.version ?? null;
  }

  get currentId(): string | null {
    return readCurrentRollout(this.value(this.keys.current))?.id ?? null;
  }

  /** The rollout that is open, if there is one. */
  get open(): StartRecord | null {
    const id = this.currentId;
    return id === null || this.hasEnded(id) ? null : this.start(id);
  }

  get startedIds(): string[] {
    return [...this.#starts.keys()];
  }

  /** The rollouts that have a summary, the newest first. */
  get summaryIds(): string[] {
    const under = this.keys.summary('');
    const startOf = (key: string): string => this.#summaries.get(key)?.firstVersion ?? this.version(key) ?? '';
    const keys = [...this.stored.keys()].filter((key) => key.startsWith(under));
    return keys.sort((a, b) => (startOf(a) < startOf(b) ? 1 : -1)).map((key) => key.slice(under.length));
  }

  /** The rollout that was promoted last. */
  get lastPromotedId(): string | null {
    const versionOf = (id: string): string => this.version(this.keys.promotion(id)) ?? '';
    const promoted = this.summaryIds.filter((id) => versionOf(id) !== '');
    return promoted.sort((a, b) => (versionOf(a) < versionOf(b) ? 1 : -1))[0] ?? null;
  }

  hasEnded(id: string): boolean {
    return this.stored.has(this.keys.abort(id)) || this.stored.has(this.keys.promotion(id));
  }

  start(id: string): StartRecord | null {
    return this.#starts.get(id) ?? null;
  }

  summary(id: string): SummaryRecord | null {
    return this.#summaries.get(this.keys.summary(id)) ?? null;
  }

  abort(id: string): AbortRecord | null {
    return readAbort(this.value(this.keys.abort(id)));
  }

  promotion(id: string): PromotionRecord | null {
    return readPromotion(this.value(this.keys.promotion(id)));
  }

  stage(id: string, number: number): StageRecord | null {
    return this.#stages.get(this.keys.stage(id, number)) ?? null;
  }

  /** The latest stage that has begun. */
  lastStage({ id, stages }: StartRecord): StageRecord | null {
    return stages.map((_, index) => this.stage(id, index + 1)).findLast((stage) => stage !== null) ?? null;
  }

  failures(id: string): InstanceFailure[] {
    const under = this.keys.failure(id, '');
    return [...this.#failures].filter(([key]) => key.startsWith(under)).map(([, failure]) => failure);
  }

  /**
   * Returns the processes that the rollout has selected. The stage record alone is not enough: it omits replacements,
   * and if controllers in two regions write the same stage, one stage record wins while the selections of both remain.
   */
  selected(start: StartRecord): Set<string> {
    const processes = new Set(this.lastStage(start)?.processes);
    for (const [process, { id }] of this.selections) if (id === start.id) processes.add(process);
    return processes;
  }

  #segments(key: string): string[] {
    const record = parseRecordKey(key);
    const name = record?.name ?? '';
    // The right to report must not reach the records of a controller, so a name counts only under its own kind.
    if (record?.kind === 'report') return isControllerName(name) ? [] : name.split('/');
    return name.replace(/^controller\//, '').split('/');
  }
}

function put<T>(map: Map<string, T>, key: string, value: T | null): void {
  if (value === null) map.delete(key);
  else map.set(key, value);
}
