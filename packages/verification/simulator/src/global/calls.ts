import {
  randomChance,
  randomHex,
  randomInt,
  randomPick,
  utf8Decode,
  utf8Encode,
  type SeededRandom,
} from '@skerry/base';
import { SkerryError, type Client, type Response } from '@skerry/client';
import { defaultTiming, type Answer, type ClientRequest } from '@skerry/replica';
import { startWallMs } from '@skerry/testing/internal';
import { newClientId } from '../clients/client.ts';
import { sleep } from '../framework/time.ts';
import type { System } from '../system.ts';
import type { Caller, Callers } from '../voters/callers.ts';
import type { Clocks } from './clocks.ts';
import { describe, valueOf, type History, type Result, type Write, type WriteInput } from './history.ts';
import type { GlobalPlan } from './plan.ts';

/** The errors with which a healthy product may refuse a call in some run. */
const refusals: ReadonlySet<string> = new Set([
  'UPGRADE_FIRST',
  'OVERLOADED',
  'STORAGE_FULL',
  'NO_LEADER',
  'NO_MAJORITY',
  'TIMEOUT',
  'OUTCOMES_FULL',
]);
/** How long after its deadline a value may still be read (I34). */
const lateMsMax = 1_000;

/** A node uses the clock in a region's last heartbeat until it counts that region as down. */
const heartbeatAgeMsMax = 3_000;
/** A node refuses the ID of a write that is further ahead of the majority's clocks. */
const idAheadMsMax = 300_000;

/** `succeeded` is set only by the `resolve` of a transaction, which reports nothing else. */
type Outcome = Pick<Response<string | Uint8Array>, 'outcome' | 'value' | 'version' | 'expiresAtMs'> & {
  readonly succeeded?: boolean;
};
type Expiry = { readonly expiresAtMs: number } | { readonly expiresInMs: number };
/** A write has `regions: 'global'`, or is a swap or a transaction without `regions`. */
type Form = 'regions' | 'swap' | 'txn';

interface Sending {
  readonly form: Form;
  readonly expiry: Expiry | null;
  readonly waiting: { readonly blocking: boolean; readonly failover: boolean; readonly timeoutMs?: number };
}

interface CallsOptions {
  readonly plan: GlobalPlan;
  readonly history: History;
  readonly callers: Callers;
  readonly clocks: Clocks;
}

/** One call's caller and key. */
export interface Turn {
  readonly caller: Caller;
  readonly key: string;
  readonly random: SeededRandom;
  /** True if the call waits for a definite outcome. */
  readonly isBlocking: boolean;
}

/** Makes global calls, follows the undecided ones up, and records everything in the history. */
export class Calls {
  readonly #system: System;
  readonly #options: CallsOptions;
  /** The undecided writes that are resolved only after the faults. */
  readonly #postponed: { readonly write: Write; readonly ticket: string }[] = [];

  constructor(system: System, options: CallsOptions) {
    this.#system = system;
    this.#options = options;
  }

