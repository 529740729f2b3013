import { utf8Encode } from '@skerry/base';
import { SkerryError } from '@skerry/client';
import { encodeIndexes, timeOfVersion } from '@skerry/delivery-records';
import type { Head } from '../starting/abandoned.ts';
import type { BacklogGroup } from '../decisions/backlog.ts';
import { expiryMs } from '../decisions/deadlines.ts';
import type { Indexes } from '../decisions/effects.ts';
import { Stop, superseded, writeAbort, writePromotion } from '../ending/endings.ts';
import type { Tally } from '../decisions/evidence.ts';
import { stageSize, type HoldRecord, type StartRecord } from '../records/formats.ts';
import { confirmedChanges, ungatedKeys, untestedFault } from '../decisions/gaps.ts';
import { Heartbeat } from './heartbeat.ts';
import { situationOf } from '../decisions/members.ts';
import { StageObserver, type Evidence } from './observer.ts';
import { obstacleReason } from '../decisions/obstacles.ts';
import { conclude, requireOpen, type RolloutOutcome } from '../status/outcome.ts';
import { readProof, type Proof } from '../fleet/promotion-evidence.ts';
import { RolloutRefusal, type AbortReason } from '../records/reasons.ts';
import type { RolloutRecords } from '../records/records.ts';
import { RuleWatch } from './rule-watch.ts';
import { chooseStage, namesakesOf } from '../decisions/selection.ts';
import { RolloutStore, type RolloutClient, type RolloutOptions } from '../records/store.ts';

/**
 * A progress report of a controller. `event` is one of:
 * - `stage`: a stage has begun.
 * - `tally`: the counts of the stage's instances have changed.
 * - `added`: instances have joined the stage, usually to replace ones that stopped.
 * - `queue`: instances of the stage wait for their turn to restart, or that queue has changed.
 * - `gate`: the gate is running.
 * - `passed`: the stage is complete.
 * - `protection`: the stages have passed, but a protection requires the rollout to last longer.
 * - `namesakes`: instances share a name, so the next stage waits until the reports of restarted ones have expired.
 * - `shared`: another controller has a heartbeat. If it is alive, either controller can advance the rollout.
 */
export interface RolloutProgress extends Tally {
  readonly event: 'stage' | 'tally' | 'added' | 'queue' | 'gate' | 'passed' | 'protection' | 'namesakes' | 'shared';
  readonly stage: number;
  readonly stageCount: number;
  /** The number of instances among which the stage chose. */
  readonly total: number;
  readonly leftOut: readonly string[];
  /** For `added`, the names of the instances. */
  readonly added: readonly string[];
  /** For `queue`, the instances of the stage that wait, and the instances that hold the slots. */
  readonly queue?: readonly BacklogGroup[];
  /** For `protection`, how long the controller waits. */
  readonly waitMs?: number;
}

/** Resolves to null if the stage may pass, and otherwise to the reason. It must stop when the signal aborts. */
export type Gate = (call: {
  readonly id: string;
  readonly stage: number;
  /** The distinct names of the instances that have baked the candidate. It is empty if the change affects none. */
  readonly instances: readonly string[];
  /** When the stage began, in milliseconds since the Unix epoch. A stage that added no instance continues the one before it. */
  readonly stageStartMs: number;
  readonly signal: AbortSignal;
}) => Promise<string | null>;

export interface RunOptions extends RolloutOptions {
  /** The rollout to run. The default is the open one. */
  readonly id?: string;
  readonly gate?: Gate;
  /** Replaces the deadline that the rollout was started with. */
  readonly deadlineMs?: number;
  /** The commit of this run. If the rollout fails, running that commit again retries it. */
  readonly head?: Pick<Head, 'hash'> | undefined;
  readonly onProgress?: (progress: RolloutProgress) => void;
  /** Called as soon as the rollout is aborted. The outcome follows seconds later, when the instances have reported their return. */
  readonly onAbort?: (reason: AbortReason | undefined) => void;
}

