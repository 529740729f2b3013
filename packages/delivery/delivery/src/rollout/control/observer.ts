import { randomHex } from '@skerry/base';
import { timeOfVersion, type RollCall } from '@skerry/delivery-records';
import { stageQueueOf, type BacklogGroup } from '../decisions/backlog.ts';
import { Deadlines, type Patience } from '../decisions/deadlines.ts';
import { Effects } from '../decisions/effects.ts';
import { Stop, superseded } from '../ending/endings.ts';
import { weighEvidence, type Tally, type Verdict } from '../decisions/evidence.ts';
import { RolloutFeed } from '../records/feed.ts';
import type { SelectionRecord, StageRecord, StartRecord } from '../records/formats.ts';
import { isLastStage, situationOf, vacanciesOf, type Situation } from '../decisions/members.ts';
import { findObstacle, obstacleReason } from '../decisions/obstacles.ts';
import { choicesOf, chooseAdditions, isCovered, selectionOf } from '../decisions/selection.ts';
import { sleep, type RolloutStore } from '../records/store.ts';
import { readChanged, readSurvey } from '../fleet/read-instances.ts';

export interface Evidence extends Situation {
  readonly effects: Effects;
  readonly verdict: Verdict;
}

export interface ObserverOptions {
  /** How long an instance may take to respond to a roll call. */
  readonly callMs: number;
  readonly onStage: (stage: StageRecord) => void;
  readonly onTally: (tally: Tally) => void;
  /** Called when members wait for their turn to restart, and again when that queue has changed. */
  readonly onQueue?: (queue: readonly BacklogGroup[]) => void;
  /** Called before instances join a stage that has begun. It can prevent that by throwing. */
  readonly onAdditions: (names: readonly string[]) => void;
}

/**
 * Monitors the current stage, replaces its retired instances, and throws {@link Stop} when the stage fails.
 *
 * The watch (`feed`) only tells the observer when to read. Before a rollout advances, or is aborted because instances
 * are silent, the observer reads the records again.
 */
export class StageObserver {
  readonly feed: RolloutFeed;
  stage: StageRecord = { number: 0, processes: [], total: 0, leftOut: [] };
  readonly #store: RolloutStore;
  readonly #start: StartRecord;
  readonly #options: ObserverOptions;
  readonly #patience: Patience;
  readonly #caller: string;
  #deadlines: Deadlines;
  #effects: Effects;
  /** The regions that confirmed the last probe, and when it ended. */
  #reachable: ReadonlySet<string> | null = null;
  #probedMs = 0;
  /** When the last stage began to wait for an instance that is starting. */
  #startingMs: number | null = null;
  /** The processes that this controller has selected last, and when. */
  #selected: { readonly processes: readonly string[]; readonly atMs: number } | null = null;
  /** The queue that was seen last, and when it is due to be reported. The time is infinite once it has been. */
  #queue = { text: '', dueMs: Number.POSITIVE_INFINITY };

  constructor(store: RolloutStore, start: StartRecord, options: ObserverOptions) {
    const { bakeMs, deadlineMs, changes } = start;
    this.#store = store;
    this.#start = start;
    this.#options = options;
    this.#patience = { bakeMs, deadlineMs, callMs: options.callMs, noticeMs: store.waits.stopNoticeMs };
    this.#caller = randomHex(store.db.runtime.random, 4);
    this.#deadlines = new Deadlines(this.#patience);
    this.#effects = new Effects(start, [], new Map());
    this.feed = new RolloutFeed(store, new Set(changes.map(({ key }) => key)));
  }

