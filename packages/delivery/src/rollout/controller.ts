import { SkerryError } from '@skerry/client';
import { reportLeaseMs } from '@skerry/protocol';
import { obstacleReason, supersededReason, writeAbort, writePromotion, type AbortCause } from './endings.ts';
import { findObstacle, weighEvidence, type Tally, type Verdict } from './evidence.ts';
import { RolloutFeed } from './feed.ts';
import type { SelectionRecord, StageRecord, StartRecord } from './formats.ts';
import { conclude, requireOpen, type RolloutOutcome } from './outcome.ts';
import type { RolloutRecords } from './records.ts';
import { chooseStage, namesakesOf, untestedKeys } from './selection.ts';
import { RolloutRefusal, RolloutStore, sleep, type RolloutClient, type RolloutOptions } from './store.ts';

/**
 * `stage`: it has begun. `tally`: its instances have changed. `gate`: the gate is running. `passed`: the stage is complete.
 * `namesakes`: instances share a name, so the next stage waits until the reports of restarted ones have expired.
 */
export interface RolloutProgress extends Tally {
  readonly event: 'stage' | 'tally' | 'gate' | 'passed' | 'namesakes';
  readonly stage: number;
  readonly stageCount: number;
  /** The number of instances among which the stage chose. */
  readonly total: number;
  readonly leftOut: readonly string[];
}

/** Resolves to null if the stage may pass, and otherwise to the reason. It must stop when the signal aborts. */
export type Gate = (call: {
  readonly id: string;
  readonly stage: number;
  readonly signal: AbortSignal;
}) => Promise<string | null>;

export interface RunOptions extends RolloutOptions {
  /** The rollout to run. The default is the open one. */
  readonly id?: string;
  readonly gate?: Gate;
  readonly onProgress?: (progress: RolloutProgress) => void;
}

/** Runs a rollout from its current stage until it ends or is held. If the call rejects, the rollout stays in its stage. */
export async function runRollout(db: RolloutClient, prefix: string, options: RunOptions = {}): Promise<RolloutOutcome> {
  const store = new RolloutStore(db, prefix, options);
  const records = await store.read();
  const start = (options.id === undefined ? null : records.start(options.id)) ?? requireOpen(records);
  if (start.id !== (options.id ?? start.id)) throw new RolloutRefusal(supersededReason);
  if (start.hasGate && options.gate === undefined)
    throw new RolloutRefusal(`the rollout of ${prefix} has a gate, whose command is not stored; pass --gate again`);
  return new Controller(store, start, options).run();
}

/** A region needs a moment to expire a lease, and the others to learn of that. */
const expiryMarginMs = 2_000;

/** Ends the controller's work with an abort, unless the rollout has ended already. */
class Stop extends Error {
  readonly abort: AbortCause;

  constructor(abort: AbortCause) {
    super(abort.reason);
    this.abort = abort;
  }
}

/** The feed only says when to look. Every step forward rests on a fresh read, and is written on the condition that the rollout is open. */
class Controller {
  readonly #store: RolloutStore;
  readonly #start: StartRecord;
  readonly #options: RunOptions;
  readonly #feed: RolloutFeed;
  #stage: StageRecord = { number: 0, processes: [], total: 0, leftOut: [] };
  /** When the stage is overdue, on this process's clock. A controller that resumes a stage gives it the whole deadline again. */
  #dueMs: number;
  /** The regions that confirmed the last probe. */
  #reachable: ReadonlySet<string> | null = null;
  /** The processes whose reports have outlasted a wait for namesakes. */
  readonly #proven = new Set<string>();
  #shownTally = '';
  #untested: readonly string[] = [];

  constructor(store: RolloutStore, start: StartRecord, options: RunOptions) {
    this.#store = store;
    this.#start = start;
    this.#options = options;
    this.#dueMs = this.#nowMs + start.deadlineMs;
    this.#feed = new RolloutFeed(store, new Set(start.changes.map(({ key }) => key)));
  }

  async run(): Promise<RolloutOutcome> {
    try {
      await this.#advance().catch((error: unknown) => {
        if (!(error instanceof Stop)) throw error;
        return writeAbort(this.#store, this.#start.id, { ...error.abort, stage: this.#stage.number });
      });
      return await conclude(this.#store, this.#start, { untested: this.#untested, followed: this.#feed.records });
    } finally {
      this.#feed.close();
    }
  }

