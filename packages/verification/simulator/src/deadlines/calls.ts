import { randomChance, randomPick, type SeededRandom } from '@skerry/base';
import type { DeadlineAction, DeadlineCall, ExpiringType, ExpiringValue, TimeRange } from '@skerry/checkers';
import type { Answer, Expiry, ListEntry, TxnOperation, WriteOperation } from '@skerry/replica';
import type { CallEnd } from '../clients/write-call.ts';
import type { Run } from '../framework/option.ts';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';
import { ClockBounds } from './clock-bounds.ts';
import { prefix } from './plan.ts';
import { Requests, type Target } from '../clients/requests.ts';
import { bytesOfItem, changeOf, deadlineRange, shownIn } from './values.ts';

export interface Key {
  readonly name: string;
  readonly type: ExpiringType;
  /** `life` is the region's `firstLife` at the start of the call. It changes when the region loses its data. */
  readonly calls: (DeadlineCall & { readonly life: World['firstLife'] })[];
  nextItem: number;
}

export type Change =
  | { readonly kind: 'write'; readonly expiry?: Expiry }
  | { readonly kind: 'swap'; readonly oldItem: number | null; readonly expiry?: Expiry }
  | { readonly kind: 'expire'; readonly expiry: Expiry }
  | { readonly kind: 'delete' };

/** A call is consistent unless it says otherwise. */
export interface Via extends Target {
  readonly consistent?: boolean;
  readonly isFinal?: boolean;
}

type Result = Pick<DeadlineCall, 'outcome' | 'shown' | 'reportedMs' | 'node' | 'majority'>;
type Step = (Change & { readonly item: number }) | { readonly kind: 'read' };
type Shown = ExpiringValue | null;

const reading: Step = { kind: 'read' };

/** Makes the workload's calls, and records each with its key, in the terms of the model. */
export class Calls {
  readonly keys: Key[] = [];
  readonly violations: RunViolation[] = [];
  readonly clocks: readonly ClockBounds[];
  readonly requests: Requests;
  readonly #system: System;
  readonly #random: SeededRandom;

  constructor({ system, random }: Run) {
    this.#system = system;
    this.#random = random.fork();
    this.clocks = system.worlds.map((world) => new ClockBounds(world));
    this.requests = new Requests(random.fork(), (message) => this.fail('answer', message));
  }

  fail(invariant: string, message: string): void {
    this.violations.push({ invariant, message });
  }

  clockOf({ index }: World): ClockBounds {
    return this.clocks[index] as ClockBounds;
  }

  /** No name is a prefix of another. */
  newKey(purpose: string, type: ExpiringType): Key {
    const key = { name: `${prefix}${this.keys.length}-${purpose}-${type}`, type, calls: [], nextItem: 0 };
    this.keys.push(key);
    return key;
  }