  /** Reads the current records, and stops if they end the rollout. It follows another controller that has advanced. */
  async gather(nonce?: string): Promise<Evidence> {
    const [store, start, askedMs] = [this.#store, this.#start, this.nowMs];
    const reachable = await this.#probe();
    const stored = await readChanged(store, start);
    const records = await store.read();
    if (records.open?.id !== start.id) throw new Stop(superseded);
    const obstacle = findObstacle(records, start, stored);
    if (obstacle?.kind === 'hotfix') throw new Stop({ code: 'hotfix', reason: obstacleReason(obstacle) });
    this.#effects = (await readSurvey(store, { records, start, stored, outsiders: [] })).effects;
    const last = records.lastStage(start);
    if (last !== null && last.number > this.stage.number) this.enter(last);
    const evidence = this.#weigh(situationOf(records, start, reachable), nonce, askedMs);
    const { verdict } = evidence;
    if (verdict.kind === 'failed' || verdict.kind === 'missing') throw new Stop(verdict.fault);
    this.#selected = null;
    return (await this.staff(evidence)) ? { ...evidence, verdict: { ...verdict, kind: 'waiting' } } : evidence;
  }

  enter(stage: StageRecord): void {
    this.stage = stage;
    this.#deadlines = new Deadlines(this.#patience);
    this.#options.onStage(stage);
  }

  /** Waits until the feed shows that all instances have baked. */
  async awaitBaked(): Promise<Evidence> {
    for (;;) {
      const evidence = await this.look();
      if (evidence?.verdict.kind === 'passed') return evidence;
    }
  }

  /** Waits until all instances have baked, and have then confirmed that they are alive and healthy (I25). */
  async awaitConfirmed(): Promise<Evidence> {
    for (let wasStalled = false; ;) {
      const baked = await this.awaitBaked();
      const nonce = await this.#callRoll(baked);
      const isPassed = ({ verdict, members }: Evidence): boolean =>
        verdict.kind === 'passed' && members.length === baked.members.length;
      const { seen, hasStalled } = await this.#awaitResponses(nonce);
      if (!isPassed(seen)) continue;
      // A wait for a slow instance or an expiring lease makes the first confirmations stale, so the roll call is repeated.
      if (hasStalled && (!wasStalled || seen.verdict.tally.gone > baked.verdict.tally.gone)) {
        wasStalled = true;
        continue;
      }
      const evidence = await this.gather(nonce);
      if (isPassed(evidence)) return evidence;
      await this.pause();
    }
  }

  /** A large fleet takes a while to respond, so only a long time without any response counts as a stall. */
  async #awaitResponses(nonce: string): Promise<{ readonly seen: Evidence; readonly hasStalled: boolean }> {
    let [count, progressMs, hasStalled] = [0, this.nowMs, false];
    for (;;) {
      const seen = await this.look(nonce);
      hasStalled ||= this.nowMs - progressMs >= this.#store.waits.rollCallStallMs;
      if (seen === null) continue;
      if (seen.verdict.kind !== 'unconfirmed') return { seen, hasStalled };
      const { length } = seen.members.filter(({ report }) => report?.confirms?.includes(nonce) === true);
      if (length > count) [count, progressMs] = [length, this.nowMs];
      // The silent instances may be in a region that was lost.
      if (this.nowMs - progressMs >= this.#store.waits.rollCallStallMs) await this.#probeAgain();
    }
  }

  /** Waits briefly for a change of the records, and acts on it. Returns null if the feed is not up to date. */
  async look(nonce?: string): Promise<Evidence | null> {
    await this.feed.changed(this.#store.waits.deadlineCheckMs);
    if (!this.feed.isLoaded || this.#isFeedCatchingUp) return null;
    const evidence = this.#glance(nonce);
    if (evidence === null || evidence.verdict.kind === 'missing') {
      await this.gather(nonce);
      await this.pause();
      return null;
    }
    const { verdict, members, records } = evidence;
    // A reported failure needs no fresh read.
    if (verdict.kind === 'failed') throw new Stop(verdict.fault);
    this.#options.onTally(verdict.tally);
    this.#reportQueue(evidence);
    if (this.#missingSelections(evidence).size > 0) {
      // An instance of a region that was lost since the last probe must not be selected.
      const reachable = await this.#probe();
      if (this.feed.isLoaded)
        await this.staff({ ...situationOf(records, this.#start, reachable), effects: this.#effects });
      return null;
    }
    if (members.some(({ state }) => state === 'lost')) await this.#probeAgain();
    return evidence;
  }

  /** Writes the selections that are missing. Returns false if there were none. */
  async staff(evidence: Situation & { readonly effects: Effects }): Promise<boolean> {
    const [store, { id }] = [this.#store, this.#start];
    const missing = [...this.#missingSelections(evidence)];
    const selected = new Set(evidence.members.map(({ process }) => process));
    const additions = missing.filter(([process]) => !selected.has(process));
    if (additions.length > 0) this.#options.onAdditions(additions.map(([process, { name }]) => name ?? process));
    for (const chunk of store.batchesOf(missing)) {
      const then = chunk.map(([process, one]) => ({ set: store.keys.selection(process), value: JSON.stringify(one) }));
      if (!(await store.write({ if: store.stillOpen(id), then }))) throw new Stop(superseded);
    }
    if (missing.length > 0) this.#selected = { processes: missing.map(([process]) => process), atMs: this.nowMs };
    return missing.length > 0;
  }

  /** Keeps a feed that lags, or a region that is lost, from causing a busy loop of reads. */
  pause(): Promise<void> {
    return sleep(this.#store.db, this.#store.waits.pollMs, this.#store.options.signal);
  }

  get nowMs(): number {
    return this.#store.db.runtime.nowMs();
  }

  /** An instance also waits for a moment if a slot is free, so only a queue that lasts is reported. */
  #reportQueue(situation: Situation): void {
    const queue = stageQueueOf(situation);
    const text = JSON.stringify(queue);
    if (text !== this.#queue.text) this.#queue = { text, dueMs: this.nowMs + this.#store.waits.pollMs };
    if (queue.length === 0 || this.nowMs < this.#queue.dueMs) return;
    this.#queue.dueMs = Number.POSITIVE_INFINITY;
    this.#options.onQueue?.(queue);
  }

  /** Evaluates the stage from the feed alone. Returns null if the decision needs a fresh read. */
  #glance(nonce: string | undefined): Evidence | null {
    const [{ records, storedKeys }, start] = [this.feed, this.#start];
    if (records.open?.id !== start.id || records.lastStage(start)?.number !== this.stage.number) return null;
    if (findObstacle(records, start, storedKeys)?.kind === 'hotfix') return null;
    if (this.#selected !== null) return null;
    if (!records.instances.every((report) => this.#effects.knows(report))) return null;
    const situation = situationOf(records, start, this.#reachable);
    if (situation.members.some(({ report, selection }) => report !== undefined && selection === undefined)) return null;
    return this.#weigh(situation, nonce, this.nowMs);
  }

  /** The feed has not yet shown this controller's own selections. Waiting for it costs less than reading the whole fleet's records. */
  get #isFeedCatchingUp(): boolean {
    const [{ records }, { id }] = [this.feed, this.#start];
    const { processes = [], atMs = 0 } = this.#selected ?? {};
    const isUrgent = records.hasEnded(id) || records.failures(id).length > 0;
    const lacksOne = processes.some((process) => records.selections.get(process)?.id !== id);
    if (!lacksOne) this.#selected = null;
    return lacksOne && !isUrgent && this.nowMs - atMs < this.#store.waits.feedLagMs;
  }

  #weigh(situation: Situation, nonce: string | undefined, atMs: number): Evidence {
    const deadlines = this.#deadlines;
    deadlines.observe(situation.members, situation.records.instances, this.nowMs);
    const verdict = weighEvidence(situation, { nonce, isOverdue: (member) => deadlines.isOverdue(member, atMs) });
    const isEarly =
      verdict.kind === 'passed' && (this.#expectsReplacement(situation) || this.#expectsCoverage(situation));
    return { ...situation, effects: this.#effects, verdict: isEarly ? { ...verdict, kind: 'waiting' } : verdict };
  }

  /**
   * True if a replacement for a stopped member may still be starting. The stage waits for it, because a change that
   * keeps stopping its instance could otherwise pass between two restarts.
   */
  #expectsReplacement(situation: Situation): boolean {
    const { records } = situation;
    const probedMs = timeOfVersion(records.version(records.keys.probe) ?? '');
    return vacanciesOf(situation).some((member) => {
      // The stop can be much older than this controller, for example after a hold.
      const notice = records.version(records.keys.stopped(member.process));
      const ageMs = Math.max(
        this.#deadlines.absentMs(member, this.nowMs),
        notice === null ? 0 : probedMs - timeOfVersion(notice),
      );
      // If a replacement has stopped too, the wait is longer, because supervisors delay repeated restarts.
      const waitMs = member.selection?.replaces === undefined ? this.#startMsMax : this.#start.deadlineMs;
      return member.state === 'stopped' && ageMs < waitMs + this.#deadlines.firstStartMs;
    });
  }

  /** The last stage waits a moment if the only instance for a key is starting. */
  #expectsCoverage(situation: Situation): boolean {
    if (!isLastStage(situation) || isCovered(situation, this.#effects)) return false;
    const { uncovered, starting } = choicesOf(situation, this.#effects);
    const isNeeded = starting.some(({ indexes }) => indexes.some((index) => uncovered.has(index)));
    const waitMs = this.#startMsMax + this.#deadlines.firstStartMs;
    return isNeeded && this.nowMs - (this.#startingMs ??= this.nowMs) < waitMs;
  }

  /** How long a stage waits for an instance to start. */
  get #startMsMax(): number {
    return Math.min(this.#start.deadlineMs, this.#store.waits.instanceStartMs);
  }

  /** A member lacks its selection if the stage has just begun, or if a concurrent rollout that lost has replaced it. */
  #missingSelections(evidence: Situation & { readonly effects: Effects }): Map<string, SelectionRecord> {
    const { records, start, members, effects } = evidence;
    const missing = chooseAdditions(evidence, effects);
    for (const { process, report, selection, state, name, region } of members) {
      const isExpiring = selection?.stopped !== true && records.notices.get(process)?.rollout !== start.id;
      if (state === 'stopped' && isExpiring) {
        const unwritten = { id: start.id, stage: this.stage.number, name, region: region ?? '', runs: '' };
        missing.set(process, { ...(selection ?? unwritten), stopped: true });
      } else if (report !== undefined && selection === undefined)
        missing.set(process, selectionOf(evidence, { report, indexes: effects.predicted(report) }));
    }
    return missing;
  }

  /** Writes a roll call, which asks the members to confirm their health, and returns its nonce. */
  async #callRoll({ members }: Situation): Promise<string> {
    const [store, { id }] = [this.#store, this.#start];
    const call: RollCall = { nonce: randomHex(store.db.runtime.random, 4) };
    const then = [{ set: store.keys.rollCall(id, this.#caller), value: JSON.stringify(call) }];
    const canRespond = members.some(({ report }) => report !== undefined);
    if (canRespond && !(await store.write({ if: store.stillOpen(id), then }))) throw new Stop(superseded);
    this.#deadlines.calledMs = this.nowMs;
    this.feed.wake();
    return call.nonce;
  }

  async #probeAgain(): Promise<void> {
    if (this.nowMs - this.#probedMs >= this.#store.waits.probeIntervalMs) await this.#probe();
  }

  async #probe(): Promise<ReadonlySet<string>> {
    this.#reachable = await this.#store.probe();
    this.#probedMs = this.nowMs;
    return this.#reachable;
  }
}
