import { randomChance, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import { SkerryError } from '@skerry/client';
import type { System } from '../system.ts';
import type { Caller, Callers } from '../voters/callers.ts';
import type { World } from '../world.ts';
import { describe, History, valueOf, type WriteInput } from './history.ts';
import { oneRegionPrefix, type GlobalPlan } from './plan.ts';

const clientCount = 2;
const keyCount = 2;
const lookEveryMs = 50;
/** Mostly long, because each call without an outcome doubles the search for a linearization. */
const timeoutsMs = [100, 1_000, 5_000, 5_000, 5_000];

interface OneRegionOptions {
  readonly plan: GlobalPlan;
  readonly world: World;
  readonly callers: Callers;
  readonly isStopped: () => boolean;
}

/**
 * The clients of one region mix default swaps, which are global, with ordinary reads, sets and deletes on the same keys. No call
 * leaves that region, so all of them must be linearizable together, wherever the holder is (I3).
 */
export class OneRegionCalls {
  readonly history: History;
  callCount = 0;
  /** The true time from which the region may have lost writes, or was evicted. */
  voidFromMs: number = Infinity;
  readonly #system: System;
  readonly #options: OneRegionOptions;
  readonly #clients: Caller[] = [];
  #nextValue = 1;

  constructor(system: System, options: OneRegionOptions) {
    this.#system = system;
    this.#options = options;
    this.history = new History(system, 'I3');
    this.#watchRegion(options.world.firstLife);
  }

  start(random: SeededRandom): void {
    for (let left = clientCount; left > 0; left--) this.#options.callers.spawn(this.#live(random.fork()));
  }

  /** Reads every key once more, so that a lost or late write cannot hide behind the end of the history. */
  async readAll(): Promise<void> {
    const [caller] = this.#clients;
    if (caller === undefined || this.voidFromMs < Infinity) return;
    for (const key of this.history.keys)
      if ((await this.#read(caller, key, 20_000)) === undefined)
        this.history.contradict(`after the faults, a read of ${key} fails`);
  }

  async #live(random: SeededRandom): Promise<void> {
    const { plan, world, callers, isStopped } = this.#options;
    const caller = await callers.connect(world, random.fork());
    this.#clients.push(caller);
    for (;;) {
      await caller.process.sleep(randomInt(random, 1, plan.thinkMsMax));
      if (isStopped() || this.voidFromMs < Infinity) return;
      await this.#step(caller, `${oneRegionPrefix}${randomInt(random, 1, keyCount)}`, random);
    }
  }

  async #step(caller: Caller, key: string, random: SeededRandom): Promise<void> {
    const timeoutMs = randomPick(random, timeoutsMs);
    const newValue = (): string | null => (randomChance(random, 0.25) ? null : `o${this.#nextValue++}`);
    const writeBlindly = (by: Caller): Promise<void> =>
      this.#write({ op: 'write', value: newValue() }, { caller: by, key, timeoutMs });
    if (randomChance(random, 0.3)) await writeBlindly(caller);
    const oldValue = await this.#read(caller, key, timeoutMs);
    if (oldValue === undefined) return;
    const swap = this.#write({ op: 'cas', oldValue, newValue: newValue() }, { caller, key, timeoutMs });
    // A blind write that the holder has not seen is the hard case, and random times would seldom hit it.
    if (randomChance(random, 0.5)) {
      await caller.process.sleep(randomInt(random, 1, Math.ceil(this.#system.plan.link.delayMs.max)));
      await writeBlindly(randomPick(random, this.#clients));
    }
    await swap;
    await this.#read(randomPick(random, this.#clients), key, timeoutMs);
  }

  /** Returns the value, or undefined if the read failed. */
  async #read({ db }: Caller, key: string, timeoutMs: number): Promise<string | null | undefined> {
    const callAt = this.history.now();
    this.callCount++;
    const response = await db
      .get(key, { failover: false, blocking: false, timeoutMs })
      .catch((error: unknown) => void this.#expected(error, `a read of ${key}`));
    if (response === undefined || response.timeout) return undefined;
    const { value, version } = response;
    this.#checkRegion(response.region, `a read of ${key}`);
    this.history.read('consistent', { key, process: db.home, callAt, value, version });
    return value;
  }

  async #write(
    input: WriteInput,
    { caller: { db }, key, timeoutMs }: { readonly caller: Caller; readonly key: string; readonly timeoutMs: number },
  ): Promise<void> {
    const { history } = this;
    const write = history.begin({ key, process: db.home, input, deadlineMs: null });
    const value = valueOf(write);
    const options = { failover: false, blocking: false, timeoutMs } as const;
    const isGlobal = input.op === 'cas' && db.scope === 'global';
    this.callCount++;
    try {
      const response = await (input.op === 'cas'
        ? db.swap(key, value, input.oldValue, options)
        : value === null
          ? db.delete(key, options)
          : db.set(key, value, options));
      const { outcome, version } = response;
      if (outcome === 'applied') history.end(write, { outcome, version: value === null ? null : version });
      else if (outcome === 'refused') history.end(write, { outcome, current: response.value });
      else if (outcome === 'notApplied') history.end(write, { outcome });
      if (!response.timeout) this.#checkRegion(response.region, describe(write));
      if (isGlobal && outcome === 'applied') this.#system.sometimes.saw('default swap applied among ordinary writes');
    } catch (error) {
      if (this.#expected(error, describe(write)).definite) history.end(write, { outcome: 'notApplied' });
    }
  }

  #checkRegion(region: string | null | undefined, call: string): void {
    if (region != null && region !== this.#options.world.region)
      this.history.contradict(`${call} was served by ${region}, despite failover: false`);
  }

  /** Faults can fail any call. But a call that stays in its region is never behind, and a swap needs no scope. */
  #expected(error: unknown, call: string): SkerryError {
    if (!(error instanceof SkerryError)) throw error;
    const message = `${call} fails with ${error.message}`;
    this.#system.trace.line(`global ${message}`);
    if (error.code === 'BEHIND' || error.code === 'SCOPE_REQUIRED') this.history.contradict(message);
    return error;
  }

  #watchRegion(firstLife: World['firstLife']): void {
    const { queue, evicted } = this.#system;
    const { world } = this.#options;
    const hasSurvivor = [...world.machines.values()].some(({ isSoleSurvivor }) => isSoleSurvivor);
    if (world.isGone || world.firstLife !== firstLife || hasSurvivor || evicted.has(world.region))
      this.voidFromMs = queue.nowMs - lookEveryMs;
    else queue.after(lookEveryMs, () => this.#watchRegion(firstLife));
  }
}