  async read(key: Key, via: Via): Promise<Shown> {
    const { name, type } = key;
    const { world, consistent = true } = via;
    const record = this.#begin(via);
    // A local read of two replicas repairs the one that is behind.
    const options = { key: name, consistent, ...(!consistent && this.#drawsTwoReplicas(world) && { r: 2 }) };
    const reply = await this.requests.read(
      via,
      type === 'register' ? { kind: 'get', ...options } : { kind: 'read', type, ...options },
    );
    const shown = shownIn(expectKind('key', reply?.answer));
    record(key, reading, { outcome: 'applied', shown, ...(options.r === undefined && this.#servedBy(reply?.label)) });
    return shown;
  }

  /** Reads the keys with one listing. */
  async list(keys: readonly Key[], via: Via): Promise<Shown[]> {
    const record = this.#begin(via);
    const { entries, label } = await this.#list(via, { prefix: keys.length === 1 ? (keys[0] as Key).name : prefix });
    return keys.map((key) => {
      const entry = entries.find((one) => one.key === key.name);
      const shown = shownIn(entry);
      if (entry !== undefined && shown === null) this.fail('I34', `${label} lists ${key.name} without a value`);
      record(key, reading, { outcome: 'applied', shown, ...this.#servedBy(label) });
      return shown;
    });
  }

  /** Deletes the key as a prefix delete does: only if a listing has it. */
  async deleteListed(key: Key, via: Via): Promise<void> {
    const record = this.#begin(via);
    const { entries } = await this.#list(via, { prefix: key.name, withExpired: true });
    if (entries[0]?.expired === true) this.#system.sometimes.saw('hidden value deleted by prefix');
    if (entries.length > 0) await this.change(key, { kind: 'delete' }, via);
    else record(key, { kind: 'delete', item: 0 }, { outcome: 'applied' });
  }

  /** Returns true if the change was applied. It waits for the promotion of a quorum-less write. */
  async change(key: Key, change: Change, via: Via): Promise<boolean> {
    const { world, consistent = true } = via;
    const step = { ...change, item: key.nextItem++ };
    const record = this.#begin(via);
    const operation = {
      ...operationOf(key, step, consistent),
      ...(!consistent && this.#drawsTwoReplicas(world) && { w: 2 }),
    };
    const end = await this.requests.write(via, key.name, operation);
    if (end.kind === 'noEffect') return false;
    const result: Result = end.kind === 'unknown' ? { outcome: 'unknown' } : await this.#resultOf(end, change, via);
    record(key, step, result);
    return result.outcome === 'applied';
  }

  /** Reads, sets or deletes registers in one transaction. Returns its results, or null if it may not have run. */
  async transact(
    keys: readonly Key[],
    change: Extract<Change, { kind: 'write' | 'delete' }> | null,
    world: World,
  ): Promise<Shown[] | null> {
    const parts = keys.map((key) => ({ key, step: change === null ? reading : { ...change, item: key.nextItem++ } }));
    const then = parts.map(({ key: { name: key }, step }): TxnOperation => {
      if (step.kind !== 'write') return { kind: step.kind === 'read' ? 'get' : 'delete', key };
      return { kind: 'set', key, value: bytesOfItem(step.item), ...(step.expiry && { expiry: step.expiry }) };
    });
    const record = this.#begin({ world });
    const end = await this.requests.write({ world }, keys[0]?.name ?? '', {
      kind: 'txn',
      compares: [],
      then,
      otherwise: [],
    });
    if (end.kind === 'noEffect') return null;
    const results = end.kind === 'answer' ? expectKind('txn', end.answer).results.map(shownIn) : null;
    for (const [at, { key, step }] of parts.entries()) {
      if (change !== null) record(key, step, { outcome: results === null ? 'unknown' : 'applied' });
      else if (results !== null) record(key, step, { outcome: 'applied', shown: results[at] ?? null });
    }
    return results;
  }

  pickNode(world: World): Target {
    return { world, node: randomPick(this.#random, [...world.members]) };
  }

  async #resultOf(end: CallEnd & { kind: 'answer' }, change: Change, via: Via): Promise<Result> {
    const { world, consistent = true } = via;
    const answer = expectKind('key', end.answer);
    const { receipt, expiresAtMs } = answer;
    const shown = shownIn(answer);
    // Another node may have accepted an earlier attempt of a quorum-less write, with another view and deadline.
    const isCertain = consistent || !end.retried;
    const served = !consistent && isCertain ? this.#servedBy(end.label) : {};
    if (answer.outcome === 'refused')
      return isCertain ? { outcome: 'refused', shown, ...served } : { outcome: 'unknown' };
    const majority: Result['majority'] = answer.replicatedTo === undefined || answer.timeout ? 'asked' : 'confirmed';
    const applied = {
      outcome: 'applied',
      ...served,
      ...(via.regions && { majority }),
      ...(isCertain && shown && change.kind !== 'delete' && { shown }),
      ...(isCertain && expiresAtMs !== undefined && { reportedMs: expiresAtMs }),
    } as const;
    if (receipt === undefined) return applied;
    const life = world.firstLife;
    const isLost = (): boolean => world.firstLife !== life || world.mayHaveLost(end.label);
    for (;;) {
      const reply = await this.requests.read({ world }, { kind: 'receipt', receipt, wait: true }, isLost);
      const state = reply === null ? 'unknown' : expectKind('receipt', reply.answer).state;
      if (state === 'promoted' || state === 'merged') return applied;
      if (state === 'unknown' && !isLost()) this.fail('receipt', `${receipt} is settled, but its state is unknown`);
      if (state !== 'accepted') return { outcome: state === 'unknown' ? 'unknown' : 'lost', ...served };
    }
  }

  async #list(
    via: Via,
    range: { readonly prefix: string; readonly withExpired?: true },
  ): Promise<{ entries: readonly ListEntry[]; label: string | undefined }> {
    const { consistent = true } = via;
    const reply = await this.requests.read(via, {
      kind: 'list',
      ...range,
      after: '',
      limit: 1_000,
      consistent,
      keysOnly: false,
    });
    return { entries: expectKind('list', reply?.answer).entries, label: reply?.label };
  }

  /** Returns the function that records the call at its end. */
  #begin({ world, consistent = true, isFinal = false }: Via): (key: Key, step: Step, result: Result) => void {
    const { queue } = this.#system;
    const start = { region: world.index, life: world.firstLife, consistent, isFinal, fromMs: queue.nowMs };
    return (key, step, result) => {
      const clock = this.clockOf(world).since(start.fromMs);
      const toMs = result.outcome === 'unknown' ? Infinity : queue.nowMs;
      key.calls.push({ ...start, ...result, toMs, clock, action: actionOf(step, clock) });
    };
  }

  /** With partition placement, a node may forward a call to any replica. */
  #servedBy(label: string | undefined): Pick<Result, 'node'> {
    return label === undefined || this.#system.plan.replication !== undefined ? {} : { node: label };
  }

  #drawsTwoReplicas({ members, plan }: World): boolean {
    const keepsTwo = !plan.faults.has('members') && plan.replication === undefined && plan.returns === undefined;
    return members.size > 2 && keepsTwo && randomChance(this.#random, 0.3);
  }
}

function operationOf({ name: key, type }: Key, step: Change & { item: number }, consistent: boolean): WriteOperation {
  if (step.kind === 'delete') return { kind: 'delete', key, consistent };
  if (step.kind === 'expire') return { kind: 'expire', key, expiry: step.expiry, consistent };
  const common = { key, ...(step.expiry && { expiry: step.expiry }) };
  const value = bytesOfItem(step.item);
  if (step.kind === 'swap')
    return {
      kind: 'swap',
      ...common,
      newValue: value,
      oldValue: step.oldItem === null ? null : bytesOfItem(step.oldItem),
    };
  return type === 'register'
    ? { kind: 'set', ...common, value, consistent }
    : { kind: 'update', ...common, change: changeOf(type, step.item), consistent };
}

function actionOf(step: Step, clock: TimeRange): DeadlineAction {
  if (step.kind === 'read' || step.kind === 'delete') return { kind: step.kind };
  if (step.kind === 'expire') return { kind: 'expire', deadline: deadlineRange(step.expiry, clock) };
  return { ...step, deadline: step.expiry === undefined ? null : deadlineRange(step.expiry, clock) };
}

function expectKind<Kind extends Answer['kind']>(
  kind: Kind,
  answer: Answer | undefined,
): Extract<Answer, { kind: Kind }> {
  if (answer?.kind !== kind)
    throw new Error(`expected a response of the kind ${kind}, but got ${JSON.stringify(answer)}`);
  return answer as Extract<Answer, { kind: Kind }>;
}
