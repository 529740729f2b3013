import { randomChance, randomInt, randomPick, randomShuffle, type SeededRandom } from '@skerry/base';
import { SkerryError, type Client } from '@skerry/client';
import { election, type Election, type Hold, type Waiting } from '@skerry/recipes';
import type { ClientListeners, Machine } from '@skerry/testing/internal';
import { membersOf } from '../age/replicas.ts';
import type { System } from '../system.ts';
import { isFinalized } from '../upgrade.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';
import type { Callers } from './callers.ts';
import { RoamingProcess } from './roaming-process.ts';

const contendersMax = 3;
const checkEveryMs = 20;
/** The final check must succeed on any working links. */
const finalTtlMs = 10_000;

interface Contender {
  readonly name: string;
  readonly process: RoamingProcess;
  db: Client | null;
  /** It doubles whenever the links are too slow for it. */
  ttlMs: number;
}

interface Tenure {
  readonly contender: Contender;
  readonly hold: Hold;
  readonly sinceMs: number;
}

interface GlobalLocksOptions {
  readonly doors: ClientListeners;
  readonly random: SeededRandom;
  /** The regions in which contenders may run. */
  readonly homes: readonly World[];
  /** The default is a few round trips between the regions, so that a short run has many holders. */
  readonly ttlMs?: number;
  /** Multiplies the time between the faults of the contenders. */
  readonly faultPace?: number;
}

/** Real clients compete in a global election while they are paused and cut off. Their holds are compared in true time (I20). */
export class GlobalLocks {
  readonly violations: RunViolation[] = [];
  readonly #system: System;
  readonly #random: SeededRandom;
  readonly #ttlMs: number;
  readonly #faultPace: number;
  readonly #contenders: readonly Contender[];
  /** The holds whose holders have neither released them nor been told of their loss. */
  readonly #open = new Set<Tenure>();
  #last: Tenure | null = null;
  #runningCount = 0;
  #isHealed = false;
  #isVoid = false;