  async #advance(): Promise<void> {
    const { gate } = this.#options;
    let evidence = await this.#gather();
    if (this.#stage.number === 0 && (await this.#awaitNamesakes(evidence))) evidence = await this.#gather();
    if (this.#stage.number === 0) await this.#beginNextStage(evidence);
    for (;;) {
      evidence = await this.#awaitHealthy();
      const { number } = this.#stage;
      if (number < this.#start.stages.length && (await this.#awaitNamesakes(evidence))) {
        evidence = await this.#awaitHealthy();
        if (this.#stage.number !== number) continue;
      }
      if (gate !== undefined) {
        this.#report('gate', evidence.verdict.tally);
        await this.#runGate(gate);
        evidence = await this.#awaitHealthy();
        if (this.#stage.number !== number) continue;
      }
      this.#report('passed', evidence.verdict.tally);
      if (this.#stage.number < this.#start.stages.length) await this.#beginNextStage(evidence);
      else return this.#finish(evidence);
    }
  }

  /** Reads the current records, and stops if they end the rollout. It follows another controller that has advanced. */
  async #gather(): Promise<Evidence> {
    const [store, start] = [this.#store, this.#start];
    const isPastDue = this.#nowMs >= this.#dueMs;
    const reachable = await store.probe();
    this.#reachable = reachable;
    const stored = await store.readKeys(start.changes.map(({ key }) => key));
    const records = await store.read();
    if (records.open?.id !== start.id) throw new Stop({ reason: supersededReason });
    const obstacle = findObstacle(records, start, stored);
    if (obstacle?.kind === 'hotfix') throw new Stop({ reason: obstacleReason(obstacle) });
    const last = records.lastStage(start);
    const hasAdvanced = last !== null && last.number > this.#stage.number;
    if (hasAdvanced) this.#enter(last);
    const verdict = weighEvidence(records, { start, isOverdue: isPastDue && !hasAdvanced, reachable });
    stopIfFailed(verdict);
    await this.#select(records);
    return { records, reachable, verdict };
  }

  /**
   * A restarted instance has two reports until the old one expires, and selecting that one would abort the rollout. Several live processes
   * can share a name too, so only the lease's TTL tells the cases apart. Returns false if there was nothing to wait for.
   */
  async #awaitNamesakes({ records, reachable, verdict }: Evidence): Promise<boolean> {
    const unproven = namesakesOf(records).filter(
      ({ process, region }) => reachable.has(region) && !this.#proven.has(process),
    );
    if (unproven.length === 0) return false;
    this.#report('namesakes', verdict.tally);
    for (const { process } of unproven) this.#proven.add(process);
    const feed = this.#feed;
    for (const dueMs = this.#nowMs + reportLeaseMs + expiryMarginMs; this.#nowMs < dueMs;) {
      await feed.changed(Math.min(dueMs - this.#nowMs, this.#retryMs));
      if (!feed.isLoaded) continue;
      const hasEnded = feed.records.hasEnded(this.#start.id) || feed.records.failures(this.#start.id).length > 0;
      if (hasEnded || !namesakesOf(feed.records).some(({ region }) => reachable.has(region))) break;
    }
    return true;
  }

  async #beginNextStage({ records, reachable }: Evidence): Promise<void> {
    const [store, start] = [this.#store, this.#start];
    const stage = chooseStage(records, { start, number: this.#stage.number + 1, reachable });
    if (typeof stage === 'string') throw new Stop({ reason: stage });
    const key = store.keys.stage(start.id, stage.number);
    const conditions = [...store.stillOpen(start.id), { key, version: null }];
    if (await store.write({ if: conditions, then: [{ set: key, value: JSON.stringify(stage) }] })) {
      this.#enter(stage);
      await this.#select(records);
    } else await this.#gather();
  }

  #enter(stage: StageRecord): void {
    this.#stage = stage;
    this.#dueMs = this.#nowMs + this.#start.deadlineMs;
    const selected = stage.processes.length;
    this.#report('stage', { selected, healthy: 0, pending: selected, gone: 0 });
  }

  /** A selection is missing if a controller died after it wrote the stage, or if a concurrent rollout that lost has replaced it. */
  #unselected(records: RolloutRecords): string[] {
    const isMissing = (process: string): boolean => records.selections.get(process)?.id !== this.#start.id;
    return this.#stage.processes.filter((process) => records.reports.has(process) && isMissing(process));
  }

  async #select(records: RolloutRecords): Promise<void> {
    const [store, { id }] = [this.#store, this.#start];
    for (const chunk of store.batchesOf(this.#unselected(records))) {
      const writes = chunk.map((process) => {
        const { name = process, region = '' } = records.reports.get(process) ?? {};
        const selection: SelectionRecord = { id, stage: this.#stage.number, name: name.slice(0, 256), region };
        return { set: store.keys.selection(process), value: JSON.stringify(selection) };
      });
      if (!(await store.write({ if: store.stillOpen(id), then: writes }))) throw new Stop({ reason: supersededReason });
    }
  }

  async #awaitHealthy(): Promise<Evidence> {
    for (;;) {
      await this.#feed.changed(Math.min(this.#dueMs - this.#nowMs, this.#retryMs));
      if (this.#glance() === 'waiting' && this.#nowMs < this.#dueMs) continue;
      const evidence = await this.#gather();
      if (evidence.verdict.kind === 'passed') return evidence;
      await this.#pause();
    }
  }

  /** What the feed suggests. `unclear` needs a fresh read. A reported failure needs none, and stops the rollout. */
  #glance(): 'passed' | 'waiting' | 'unclear' {
    const [{ records, storedKeys, isLoaded }, start] = [this.#feed, this.#start];
    if (!isLoaded) return 'waiting';
    if (records.open?.id !== start.id || records.lastStage(start)?.number !== this.#stage.number) return 'unclear';
    if (findObstacle(records, start, storedKeys)?.kind === 'hotfix') return 'unclear';
    const verdict = weighEvidence(records, { start, isOverdue: false, reachable: null });
    if (verdict.kind === 'failed') stopIfFailed(verdict);
    if (JSON.stringify(verdict.tally) !== this.#shownTally) this.#report('tally', verdict.tally);
    if (verdict.kind !== 'passed' && verdict.kind !== 'waiting') return 'unclear';
    if (this.#unselected(records).length > 0) return 'unclear';
    // The instances of a lost region stay pending for good. If they are tolerated, the stage need not wait for its deadline.
    const { kind } = weighEvidence(records, { start, isOverdue: false, reachable: this.#reachable });
    return kind === 'passed' ? kind : verdict.kind;
  }

  async #runGate(gate: Gate): Promise<void> {
    const { id, deadlineMs } = this.#start;
    const stop = new AbortController();
    const dueMs = this.#nowMs + deadlineMs;
    const result: { problem?: string | null } = {};
    const done = gate({ id, stage: this.#stage.number, signal: stop.signal })
      .catch(String)
      .then((problem) => {
        result.problem = problem;
        this.#feed.wake();
      });
    try {
      while (result.problem === undefined) {
        if (this.#nowMs >= dueMs) throw new Stop({ reason: `the gate did not finish within ${deadlineMs} ms` });
        await this.#feed.changed(dueMs - this.#nowMs);
        if (this.#glance() === 'unclear') await this.#gather().then(() => this.#pause());
      }
      if (result.problem !== null) throw new Stop({ reason: `the gate failed: ${result.problem}` });
    } finally {
      stop.abort();
      await done;
    }
  }

  async #finish(first: Evidence): Promise<void> {
    const [store, start] = [this.#store, this.#start];
    const dueMs = this.#nowMs + start.deadlineMs;
    this.#untested = untestedKeys(first.records, start);
    if (start.hold) {
      const held = { if: store.stillOpen(start.id), then: [{ set: store.keys.held(start.id), value: '{}' }] };
      if (!(await store.write(held))) throw new Stop({ reason: supersededReason });
      return;
    }
    for (let { records } = first; ; { records } = await this.#awaitHealthy()) {
      const result = await writePromotion(store, records, start);
      if (result === 'promoted') return;
      if (result === 'changed') continue;
      if (result.kind === 'hotfix') throw new Stop({ reason: obstacleReason(result) });
      if (this.#nowMs >= dueMs) throw new SkerryError({ code: 'TIMEOUT', detail: obstacleReason(result) });
      await this.#pause();
    }
  }

  #report(event: RolloutProgress['event'], tally: Tally): void {
    const { number, total, leftOut } = this.#stage;
    this.#shownTally = JSON.stringify(tally);
    this.#options.onProgress?.({
      event,
      stage: number,
      stageCount: this.#start.stages.length,
      total,
      leftOut,
      ...tally,
    });
  }

  /** Keeps a feed that lags, or a region that is lost, from causing a busy loop of reads. */
  #pause(): Promise<void> {
    return sleep(this.#store.db, this.#retryMs, this.#options.signal);
  }

  get #retryMs(): number {
    return this.#store.confirmMs / 10;
  }

  get #nowMs(): number {
    return this.#store.db.runtime.nowMs();
  }
}

interface Evidence {
  readonly records: RolloutRecords;
  readonly reachable: ReadonlySet<string>;
  readonly verdict: Verdict;
}

function stopIfFailed(verdict: Verdict): void {
  if (verdict.kind !== 'failed' && verdict.kind !== 'missing') return;
  const { instance } = verdict;
  throw new Stop({ reason: `${instance.name} failed: ${instance.reason}`, instance });
}
