import { compareText } from '@skerry/base';
import { effectiveChanges, encodeIndexes, reportLeaseMs, type RolloutStart } from '@skerry/delivery-records';
import { readsOf, type Layered } from './stored-versions.ts';
import type { LayerState } from './store-state.ts';
import type { Effect, Overrides } from './version.ts';

/*
 * Decides which values of a candidate an instance runs in place of the stored ones (I22, I23). This is a state machine without I/O.
 * Every record and every watched prefix arrives through its own watch, so no order between them is assumed.
 */

/** What has arrived of one rollout. */
export interface RolloutView {
  /** The rollout's start record, which holds the candidate. Null if it has not arrived yet, or was deleted. */
  readonly start: RolloutStart | null;
  readonly startVersion: string;
  readonly isAborted: boolean;
  readonly isPromoted: boolean;
  /** Some instance has stored a failure, possibly this one before a restart. */
  readonly hasFailed: boolean;
  /** The nonces of the latest roll calls, with which controllers request a fresh health check. */
  readonly nonces: readonly string[];
}

interface Change {
  readonly key: string;
  readonly bytes: Uint8Array | null;
  readonly replaces: string | null;
  /** The index of the change in the rollout's start record. */
  readonly index: number;
  /** What the key held when the trial began, as {@link storedBytes} returns it. */
  readonly before: Uint8Array | null | undefined;
}

/** A candidate that the instance has begun to run. */
export interface Trial {
  readonly id: string;
  readonly bakeMs: number;
  /** The candidate's changes to the keys that this instance reads. */
  readonly changes: readonly Change[];
  /** The number of changes in the whole candidate, including those to keys that this instance does not read. */
  readonly changeCount: number;
  readonly includeUnhealthy: boolean;
  /** The changes that no later layer hides. The field is recomputed when stored values change, until the trial ends. */
  effect: Effect;
  /** A key that the candidate must not change, because it lies outside the rollout's prefix. */
  readonly foreignKey: string | null;
  readonly startVersion: string;
  readonly selectedMs: number;
  /** The keys whose stored value was seen to change to the candidate's value or, after the promotion, to a newer one. */
  readonly landed: Set<string>;
  /** When the rollout was seen to end. Null while it is open. */
  endedMs: number | null;
}

/** How long a candidate outlasts a rollout that ended without an abort or a promotion, either of which may still be on its way. */
export const outcomeWaitMs = 10_000;
/**
 * Replaces {@link outcomeWaitMs} if a promotion is likely, because a key already holds the candidate's value. It also
 * limits the wait for a promoted key that may have been written and deleted again while a watch was restarting.
 */
export const promotionWaitMs = 60_000;
const finishedMax = 100;