  constructor(system: System, { doors, random, homes, ttlMs, faultPace = 1 }: GlobalLocksOptions) {
    this.#system = system;
    this.#random = random;
    this.#faultPace = faultPace;
    this.#ttlMs = ttlMs ?? Math.max(randomPick(random, [300, 1_000]), Math.ceil(10 * system.plan.link.delayMs.max));
    const delayMs = { min: 0.5, max: randomPick(random, [2, this.#ttlMs / 25]) };
    this.#contenders = randomShuffle(random, [...homes])
      .slice(0, randomInt(random, 2, contendersMax))
      .map((home) => {
        const clockRate = randomPick(random, [0.91, 1, 1.1]);
        const process = new RoamingProcess(system, { doors, home, random: random.fork(), delayMs, clockRate });
        return { name: `the contender in ${home.region}`, process, db: null, ttlMs: this.#ttlMs };
      });
  }

  start(): void {
    for (const contender of this.#contenders) this.#spawn(this.#compete(contender, this.#random.fork()));
    this.#injectFaults();
    this.#checkRegularly();
  }

  /** Ends the faults. Each contender finishes the campaign that it has begun. */
  heal(): void {
    this.#isHealed = true;
    for (const { process } of this.#contenders) for (const world of this.#system.worlds) process.heal(world);
  }

  /**
   * Suspends the checks until the final one. Call it when an operator forces the voter set, which voids the guarantee.
   */
  forget(): void {
    this.#isVoid = true;
  }

  /** Call it once the regions have recovered. It waits for the open campaigns, and then checks that the lock still works. */
  async finish(callers: Callers): Promise<void> {
    const isIdle = (): boolean => this.#runningCount === 0;
    await callers.until(isIdle, 'a campaign for the global lock is still open');
    if (!isIdle()) return;
    const members = (): Machine[] => membersOf(this.#system.worlds.filter(({ isGone }) => !isGone));
    await callers.until(() => members().every(isFinalized), 'the upgrade is not finalized');
    this.#startFinalCheck();
    await callers.until(isIdle, 'a new campaign for the global lock is still open');
  }

  /** A new leader must be elected, and another region must see it and then its resignation. */
  #startFinalCheck(): void {
    const [candidate, observer] = this.#contenders as [Contender, Contender];
    if (this.#isVoid) this.#last = null;
    this.#isVoid = false;
    const expectLeader = async (token: string | null): Promise<void> => {
      const leader = await electionOf(observer).leader();
      if ((leader?.token ?? null) !== token)
        this.#fail(`${observer.name} sees ${JSON.stringify(leader)}, not ${token}`);
    };
    const check = async (): Promise<void> => {
      const tenure = this.#begin(candidate, await electionOf(candidate).campaign({ ttlMs: finalTtlMs }));
      await expectLeader(tenure.hold.token);
      this.#open.delete(tenure);
      if (!(await tenure.hold.release())) this.#fail(`${candidate.name} lost the lock without a fault`);
      await expectLeader(null);
    };
    this.#spawn(check());
  }

  async close(): Promise<void> {
    for (const { db } of this.#contenders) await db?.close({ force: true });
  }

  async #compete(contender: Contender, random: SeededRandom): Promise<void> {
    const { process } = contender;
    contender.db = await process.connect();
    while (!this.#isHealed) {
      const hold = await this.#campaign(contender, random);
      if (hold !== null) {
        const tenure = this.#begin(contender, hold);
        const endMs = this.#system.queue.nowMs + this.#ttlMs * randomPick(random, [0.1, 0.5, 2, 5]);
        while (hold.held && !this.#isHealed && this.#system.queue.nowMs < endMs) await process.sleep(checkEveryMs);
        if (!hold.held) this.#system.sometimes.saw('global lock lost');
        this.#open.delete(tenure);
        // A holder that has lost the lock need not release it.
        if (hold.held || randomChance(random, 0.5)) await hold.release();
      }
      await process.sleep(randomInt(random, 1, this.#ttlMs / 2));
    }
  }

  /** Returns null if the campaign has ended for a reason that the product documents. */
  async #campaign(contender: Contender, random: SeededRandom): Promise<Hold | null> {
    const { plan, worlds, sometimes } = this.#system;
    const tooShort = new AbortController();
    const onWait = ({ reason }: Waiting): void => {
      if (reason === 'ttlTooShort') tooShort.abort();
    };
    try {
      const options = { ttlMs: contender.ttlMs, signal: tooShort.signal, onWait };
      return await electionOf(contender, randomChance(random, 0.5)).campaign(options);
    } catch (error) {
      if (!(error instanceof SkerryError)) throw error;
      // A region that has lost its data does not know the cluster version either.
      const mayBeOld = plan.finalizeShare !== undefined || worlds.some(({ firstLife }) => firstLife !== null);
      if (error.code === 'ABORTED' && tooShort.signal.aborted) contender.ttlMs *= 2;
      else if (error.code === 'UPGRADE_FIRST' && mayBeOld) sometimes.saw('global lock refused before finalization');
      else throw error;
      return null;
    }
  }

  #begin(contender: Contender, hold: Hold): Tenure {
    const { queue, trace, sometimes, plan } = this.#system;
    const tenure = { contender, hold, sinceMs: queue.nowMs };
    const last = this.#last;
    trace.line(`${contender.name} leads with token ${hold.token}`);
    sometimes.saw('global lock acquired');
    if (queue.nowMs < (plan.finalizeShare ?? 0) * plan.safetyMs)
      this.#fail(`${describe(tenure)} holds the lock before the upgrade is finalized`);
    if (last !== null && hold.token <= last.hold.token) this.#fail(`${describe(tenure)} follows ${describe(last)}`);
    if ([...this.#open].some((one) => one.contender.process.isPaused))
      sometimes.saw('global lock taken from a paused holder');
    this.#last = tenure;
    this.#open.add(tenure);
    this.#checkExclusion();
    return tenure;
  }

  /** A holder may act until `held` turns false. Unless it is paused, it may also rely on the `lost` signal. */
  #checkExclusion(): void {
    const acting = [...this.#open].filter(
      ({ hold, contender }) => hold.held || (!hold.lost.aborted && !contender.process.isPaused),
    );
    if (acting.length < 2) return;
    this.#fail(`${acting.map(describe).join(' and ')} hold the lock at once`);
    this.#open.clear();
  }

  #checkRegularly(): void {
    this.#checkExclusion();
    if (!this.#isHealed) this.#system.queue.after(checkEveryMs, () => this.#checkRegularly());
  }

  /** Half of the faults hit the latest holder. */
  #injectFaults(): void {
    const { queue, worlds, trace } = this.#system;
    const random = this.#random;
    queue.after(this.#faultPace * randomInt(random, 100, 1_500), () => {
      if (this.#isHealed) return;
      const anyone = randomPick(random, this.#contenders);
      const { name, process } = randomChance(random, 0.5) ? anyone : (this.#last?.contender ?? anyone);
      const forMs = Math.round(this.#ttlMs * randomPick(random, [0.3, 0.8, 1.5, 3]));
      const kind = randomPick(random, ['pause', 'one', 'one', 'others', 'all'] as const);
      const cut = {
        pause: [],
        one: [randomPick(random, worlds)],
        others: worlds.filter((one) => one !== process.home),
        all: worlds,
      }[kind];
      trace.line(
        `fault ${name} is ${kind === 'pause' ? 'paused' : `cut from ${cut.map(({ region }) => region).join(' ')}`} for ${forMs}`,
      );
      if (kind === 'pause') process.pause(forMs);
      for (const world of cut) {
        process.cut(world);
        queue.after(forMs, () => process.heal(world));
      }
      this.#injectFaults();
    });
  }

  #fail(message: string): void {
    if (this.#isVoid) return;
    this.violations.push({ invariant: 'I20', message: `at ${Math.round(this.#system.queue.nowMs)} ms, ${message}` });
  }

  #spawn(task: Promise<void>): void {
    this.#runningCount++;
    void task
      .catch((error: Error) => this.violations.push({ invariant: 'crash', message: error.stack ?? error.message }))
      .finally(() => this.#runningCount--);
    this.#system.owePromises();
  }
}

/** Until the client has learned of the finalization, the default is a regional election, which I20 does not cover. */
function electionOf({ db, name }: Contender, prefersDefault = true): Election {
  return election(db as Client, 'e', name, prefersDefault && db?.scope === 'global' ? {} : { scope: 'global' });
}

function describe({ contender, hold, sinceMs }: Tenure): string {
  return `${contender.name} (token ${hold.token}, since ${Math.round(sinceMs)} ms)`;
}