/** Runs a rollout from its current stage until it ends or is held. If the call rejects, the rollout stays in its stage. */
export async function runRollout(db: RolloutClient, prefix: string, options: RunOptions = {}): Promise<RolloutOutcome> {
  const store = new RolloutStore(db, prefix, options);
  const records = await store.read({ withReports: false });
  const start = (options.id === undefined ? null : records.start(options.id)) ?? requireOpen(records);
  if (start.id !== (options.id ?? start.id)) throw new RolloutRefusal(superseded.code, superseded.reason);
  if (start.hasGate && options.gate === undefined)
    throw new RolloutRefusal(
      'invalid',
      `the rollout of ${prefix} has a gate, whose command is not stored; pass --gate again`,
    );
  const { deadlineMs = start.deadlineMs } = options;
  return new Controller(store, { ...start, deadlineMs }, options).run({ isShared: records.hasHeartbeat(start.id) });
}

/** Takes a rollout through its stages. Each step is written on the condition that the rollout is open. */
class Controller {
  readonly #store: RolloutStore;
  readonly #start: StartRecord;
  readonly #options: RunOptions;
  readonly #observer: StageObserver;
  readonly #rules: RuleWatch;
  /** The processes that share a name with another, and for which the controller has already waited one lease TTL. */
  readonly #proven = new Set<string>();
  #tally: Tally = { selected: 0, healthy: 0, pending: 0, waiting: 0, gone: 0, stopped: 0 };
  #proof: Proof | undefined;
  /** The changes that instances had baked when the gate last ran. Null without a gate. */
  #gated: Indexes | null = null;