export class Candidates {
  readonly #prefix: string;
  /** The rollout that the record `current` names. */
  current: string | null = null;
  #selected: { readonly id: string; readonly atMs: number } | null = null;
  readonly #views = new Map<string, RolloutView>();
  /** Rollouts whose candidate never starts again, the oldest first. */
  readonly #finished = new Set<string>();
  /** The candidate that runs and is not known to be promoted. */
  trial: Trial | null = null;
  /** The last rollout that selected the instance, and that the instance gave up without a promotion. */
  declined: string | null = null;
  /** The trial and the stored values from which its effect was last computed. */
  #assessed: readonly [Trial, revision: string] | null = null;
  /**
   * The promoted candidates whose values still override older stored versions. The latest candidate is always kept,
   * because a failover can bring back a key that it deleted.
   */
  #promoted: Trial[] = [];
  #resets = 0;
  #losses = 0;
  /** When a watch of the stored keys last started over, which can hide changes. */
  #resetMs = Number.NEGATIVE_INFINITY;
  /** When {@link step} must run again even if no record or key changes. */
  dueMs: number = Number.POSITIVE_INFINITY;

  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  /** The rollouts whose records are needed. */
  get watched(): readonly string[] {
    return [this.trial?.id, this.#selected?.id].filter((id): id is string => !!id && !this.#finished.has(id));
  }

  /** The rollout that has selected the instance, unless it has ended for this instance. */
  get engagement(): string | null {
    return this.watched.at(-1) ?? null;
  }

  /** The nonces of the trial's roll calls. */
  get nonces(): readonly string[] {
    return this.#views.get(this.trial?.id ?? '')?.nonces ?? [];
  }

  isPromoted(id: string): boolean {
    return this.#promoted.some((trial) => trial.id === id);
  }

  select(id: string, nowMs: number): void {
    if (this.#selected?.id !== id) this.#selected = { id, atMs: nowMs };
  }

  /**
   * Called when the instance's selection record is deleted, which means that its rollout has ended and was cleaned up.
   * A running trial continues until the rollout's outcome is known.
   */
  deselect(): void {
    const id = this.#selected?.id;
    if (id !== undefined && id !== this.trial?.id && !this.#finished.has(id)) this.#decline(id);
  }

  see(id: string, view: RolloutView): void {
    this.#views.set(id, view);
  }

  /** Ends the trial for good. */
  drop(): void {
    if (this.trial !== null) this.#decline(this.trial.id);
    this.trial = null;
  }

  /** A selection and its trial end with the registration. */
  unregister(): void {
    this.drop();
    this.deselect();
    this.current = this.#selected = null;
    this.#views.clear();
  }

  /** Must see every change of the records and of the stored keys. Returns null if the stored values apply. */
  step(stored: Layered, nowMs: number): Overrides | null {
    const resets = stored.layers.reduce((sum, [, layer]) => sum + layer.resets, 0);
    if (resets !== this.#resets) [this.#resets, this.#resetMs] = [resets, nowMs];
    // A promotion may be among the lost writes.
    if (stored.losses > this.#losses) this.#promoted = [];
    this.#losses = stored.losses;
    this.dueMs = Number.POSITIVE_INFINITY;
    if (this.trial !== null) this.#review(this.trial, stored, nowMs);
    this.#begin(stored);
    // A pending write is a hotfix too, and the instance must not vouch for a value that it hides (I25).
    if (this.trial?.changes.some(({ key }) => stored.pending?.values.has(key)) === true) this.drop();
    if (this.trial !== null) this.#assess(this.trial, stored);
    const { watched } = this;
    for (const id of this.#views.keys()) if (!watched.includes(id)) this.#views.delete(id);
    const held = this.#promoted.map((trial) => ({ trial, changes: this.#held(trial, stored, nowMs) }));
    this.#promoted = held.filter((one) => one.changes.length > 0 || one === held.at(-1)).map(({ trial }) => trial);
    const latest = this.trial ?? held.findLast(({ changes }) => changes.length > 0)?.trial;
    if (latest === undefined) return null;
    const changes = [...held.flatMap((one) => one.changes), ...(this.trial?.changes ?? [])];
    const hasPromoted = held.some((one) => one.changes.length > 0);
    const values = new Map(changes.map(({ key, bytes }) => [key, bytes]));
    return { rollout: latest.id, effect: latest.effect, values, hasPromoted };
  }

  /**
   * Computes the trial's effect. It compares the changed keys with the values that they had before the trial, because
   * the promoted values can arrive before the promotion's record.
   */
  #assess(trial: Trial, stored: Layered): void {
    if (this.#assessed?.[0] === trial && this.#assessed[1] === stored.revision) return;
    this.#assessed = [trial, stored.revision];
    const before = new Map(trial.changes.map((change) => [change.key, change.before]));
    const read = (key: string): Change['before'] => (before.has(key) ? before.get(key) : storedBytes(stored, key));
    const indexes = effectiveChanges(readsOf(stored), trial.changes, read).flatMap(
      (at) => trial.changes[at]?.index ?? [],
    );
    trial.effect = { indexes, encoded: indexes.length === trial.changeCount ? undefined : encodeIndexes(indexes) };
  }

  #begin(stored: Layered): void {
    if (this.#selected === null) return;
    const { id, atMs } = this.#selected;
    const view = this.#views.get(id);
    if (view === undefined || this.#finished.has(id) || this.trial?.id === id) return;
    if (view.isPromoted) return this.#finish(id);
    if (view.isAborted || view.hasFailed) return this.#decline(id);
    const { start, startVersion } = view;
    if (this.trial !== null || this.current !== id || start?.id !== id) return;
    const trial: Trial = {
      id,
      bakeMs: start.bakeMs,
      changes: start.changes
        .map((change, index) => ({ ...change, index }))
        .filter(({ key }) => layerOf(stored, key) !== undefined)
        .map(({ key, value, encoding, replaces, index }) => ({
          key,
          bytes: value === null ? null : new Uint8Array(Buffer.from(value, encoding ?? 'utf8')),
          replaces,
          index,
          before: storedBytes(stored, key),
        })),
      changeCount: start.changes.length,
      includeUnhealthy: start.includeUnhealthy === true,
      effect: { indexes: [], encoded: '' },
      foreignKey: start.changes.find(({ key }) => !key.startsWith(this.#prefix))?.key ?? null,
      startVersion,
      selectedMs: atMs,
      landed: new Set(),
      endedMs: null,
    };
    // A missing key has no version, and neither has the predecessor of a new key. For such keys, replication lag cannot
    // be told from a hotfix (a direct write during the rollout), so the instance waits instead of declining.
    const positions = trial.changes.map((change) => locate(change, trial, stored));
    if (positions.every((position) => position === 'replaced' || position === 'equal')) this.trial = trial;
    const isHotfixed = ({ replaces, before }: Change, at: number): boolean =>
      positions[at] === 'newer' && replaces !== null && before !== undefined;
    if (trial.changes.some(isHotfixed)) this.#decline(id);
  }

  #review(trial: Trial, stored: Layered, nowMs: number): void {
    const view = this.#views.get(trial.id);
    if (view?.isPromoted === true) return this.#promote(trial, nowMs);
    const newer = trial.changes.filter((change) => locate(change, trial, stored) === 'newer');
    const isHotfixed = newer.some(({ key }) => !trial.landed.has(key));
    if (view?.isAborted === true || isHotfixed) return this.drop();
    // If the stored keys already hold the candidate, the promotion's record may be late, and a return would change nothing.
    const isStored = (): boolean =>
      trial.changes.length > 0 && trial.changes.every((change) => locate(change, trial, stored) === 'equal');
    if (view?.hasFailed === true && !isStored()) return this.drop();
    const isNamed = this.current === trial.id && this.#selected?.id === trial.id;
    // A key that took the candidate's value and then another one suggests that the promotion's record is late.
    if (isNamed && view?.start?.id === trial.id && newer.length === 0) {
      trial.endedMs = null;
      return;
    }
    if (trial.changes.every(({ key }) => trial.landed.has(key))) return this.#promote(trial, nowMs);
    trial.endedMs ??= nowMs;
    const dropMs = trial.endedMs + (trial.landed.size > 0 ? promotionWaitMs : outcomeWaitMs);
    if (nowMs >= dropMs) this.drop();
    else this.dueMs = dropMs;
  }

  #promote(trial: Trial, nowMs: number): void {
    trial.endedMs = nowMs;
    this.#promoted.push(trial);
    this.#finish(trial.id);
    this.trial = null;
  }

  /** The changes of a promoted candidate that the stored keys have not reached. */
  #held(trial: Trial, stored: Layered, nowMs: number): readonly Change[] {
    // After a reset, a new key that is missing may have been promoted and deleted again unseen.
    const mayHaveMissed = this.#resetMs >= trial.selectedMs - reportLeaseMs && !stored.isBehind;
    const giveUpMs = Math.max(this.#resetMs, trial.endedMs ?? nowMs) + promotionWaitMs;
    return trial.changes.filter((change) => {
      const position = locate(change, trial, stored);
      if (position === 'newer') trial.landed.add(change.key);
      if (position === 'equal' || position === 'newer') return false;
      if (change.replaces !== null || !mayHaveMissed) return true;
      if (nowMs < giveUpMs) this.dueMs = Math.min(this.dueMs, giveUpMs);
      else trial.landed.add(change.key);
      return nowMs < giveUpMs;
    });
  }

  #decline(id: string): void {
    this.declined = id;
    this.#finish(id);
  }

  #finish(id: string): void {
    this.#finished.add(id);
    const [oldest = ''] = this.#finished;
    if (this.#finished.size > finishedMax) this.#finished.delete(oldest);
  }
}

/** `equal`: the stored value is the candidate's. The others compare the stored version with the one that the change replaces. */
type Position = 'older' | 'replaced' | 'newer' | 'equal';

/** Also records in the trial that the key has landed. */
function locate({ key, bytes, replaces }: Change, trial: Trial, stored: Layered): Position {
  const layer = layerOf(stored, key);
  const entry = layer?.held.get(key);
  if (entry === undefined) {
    if (bytes === null) {
      trial.landed.add(key);
      return 'equal';
    }
    const wasDeleted = compareText(layer?.deleted.get(key) ?? '', trial.startVersion) > 0;
    return replaces !== null || wasDeleted || trial.landed.has(key) ? 'newer' : 'replaced';
  }
  const order = compareText(entry.version, replaces ?? '');
  if (bytes === null || entry.raw.kind !== 'register' || Buffer.compare(entry.raw.bytes, bytes) !== 0)
    return order < 0 ? 'older' : order === 0 ? 'replaced' : 'newer';
  if (order > 0) trial.landed.add(key);
  return 'equal';
}

/** Null if the key holds another type than a register, and undefined if it does not exist. */
function storedBytes(stored: Layered, key: string): Uint8Array | null | undefined {
  const raw = layerOf(stored, key)?.held.get(key)?.raw;
  return raw && (raw.kind === 'register' ? raw.bytes : null);
}

function layerOf({ layers, isPrefix }: Layered, key: string): LayerState | undefined {
  return layers.find(([target]) => (isPrefix ? key.startsWith(target) : key === target))?.[1];
}