  /** Returns the value, or undefined if the read failed. */
  async read(kind: 'global' | 'majority' | 'local', turn: Turn): Promise<string | null | undefined> {
    const { history, clocks, callers } = this.#options;
    const { caller, key } = turn;
    const callAt = history.now();
    const strength = kind === 'local' ? { consistent: false } : { regions: kind };
    const response = await caller.db
      .get(key, { ...this.#waiting(turn), ...strength, ...(kind !== 'global' && { catchUpMs: 0 }) })
      .catch((error: unknown) => {
        // A majority read can miss a write that the client knows from a fast response, or from a concurrent call in another region.
        // It also fails if no tombstone shows what became of such a value (I39).
        const isBehind = kind === 'majority' && error instanceof SkerryError && error.code === 'BEHIND';
        if (!isBehind) this.#expected(error, `a ${kind} read of ${key}`);
      });
    if (response === undefined || response.timeout) return undefined;
    const { value, version, expiresAtMs = Infinity } = response;
    history.read(kind, { key, process: response.region ?? caller.world.region, callAt, value, version });
    if (kind === 'global' && expiresAtMs + lateMsMax < clocks.earliestSince(callAt))
      callers.violations.push({ invariant: 'I34', message: `a global read returned ${value} long after its deadline` });
    return value;
  }

  /** Returns the outcome, or null if it is not known yet. */
  async write(input: WriteInput, turn: Turn): Promise<Result | null> {
    const { plan, history } = this.#options;
    const { caller, key, random } = turn;
    const { db, world } = caller;
    const value = valueOf({ input });
    const expiry = value !== null && randomChance(random, plan.deadlineChance) ? this.#drawExpiry(random) : null;
    const deadlineMs = expiry === null ? null : 'expiresAtMs' in expiry ? expiry.expiresAtMs : 0;
    const form = input.op === 'cas' ? this.#drawForm(random) : 'regions';
    const write = history.begin({ key, process: world.region, input, deadlineMs, isFast: form !== 'regions' });
    let ticket: string | null;
    try {
      const response = await send(db, write, { form, expiry, waiting: this.#waiting(turn) });
      ticket = response.ticket ?? null;
      const isDefinite = this.#record(write, response);
      if (isDefinite && form === 'txn') this.#system.sometimes.saw('global transaction decided');
      if (isDefinite && response.region !== world.region) this.#system.sometimes.saw('global write failed over');
      if (!isDefinite && (turn.isBlocking || ticket === null))
        this.#fail(`${describe(write)} has no outcome to wait for`);
    } catch (error) {
      const failure = this.#expected(error, describe(write), write);
      ticket = failure.ticket;
      if (failure.definite) history.end(write, { outcome: 'notApplied' });
    }
    if (write.end === null && ticket !== null) this.#followUp({ write, ticket }, random.fork());
    return write.end;
  }

  /**
   * Repeats a write with an idempotency key in random regions, as an HTTP caller does whose responses get lost. Only the server
   * sets such keys, so the attempts go to the nodes directly.
   */
  async writeIdempotently(input: WriteInput, { caller, key, random }: Turn): Promise<void> {
    const { queue, worlds, sometimes } = this.#system;
    const write = this.#options.history.begin({
      key,
      process: `${caller.world.region} over HTTP`,
      input,
      deadlineMs: null,
    });
    const name = randomHex(random, 16);
    const idempotency = { name, fingerprint: name, keepMs: this.#retentionMs, mode: 'write' } as const;
    const lastMs = queue.nowMs + Math.min(this.#retentionMs / 2, 6_000);
    for (let left = randomInt(random, 2, 4); left > 0 && queue.nowMs < lastMs; left--) {
      const world = randomPick(random, worlds);
      const machine = world.machine(randomPick(random, [...world.members]));
      const client = newClientId({ sessionStartMs: () => machine.clock.wallMs }, random);
      const id = { client, sequence: 1, answeredBelow: 1, retry: false, idempotency };
      const onAnswer = (answer: Answer): void => {
        if (answer.kind === 'key' && write.end !== null && answer.outcome !== 'undecided')
          sometimes.saw('global write repeated with its idempotency key');
        if (answer.kind === 'key') this.#record(write, answer);
        else if (
          answer.kind !== 'error' ||
          !(
            refusals.has(answer.code) ||
            this.#isMisdated(answer.detail) ||
            (answer.code === 'OUTCOME_UNKNOWN' && this.#hasShortRetention)
          )
        )
          this.#fail(`${describe(write)} got ${JSON.stringify(answer)}`);
      };
      const request = { operation: operationOf(write), id, regions: 'global', timeoutMs: 3_000 } as const;
      if (!world.isGone) world.request(machine.name, request, { onAnswer, onLost: () => {} });
      await sleep(this.#system, randomInt(random, 1, randomPick(random, [50, 500, 2_000])));
    }
  }

  /**
   * False if a retry could reach a node after the retention has ended, which makes it a new write. A pause delays the retry, and
   * wrong clocks shorten the retention.
   */
  get keepsIdempotencyKeys(): boolean {
    const { faults } = this.#system.plan;
    const isPunctual = !faults.has('pause') && !faults.has('clockJump') && !faults.has('clockDrift');
    return !this.#hasShortRetention || (isPunctual && this.#options.plan.skewMsMax === 0);
  }

  /** Resolves the writes that were left undecided. Call it when the faults have ended. */
  resolvePostponed(random: SeededRandom): void {
    for (const open of this.#postponed.splice(0)) this.#options.callers.spawn(this.#resolve(open, random.fork()));
  }

  /** A caller may resolve a ticket at once, later or never, and several callers may do so at the same time. */
  #followUp(open: { readonly write: Write; readonly ticket: string }, random: SeededRandom): void {
    this.#system.sometimes.saw('global write undecided');
    if (randomChance(random, 0.3)) this.#postponed.push(open);
    for (let left = randomPick(random, [0, 1, 1, 1, 2]); left > 0; left--)
      this.#options.callers.spawn(this.#resolve(open, random.fork()));
  }

  async #resolve(
    { write, ticket }: { readonly write: Write; readonly ticket: string },
    random: SeededRandom,
  ): Promise<void> {
    const { sometimes } = this.#system;
    await sleep(this.#system, randomInt(random, 1, randomPick(random, [10, 300, 2_000])));
    const { db } = randomPick(
      random,
      this.#options.callers.all.filter(({ world }) => !world.isGone),
    );
    const call = `the resolve of ${describe(write)} in ${db.home}`;
    const response = await db
      .resolve(ticket, { blocking: true })
      .catch((error: unknown) => void this.#expected(error, call, write));
    if (response === undefined) return;
    if (!this.#record(write, response)) return this.#fail(`${call} has no outcome`);
    sometimes.saw(
      response.outcome === 'notApplied' ? 'global write resolved as not applied' : 'global write resolved as decided',
    );
    if (response.region !== write.process) sometimes.saw('global write resolved in another region');
  }

  /** Returns false if the outcome is not definite. */
  #record(write: Write, { outcome, value, version, expiresAtMs, succeeded }: Outcome): boolean {
    const { history } = this.#options;
    if (succeeded !== undefined) history.end(write, { outcome: succeeded ? 'applied' : 'refused' });
    else if (outcome === 'applied') {
      history.end(write, { outcome, version: valueOf(write) === null ? null : version });
      if (write.deadlineMs === 0 && expiresAtMs !== undefined) write.deadlineMs = expiresAtMs;
    } else if (outcome === 'refused')
      history.end(write, { outcome, current: value instanceof Uint8Array ? utf8Decode(value) : value });
    else if (outcome === 'notApplied') history.end(write, { outcome });
    else return false;
    return true;
  }

  #drawForm(random: SeededRandom): Form {
    const { defaultChance } = this.#options.plan;
    if (defaultChance === undefined || !randomChance(random, defaultChance)) return 'regions';
    return randomPick(random, ['swap', 'swap', 'txn']);
  }

  #waiting({ isBlocking, random }: Turn): Sending['waiting'] {
    // `--topologies` removes regions for good, and a call would wait for its home forever.
    const failover = randomChance(random, 0.7) || this.#system.plan.topologies !== undefined;
    return isBlocking
      ? { blocking: true, failover }
      : { blocking: false, failover, timeoutMs: randomPick(random, [20, 100, 300, 1_000, 3_000]) };
  }

  #drawExpiry(random: SeededRandom): Expiry {
    const ms = randomInt(random, 1, randomPick(random, [100, 500, 2_000]));
    const expiresAtMs = Math.ceil(startWallMs + this.#system.queue.nowMs + ms);
    return randomChance(random, 0.3) ? { expiresAtMs } : { expiresInMs: ms };
  }

  #expected(error: unknown, call: string, write?: Write): SkerryError {
    if (!(error instanceof SkerryError)) throw error;
    const { trace, sometimes } = this.#system;
    trace.line(`global ${call} fails with ${error.message}`);
    const isForgotten = error.code === 'OUTCOME_UNKNOWN' || error.code === 'TICKET_UNKNOWN';
    if (isForgotten && write !== undefined && this.#mayBeForgotten(write))
      sometimes.saw('global write older than the horizon');
    else if (error.code === 'DEADLINE_PASSED' && write !== undefined) this.#recordLate(write);
    // Only a forced change of the voters can lose a global write that the client has seen.
    else if (error.code === 'BEHIND') this.#options.history.contradict(`${call} failed with ${error.message}`);
    else if (!refusals.has(error.code) && !this.#isMisdated(error.message))
      this.#fail(`${call} failed with ${error.message}`);
    return error;
  }

  /** `DEADLINE_PASSED` is the write's outcome, also when a `resolve` reports it. */
  #recordLate(write: Write): void {
    const { history, clocks } = this.#options;
    this.#system.sometimes.saw('global write refused for its deadline');
    history.end(write, { outcome: 'notApplied' });
    if (write.deadlineMs === null || clocks.reachedAtMs(write.deadlineMs) > this.#system.queue.nowMs)
      this.#fail(`${describe(write)} got DEADLINE_PASSED, but no clock has reached a deadline of it`);
  }

  /** A node corrects the clock of a client only on a first attempt, because a later one must keep its ID. */
  #isMisdated(message: string): boolean {
    const { faults, deadlines } = this.#system.plan;
    const mayBeAhead =
      this.#options.plan.clientAheadMs > idAheadMsMax || faults.has('clockJump') || deadlines !== undefined;
    return mayBeAhead && message.includes('more than five minutes ahead');
  }

  /** True if the retention of the write's outcome has ended by some node's clock. */
  #mayBeForgotten({ callAt }: Write): boolean {
    const { plan, clocks } = this.#options;
    // A client whose clock is far off dates its writes by the time that it has learned, which can be from an old heartbeat of the slowest region.
    const lagMs = plan.clientAheadMs > idAheadMsMax ? plan.skewMsMax + heartbeatAgeMsMax : 0;
    const endMs = Math.floor(startWallMs + callAt) - lagMs + this.#retentionMs;
    // A client keeps the time that it has learned from a majority whose clocks were set back.
    const mayBeBackdated = this.#system.plan.faults.has('clockJump');
    return this.#hasShortRetention && (mayBeBackdated || clocks.reachedAtMs(endMs) <= this.#system.queue.nowMs);
  }

  get #retentionMs(): number {
    return this.#system.plan.timing.sessionIdleMs ?? defaultTiming.sessionIdleMs;
  }

  get #hasShortRetention(): boolean {
    return this.#retentionMs < defaultTiming.sessionIdleMs;
  }

  #fail(message: string): void {
    this.#options.callers.violations.push({ invariant: 'I37', message });
  }
}

async function send(
  db: Client,
  write: Write,
  { form, expiry, waiting }: Sending,
): Promise<Outcome & Pick<Response, 'ticket' | 'region'>> {
  const { key, input } = write;
  const value = valueOf(write);
  // The default is regional in a cluster of one region, and before an upgrade is finalized.
  const scope = db.scope === 'global' ? undefined : 'global';
  const options = form === 'regions' ? ({ ...waiting, regions: 'global' } as const) : ({ ...waiting, scope } as const);
  if (input.op === 'write')
    return value === null ? db.delete(key, options) : db.set(key, value, { ...options, ...expiry });
  const { oldValue } = input;
  if (form !== 'txn') return db.swap(key, value, oldValue, { ...options, ...(expiry ?? { expiresInMs: null }) });
  const txn = {
    if: [oldValue === null ? { key, version: null } : { key, value: oldValue }],
    then: [value === null ? { delete: key } : { set: key, value, ...expiry }],
    else: [{ get: key }],
  };
  const { outcome, succeeded, results, ...rest } = await db.txn(txn, { ...waiting, scope });
  const [result] = results;
  return {
    ...rest,
    value: null,
    version: null,
    ...result,
    outcome: outcome === 'applied' && !succeeded ? 'refused' : outcome,
  };
}

function operationOf({ key, input }: Write): ClientRequest['operation'] {
  const bytesOf = (text: string | null): Uint8Array | null => (text === null ? null : utf8Encode(text));
  if (input.op === 'cas')
    return { kind: 'swap', key, oldValue: bytesOf(input.oldValue), newValue: bytesOf(input.newValue) };
  return input.value === null
    ? { kind: 'delete', key, consistent: true }
    : { kind: 'set', key, value: utf8Encode(input.value), consistent: true };
}