  constructor(store: RolloutStore, start: StartRecord, options: RunOptions) {
    this.#store = store;
    this.#start = start;
    this.#options = options;
    this.#rules = new RuleWatch(store, start);
    this.#observer = new StageObserver(store, start, {
      callMs: Math.max(expiryMs, start.deadlineMs - start.bakeMs),
      onStage: (stage) => {
        const selected = stageSize(stage);
        const { stopped } = this.#tally;
        this.#report('stage', { selected, healthy: 0, pending: selected, waiting: 0, gone: 0, stopped });
      },
      onTally: (tally) => JSON.stringify(tally) === JSON.stringify(this.#tally) || this.#report('tally', tally),
      onAdditions: (names) => this.#report('added', this.#tally, { added: names }),
      onQueue: (queue) => this.#report('queue', this.#tally, { queue }),
    });
  }

  async run({ isShared }: { readonly isShared: boolean }): Promise<RolloutOutcome> {
    const { feed } = this.#observer;
    try {
      if (isShared) this.#report('shared', this.#tally);
      await this.#attend();
      return await conclude(this.#store, this.#start, { proof: this.#proof, followed: feed.records });
    } finally {
      feed.close();
    }
  }

  async #attend(): Promise<void> {
    const [store, { id }] = [this.#store, this.#start];
    const heartbeat = new Heartbeat(store, id);
    void this.#rules.poll((error) => this.#observer.feed.fail(error));
    try {
      await this.#advance();
    } catch (error) {
      if (!(error instanceof Stop)) throw error;
      const { head } = this.#options;
      const stage = this.#observer.stage.number;
      const isWritten = await writeAbort(store, id, { ...error.abort, stage, ...(head && { commit: head.hash }) });
      const { records } = this.#observer.feed;
      const abort = isWritten ? error.abort : records.promotion(id) === null ? records.abort(id) : null;
      if (abort !== null) this.#options.onAbort?.(abort.code);
    } finally {
      this.#rules.stop();
      await heartbeat.stop();
    }
  }

  async #advance(): Promise<void> {
    const observer = this.#observer;
    let evidence = await observer.gather();
    if (observer.stage.number === 0 && (await this.#awaitNamesakes(evidence))) evidence = await observer.gather();
    if (observer.stage.number === 0) await this.#beginNextStage(evidence);
    for (;;) {
      evidence = await observer.awaitBaked();
      const { number } = observer.stage;
      const isLast = number >= this.#start.stages.length;
      if (!isLast && (await this.#awaitNamesakes(evidence))) evidence = await observer.awaitBaked();
      evidence = await this.#pass(evidence, number);
      // Another controller has advanced meanwhile.
      if (observer.stage.number !== number) continue;
      this.#report('passed', evidence.verdict.tally);
      if (isLast) return this.#finish(evidence);
      await this.#beginNextStage(evidence);
    }
  }

  /**
   * Runs the gate, and then the roll call, in which the instances confirm their health. The gate runs again if an
   * instance has joined meanwhile that runs a changed key which the gate has not covered.
   */
  async #pass(baked: Evidence, number: number): Promise<Evidence> {
    const [{ gate }, observer] = [this.#options, this.#observer];
    for (let evidence = baked; ;) {
      if (gate !== undefined && observer.stage.number === number) await this.#runGate(gate, evidence);
      evidence = await observer.awaitConfirmed();
      if (observer.stage.number !== number || !this.#needsGate(evidence)) return evidence;
    }
  }

  #needsGate(evidence: Evidence): boolean {
    return this.#gated !== null && ungatedKeys(evidence, evidence.effects, this.#gated).length > 0;
  }

  /**
   * An instance that crashed and restarted has two reports until the old one expires, and selecting that one would abort the rollout.
   * Several live processes can share a name too, so only the lease's TTL tells the cases apart. Returns false if there was no need to wait.
   */
  async #awaitNamesakes({ records, reachable, verdict }: Evidence): Promise<boolean> {
    const observer = this.#observer;
    const { feed } = observer;
    const presentIn = (known: RolloutRecords): string[] => namesakesOf(known, reachable).map(({ process }) => process);
    const unproven = presentIn(records).filter((process) => !this.#proven.has(process));
    if (unproven.length === 0) return false;
    this.#report('namesakes', verdict.tally);
    for (const process of unproven) this.#proven.add(process);
    for (const dueMs = observer.nowMs + expiryMs; observer.nowMs < dueMs;) {
      await feed.changed(Math.min(dueMs - observer.nowMs, this.#store.waits.deadlineCheckMs));
      if (!feed.isLoaded) continue;
      const hasEnded = feed.records.hasEnded(this.#start.id) || feed.records.failures(this.#start.id).length > 0;
      if (hasEnded || presentIn(feed.records).length === 0) break;
    }
    return true;
  }

  async #beginNextStage(evidence: Evidence): Promise<void> {
    const [store, start, observer] = [this.#store, this.#start, this.#observer];
    const { records, reachable, effects } = evidence;
    await this.#rules.requireNextStage();
    const stage = chooseStage(evidence, effects, observer.stage.number + 1);
    if ('code' in stage) throw new Stop(stage);
    const [key, value] = [store.keys.stage(start.id, stage.number), JSON.stringify(stage)];
    if (
      !(await store.write({ if: [...store.stillOpen(start.id), { key, version: null }], then: [{ set: key, value }] }))
    )
      return void (await observer.gather());
    observer.enter(stage);
    records.take(key, { value: utf8Encode(value), version: '' });
    await observer.staff({ ...situationOf(records, start, reachable), effects });
  }

  async #runGate(gate: Gate, evidence: Evidence): Promise<void> {
    const { records, members, verdict, effects } = evidence;
    this.#gated = [...confirmedChanges(evidence, effects)];
    // The gate would have no instance to judge. It runs if one joins later.
    if (this.#start.mayBeEmpty === true && members.length === 0) return;
    const [{ id, deadlineMs }, observer] = [this.#start, this.#observer];
    const { number: stage } = observer.stage;
    this.#report('gate', verdict.tally);
    const healthy = members.filter(({ state }) => state === 'healthy');
    const names = healthy.map(({ name }) => name);
    // The gate gets the start time of the last stage that added a healthy instance. A stage that adds none ends
    // immediately, which would leave the gate an empty time range to query.
    const baked = healthy.reduce((latest, { selection }) => Math.max(latest, selection?.stage ?? 0), 0) || stage;
    const stageStartMs = timeOfVersion(records.version(records.keys.stage(id, baked)) ?? '');
    const stop = new AbortController();
    const dueMs = observer.nowMs + deadlineMs;
    const result: { problem?: string | null } = {};
    const done = gate({ id, stage, instances: [...new Set(names)].sort(), stageStartMs, signal: stop.signal })
      .catch(String)
      .then((problem) => {
        result.problem = problem;
        observer.feed.wake();
      });
    try {
      while (result.problem === undefined) {
        if (observer.nowMs >= dueMs)
          throw new Stop({ code: 'gate-timeout', reason: `the gate did not finish within ${deadlineMs} ms` });
        await observer.look();
      }
      if (result.problem !== null)
        throw new Stop({ code: 'gate-failed', reason: `the gate failed: ${result.problem}` });
    } finally {
      stop.abort();
      await done;
    }
  }

  async #finish(first: Evidence): Promise<void> {
    const [store, start, observer] = [this.#store, this.#start, this.#observer];
    const remainingMs = await this.#rules.remainingMs(first.records);
    const lasted = start.hold || remainingMs <= 0 ? first : await this.#outlast(remainingMs);
    let dueMs = observer.nowMs + start.deadlineMs;
    for (let evidence = lasted; ; evidence = await observer.awaitConfirmed()) {
      if (this.#needsGate(evidence)) evidence = await this.#pass(evidence, observer.stage.number);
      const { gaps } = (this.#proof = await readProof(store, evidence));
      if (start.hold) {
        const record: HoldRecord = this.#gated === null ? {} : { gated: encodeIndexes(this.#gated) };
        const held = {
          if: store.stillOpen(start.id),
          then: [{ set: store.keys.held(start.id), value: JSON.stringify(record) }],
        };
        if (!(await store.write(held))) throw new Stop(superseded);
        return;
      }
      const fault = untestedFault(start.untested, gaps);
      if (fault !== null) throw new Stop(fault);
      const remarks = gaps.keys.length === 0 ? {} : { untested: gaps.keys };
      const result = await writePromotion(store, evidence, remarks).catch(passingRefusal);
      if (result === 'promoted') return;
      if (result === 'changed') continue;
      if (result instanceof SkerryError) {
        const { remainingMs: lateMs } = result.details;
        if (lateMs === undefined && observer.nowMs >= dueMs) throw result;
        await (lateMs === undefined ? observer.pause() : this.#outlast(lateMs));
        dueMs += lateMs ?? 0;
        continue;
      }
      if (result.kind === 'hotfix') throw new Stop({ code: 'hotfix', reason: obstacleReason(result) });
      if (observer.nowMs >= dueMs) throw new SkerryError({ code: 'TIMEOUT', detail: obstacleReason(result) });
      await observer.pause();
    }
  }

  /** Keeps watching the last stage for the time that a protection requires. The gate and the roll call then run again. */
  async #outlast(waitMs: number): Promise<Evidence> {
    const observer = this.#observer;
    this.#report('protection', this.#tally, { waitMs });
    for (const dueMs = observer.nowMs + waitMs; observer.nowMs < dueMs;) await observer.look();
    return this.#pass(await observer.awaitBaked(), observer.stage.number);
  }

  #report(event: RolloutProgress['event'], tally: Tally, details: Partial<RolloutProgress> = {}): void {
    const { number: stage, total, leftOut } = this.#observer.stage;
    this.#tally = tally;
    this.#options.onProgress?.({
      event,
      stage,
      stageCount: this.#start.stages.length,
      total,
      leftOut,
      added: [],
      ...tally,
      ...details,
    });
  }
}

/**
 * The node has the last word on rules, because its clock and its rules may differ from those that the controller has read. Returns a
 * refusal that the controller can wait out: the promotion is too early, or the node knows of a failure that the feed will show.
 */
function passingRefusal(error: unknown): SkerryError {
  if (!(error instanceof SkerryError)) throw error;
  if (error.code === 'FROZEN') throw new Stop({ code: 'frozen', reason: error.detail });
  if (error.code === 'PROTECTED' && ['too-early', 'failed'].includes(error.details.reason ?? '')) return error;
  throw error;
}
