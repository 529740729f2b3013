import { randomChance, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import { storedConflicts, storedPartitions } from '@skerry/replica';
import { startWallMs } from '@skerry/testing/internal';
import { membersOf, replicasIn } from '../age/replicas.ts';
import type { Run, Workload } from '../framework/option.ts';
import { sleep, until } from '../framework/time.ts';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';
import { Callers, ignoreRejected, lookEveryMs, type Caller } from '../voters/callers.ts';
import type { World } from '../world.ts';
import { Calls, type Turn } from './calls.ts';
import { Clocks } from './clocks.ts';
import { History, type WriteInput } from './history.ts';
import { MessageObserver } from './messages.ts';
import { OneRegionCalls } from './one-region.ts';
import { oneRegionPrefix, prefix, type GlobalPlan } from './plan.ts';
import { TimedCuts } from './timed-cuts.ts';
import { VoterChanges } from './voter-changes.ts';

/** How long the healed regions may take until they agree on voters that respond. */
const recoveryMsMax = 40_000;
/** After a loss, the operator waits this long before it forces the voters. */
const patienceMs = 10_000;
/** The calls end at this time even if another option prolongs the run. */
const loadMsMax = 16_000;
/** The run waits for the outcomes to be dropped only if no clock was further ahead. */
const aheadMsMax = 3_000;
/** More than the regions' skew and drift, and less than the minute from which a node corrects a client's time. */
const uncorrectedAheadMs = 45_000;
const loopsPerRegion = 3;
const lastName = `${prefix}last`;

const actions = [
  'create',
  'create',
  'update',
  'update',
  'swap',
  'set',
  'delete',
  'read',
  'read',
  'majority',
  'local',
  'txn',
] as const;

/**
 * The `--global` workload (I37). Real clients make global calls on a few hot keys and race for new names, beside ordinary
 * transactions on other keys. The clients of one region also mix default swaps with ordinary writes (I3). After the faults, every call must complete, and all regions race for one more name.
 */
export class GlobalRun implements Workload {
  readonly #system: System;
  readonly #plan: GlobalPlan;
  readonly #random: SeededRandom;
  readonly #callers: Callers;
  readonly #clocks: Clocks;
  readonly #voters: VoterChanges;
  readonly #messages: MessageObserver;
  readonly #history: History;
  readonly #calls: Calls;
  readonly #oneRegion: OneRegionCalls | null;
  /** The last race has a history of its own, because I37 holds for new keys even after it was void. */
  readonly #lastHistory: History;
  /** For each region, the number of its committed changes that the history has. */
  readonly #seenCounts: Map<World, number> = new Map();
  #callCount = 0;
  #nextValue = 1;
  #nextName = 1;
  #convergedAt = Number.MAX_SAFE_INTEGER;
  #isStopped = false;
  #isHorizonAhead = false;

  constructor({ system, random }: Run, plan: GlobalPlan) {
    this.#system = system;
    this.#plan = plan;
    this.#random = random;
    this.#callers = new Callers(system);
    this.#clocks = new Clocks(system, { skewMsMax: plan.skewMsMax, random: random.fork() });
    this.#voters = new VoterChanges(system, plan, random.fork());
    this.#messages = new MessageObserver(
      system,
      new TimedCuts(system, { count: plan.timedCuts, random: random.fork() }),
    );
    this.#history = new History(system);
    this.#lastHistory = new History(system);
    this.#calls = this.#callsIn(this.#history);
    const world = plan.oneRegion === undefined ? undefined : system.worlds[plan.oneRegion];
    const isStopped = (): boolean => this.#isStopped || system.queue.nowMs > loadMsMax;
    this.#oneRegion =
      world === undefined ? null : new OneRegionCalls(system, { plan, world, callers: this.#callers, isStopped });
  }

  get callCount(): number {
    return this.#callCount + (this.#oneRegion?.callCount ?? 0);
  }

  get violations(): RunViolation[] {
    return [this.#messages, this.#history, this.#lastHistory, this.#oneRegion?.history, this.#callers].flatMap(
      (part) => part?.violations ?? [],
    );
  }

  get unknown(): string[] {
    return [...this.#history.unknown, ...(this.#oneRegion?.history.unknown ?? [])];
  }

  play(): void {
    for (const world of this.#system.worlds) this.#callers.spawn(this.#live(world));
    this.#oneRegion?.start(this.#random.fork());
    this.#watchFeeds();
  }

  stop(): void {
    this.#isStopped = true;
  }

  async finish(): Promise<void> {
    const callers = this.#callers;
    if (!(await this.#recover())) return;
    await callers.idle();
    this.#calls.resolvePostponed(this.#random);
    await callers.idle();
    if (callers.violations.length === 0) await this.#race();
  }

  /** Reads every key once more, so that a lost or late write cannot hide behind the end of the history. */
  async verify(): Promise<void> {
    this.#convergedAt = this.#history.now();
    if (this.#callers.violations.length > 0) return;
    for (const key of this.#history.keys) {
      const turn = { caller: randomPick(this.#random, this.#present), key, random: this.#random, isBlocking: true };
      this.#callers.spawn(this.#calls.read('global', turn).then(() => {}));
    }
    if (this.#oneRegion !== null) this.#callers.spawn(this.#oneRegion.readAll());
    await this.#callers.idle();
  }

  async check(): Promise<void> {
    const { voidFromMs } = this.#voters;
    const judging = { convergedAt: this.#convergedAt, reachedAtMs: this.#clocks.reachedAtMs };
    for (const world of this.#system.worlds) world.observeUnsaved();
    this.#readFeeds();
    this.#history.judge({ ...judging, untilMs: voidFromMs });
    this.#lastHistory.judge({ ...judging, untilMs: Infinity });
    this.#oneRegion?.history.judge({ ...judging, untilMs: Math.min(voidFromMs, this.#oneRegion.voidFromMs) });
    if (voidFromMs === Infinity) this.#checkLedgers();
    if (this.#callers.openCount === 0) await this.#callers.close();
    if (this.violations.length === 0) await this.#checkRetention();
  }

  #callsIn(history: History, plan: GlobalPlan = this.#plan): Calls {
    return new Calls(this.#system, { plan, history, callers: this.#callers, clocks: this.#clocks });
  }

  get #present(): Caller[] {
    return this.#callers.all.filter(({ world }) => !world.isGone);
  }

  async #live(world: World): Promise<void> {
    const aheadMs = world === this.#system.worlds.at(-1) ? this.#plan.clientAheadMs : 0;
    const caller = await this.#callers.connect(world, this.#random.fork(), aheadMs);
    const loop = async (random: SeededRandom, blockingChance: number): Promise<void> => {
      for (;;) {
        await caller.process.sleep(randomInt(random, 1, loopsPerRegion * this.#plan.thinkMsMax));
        if (this.#isStopped || world.isGone || this.#system.queue.nowMs > loadMsMax) return;
        this.#callCount++;
        await this.#step({
          caller,
          key: this.#drawKey(random),
          random,
          isBlocking: randomChance(random, blockingChance),
        });
      }
    };
    // Only one loop blocks, so that a region without a majority keeps making calls.
    await Promise.all(Array.from({ length: loopsPerRegion }, (_, at) => loop(this.#random.fork(), at === 0 ? 0.8 : 0)));
  }

  #drawKey(random: SeededRandom): string {
    if (randomChance(random, 0.7)) return `${prefix}hot${randomInt(random, 1, this.#plan.hotKeyCount)}`;
    if (randomChance(random, 0.25)) this.#nextName++;
    return `${prefix}name${randomInt(random, Math.max(1, this.#nextName - 1), this.#nextName)}`;
  }

  async #step(turn: Turn): Promise<void> {
    const { caller, random } = turn;
    const calls = this.#calls;
    const value = `g${this.#nextValue++}`;
    const write = async (input: WriteInput): Promise<void> => {
      if (calls.keepsIdempotencyKeys && randomChance(random, 0.12)) await calls.writeIdempotently(input, turn);
      else if ((await calls.write(input, turn)) !== null) this.#readElsewhere(turn);
    };
    const action = randomPick(random, actions);
    switch (action) {
      case 'create':
        return write({ op: 'cas', oldValue: null, newValue: value });
      case 'update':
      case 'swap': {
        const oldValue = await calls.read(action === 'update' ? 'global' : 'local', turn);
        if (oldValue === undefined) return;
        return write({ op: 'cas', oldValue, newValue: oldValue !== null && randomChance(random, 0.3) ? null : value });
      }
      case 'set':
      case 'delete':
        return write({ op: 'write', value: action === 'set' ? value : null });
      case 'read':
        if ((await calls.read('global', turn)) !== undefined) this.#readElsewhere(turn);
        return;
      case 'majority':
      case 'local':
        return void (await calls.read(action, turn));
      case 'txn': {
        // The parts of a transaction are held back in the logs that also carry the global entries.
        const then = [1, 2, 3, 4].map((number) => ({ set: `beside-global/${number}`, value }));
        return void (await caller.db.txn({ then }, { blocking: false, timeoutMs: 500 }).catch(ignoreRejected));
      }
    }
  }

  /** Often reads the key in another region just after a response, which is when a stale read is most likely. */
  #readElsewhere({ caller, key, random }: Turn): void {
    const others = this.#present.filter((other) => other !== caller);
    if (others.length === 0 || randomChance(random, 0.5)) return;
    const turn = { caller: randomPick(random, others), key, random: random.fork(), isBlocking: false };
    this.#callCount++;
    this.#callers.spawn(this.#calls.read(randomPick(random, ['global', 'majority']), turn).then(() => {}));
  }

  /** Waits until a majority of the voters responds in every region. The voters are forced only if a loss has made that impossible. */
  async #recover(): Promise<boolean> {
    const [system, voters] = [this.#system, this.#voters];
    const { worlds, plan } = system;
    const isReady = (): boolean =>
      !voters.isBusy && worlds.every((world) => world.isGone || this.#present.some((caller) => caller.world === world));
    await until(system, isReady, patienceMs);
    // `--voters` forces them itself.
    const mayForce = voters.hasLosses && plan.voters === undefined;
    if (mayForce && !(await this.#awaitMajorities(patienceMs))) voters.force();
    if ((await this.#awaitMajorities(recoveryMsMax)) && (await until(system, isReady, recoveryMsMax))) return true;
    const sets = membersOf(worlds).map(
      ({ name, core }) => `${name} has ${JSON.stringify(core?.status.votingRegions())}`,
    );
    this.#callers.violations.push({
      invariant: 'liveness',
      message: `the voters have not recovered: ${sets.join('; ')}`,
    });
    return false;
  }

  async #awaitMajorities(msMax: number): Promise<boolean> {
    const { queue } = this.#system;
    const call = { regions: 'majority', blocking: false, failover: false, timeoutMs: 5_000, catchUpMs: 0 } as const;
    for (const endMs = queue.nowMs + msMax; queue.nowMs < endMs; await sleep(this.#system, lookEveryMs)) {
      const reads = this.#present.map(({ db }) => db.list(lastName, call).catch(ignoreRejected));
      this.#system.owePromises();
      if ((await Promise.all(reads)).every((page) => page?.timeout === false) && this.#voters.areVotersAgreed)
        return true;
    }
    return false;
  }

  /** All regions claim one name at the same time. Each call must now have a definite outcome. */
  async #race(): Promise<void> {
    // A short deadline could pass before its write is decided.
    const calls = this.#callsIn(this.#lastHistory, { ...this.#plan, deadlineChance: 0 });
    const { queue, plan } = this.#system;
    // The horizon follows a majority's clocks and never falls (docs/global.md). If they were ahead by more than the retention, only a
    // client whose clock is as far ahead can write. After a jump of an hour, none can, because its node would correct it.
    const spoiledMs = startWallMs + queue.nowMs + (plan.timing.sessionIdleMs ?? Infinity);
    this.#isHorizonAhead = this.#clocks.countReaching(spoiledMs) >= this.#voters.majorityMin;
    const claim = async (usual: Caller, random: SeededRandom): Promise<void> => {
      const caller = this.#isHorizonAhead
        ? await this.#callers.connect(usual.world, random, uncorrectedAheadMs)
        : usual;
      const turn = { caller, key: lastName, random, isBlocking: true };
      const write = (): ReturnType<typeof calls.write> =>
        calls.write({ op: 'cas', oldValue: null, newValue: `g${this.#nextValue++}` }, turn);
      const retainedMs = queue.nowMs + (plan.timing.sessionIdleMs ?? Infinity);
      let result = await write();
      // A retention of 1.5 s can end while a restarted region waits for heartbeats, as with the seed 515229066.
      if (result === null && queue.nowMs >= retainedMs) result = await write();
      if (result === null && this.#isHorizonAhead && plan.faults.has('clockJump')) return;
      if (result === null || result.outcome === 'notApplied') {
        const message = `after the faults, a global write in ${caller.world.region} is ${result?.outcome ?? 'undecided'}`;
        this.#callers.violations.push({ invariant: 'liveness', message });
      }
      await calls.read('global', turn);
    };
    for (const caller of this.#present) this.#callers.spawn(claim(caller, this.#random.fork()));
    await this.#callers.idle();
  }

  #watchFeeds(): void {
    this.#readFeeds();
    this.#system.queue.after(lookEveryMs, () => this.#watchFeeds());
  }

  /** Passes every value that a region has committed to the history, whether or not a client read it. */
  #readFeeds(): void {
    for (const world of this.#system.worlds) {
      const { committed } = world.observer;
      for (const { key, value, version } of committed.slice(this.#seenCounts.get(world))) {
        if (value !== null) this.#historyOf(key)?.saw({ key, value, version, where: world.region });
      }
      this.#seenCounts.set(world, committed.length);
    }
  }

  #historyOf(key: string): History | undefined {
    if (key.startsWith(oneRegionPrefix)) return this.#oneRegion?.history;
    if (key === lastName) return this.#lastHistory;
    return key.startsWith(prefix) ? this.#history : undefined;
  }

  /** No outcome outlasts a short retention (I26), unless a clock that was far ahead has postdated it. */
  async #checkRetention(): Promise<void> {
    const { plan, worlds, queue, sometimes } = this.#system;
    const { sessionIdleMs } = plan.timing;
    const aheadMs = startWallMs + queue.nowMs + aheadMsMax;
    const isPostdated = this.#plan.clientAheadMs > aheadMsMax || this.#clocks.reachedAtMs(aheadMs) < Infinity;
    if (sessionIdleMs === undefined || isPostdated || this.#isHorizonAhead) return;
    const keeper = (): string | undefined =>
      replicasIn(worlds).find(({ replica: { state } }) => [...state.store.scan(state.keys.range('Go'))].length > 0)
        ?.name;
    const waitMs = 2 * (sessionIdleMs + aheadMsMax) + patienceMs;
    if (await until(this.#system, () => keeper() === undefined, waitMs)) sometimes.saw('global outcomes all dropped');
    else
      this.#callers.violations.push({ invariant: 'I26', message: `${keeper()} still has outcomes after ${waitMs} ms` });
  }

  /** Global writes are never concurrent, so none of them loses a conflict. */
  #checkLedgers(): void {
    for (const { name, core, storage } of membersOf(this.#system.worlds.filter(({ isGone }) => !isGone))) {
      const view = core?.replicasForTests[0]?.nodeContext.store ?? storage;
      const [entry] = storedPartitions(storage).flatMap((partition) => [...storedConflicts(view, partition, prefix)]);
      if (entry === undefined) continue;
      const message = `the conflict ledger of ${name} has ${entry.key} as ${entry.loserVersion}, for the reason ${entry.reason}`;
      return void this.#callers.violations.push({ invariant: 'I37', message });
    }
  }
}
