import { randomChance, randomInt, randomPick, randomShuffle } from '@skerry/base';
import { checkExpiringReads, checkExpiry, type Isolation } from '@skerry/checkers';
import type { Links } from '@skerry/testing/internal';
import type { Run, Workload } from '../framework/option.ts';
import { sleep, until } from '../framework/time.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';
import { Calls, type Key } from './calls.ts';
import { correctionMs, Episodes } from './episodes.ts';
import { shortRetentionMsMax, type DeadlinesPlan } from './plan.ts';
import { drain, retentionMsOf } from './storage.ts';
import { cartMs, Stories } from './stories.ts';
import { Watches } from './watches.ts';

const finishMsMax = 90_000;

/** Runs the stories under the faults, judges each key by the model, and then runs the episodes. */
export class DeadlinesRun implements Workload {
  readonly violations: readonly RunViolation[];
  readonly unknown: string[] = [];
  readonly #run: Run;
  readonly #plan: DeadlinesPlan;
  readonly #calls: Calls;
  readonly #stories: Stories;
  readonly #isolations: Isolation[] = [];
  /** The carts that were hidden on one side of a partition, and renewed on the other. */
  readonly #carts: Set<Key | null> = new Set();
  #watches: Watches | null = null;
  #openCount = 0;
  #judgedCount = 0;

  constructor(run: Run, plan: DeadlinesPlan) {
    this.#run = run;
    this.#plan = plan;
    this.#calls = new Calls(run);
    this.#stories = new Stories(run, this.#calls);
    this.violations = this.#calls.violations;
    for (const { clock } of run.system.machines) clock.jump(randomInt(run.random, -plan.skewMsMax, plan.skewMsMax));
  }

  get callCount(): number {
    return this.#calls.requests.count;
  }

  async play(): Promise<void> {
    const { system, random } = this.#run;
    const { activeMs, storyCount, jumpCount, cutsOff } = this.#plan;
    const someTime = (): Promise<void> => sleep(system, randomInt(random, 0, activeMs));
    await sleep(system, system.plan.calmMs ?? 0);
    this.#watches = new Watches(system, this.#calls, random);
    // The first stories begin at once, when the regions may not have met yet.
    for (let left = 2; left > 0; left--) this.#follow(this.#stories.any());
    for (let left = storyCount; left > 0; left--) this.#follow(someTime().then(() => this.#stories.any()));
    for (let left = jumpCount; left > 0; left--) this.#follow(someTime().then(() => this.#jumpClocks()));
    await Promise.all([sleep(system, activeMs), cutsOff && system.links !== null && this.#partition(system.links)]);
  }

  async finish(): Promise<void> {
    const { system } = this.#run;
    for (const { clock } of system.machines) clock.correct();
    await sleep(system, correctionMs);
    if (await until(system, () => this.#openCount === 0, finishMsMax)) await this.#drain();
    else this.#calls.fail('liveness', `${this.#openCount} stories are open after ${finishMsMax} ms without faults`);
  }

  async verify(): Promise<void> {
    if (this.#openCount > 0) return;
    await this.#judge();
    if (this.#plan.episodes.length === 0) await this.#watches?.checkEvents();
  }

  async check(): Promise<void> {
    if (this.#plan.episodes.length === 0 || this.#judgedCount === 0) return;
    const episodes = new Episodes(this.#run, this.#calls);
    for (const name of this.#plan.episodes) {
      if (this.violations.length > 0) return;
      this.#run.system.trace.line(`episode ${name}`);
      await episodes[name]();
      await this.#drain();
    }
    await this.#judge();
    await this.#watches?.checkEvents();
  }

  /** Begins a further story, for a workload that sets the pace itself. */
  begin(story: 'any' | 'dormant'): void {
    this.#follow(this.#stories[story]());
  }

  #follow(story: Promise<unknown>): void {
    this.#openCount++;
    void story
      .catch((error: unknown) => this.#calls.fail('crash', (error instanceof Error && error.stack) || String(error)))
      .finally(() => this.#openCount--);
  }

  #jumpClocks(): void {
    const { system, random } = this.#run;
    const all = [...randomPick(random, system.worlds).machines.values()];
    const byMs = randomPick(random, [-3_000, -1_200, 1_200, 3_000]);
    for (const { clock, name } of randomChance(random, 0.5) ? all : [randomPick(random, all)]) {
      system.trace.line(`fault: the clock of ${name} jumps by ${byMs}`);
      clock.jump(byMs);
    }
    system.sometimes.saw('clock jumped');
  }

  /** Cuts off one region for longer than the first deadline of some keys and the retention, while both sides use those keys. */
  async #partition(links: Links): Promise<void> {
    const { system, random } = this.#run;
    const [near, far] = randomShuffle(random, [...system.worlds]) as [World, World];
    const pairs = links.pairs.filter((pair) => pair.includes(far.region));
    await sleep(system, 500);
    const sides = { near, far, hasBegun: sleep(system, cartMs / 3) };
    for (let left = 3; left > 0; left--) {
      this.#follow(this.#stories.cart(sides).then((key) => this.#carts.add(key)));
      for (const kind of ['logout', 'mixed', 'mixed'] as const) this.#follow(this.#stories[kind](sides));
      if (this.#plan.withMajorities === true) this.#follow(this.#stories.missedRenewal(sides));
    }
    await sides.hasBegun;
    system.trace.line(`fault: ${far.region} is cut off while keys expire`);
    for (const pair of pairs) links.cut(...pair);
    const fromMs = system.queue.nowMs;
    const retentionMs = retentionMsOf(system);
    const endMs = fromMs + cartMs + 1_000 + (retentionMs > shortRetentionMsMax ? 0 : retentionMs);
    let toMs = fromMs;
    // The end of another fault may heal one of the links early.
    while (toMs < endMs && pairs.every((pair) => links.isCutSince(...pair, fromMs))) {
      toMs = system.queue.nowMs;
      await sleep(system, 50);
    }
    if (toMs < endMs) this.#carts.clear();
    this.#isolations.push({ region: far.index, fromMs, toMs });
    for (const pair of pairs) links.heal(...pair);
  }

  async #drain(): Promise<void> {
    const problem = await drain(this.#run.system);
    if (problem !== null) this.#calls.fail('I26', problem);
  }

  /** Reads the keys that are not judged yet on every node, and checks their histories. */
  async #judge(): Promise<void> {
    const calls = this.#calls;
    const keys = calls.keys.slice(this.#judgedCount);
    if (keys.length === 0) return;
    this.#judgedCount = calls.keys.length;
    for (const world of this.#run.system.worlds) {
      calls.clockOf(world).forgetErrors();
      await calls.list(keys, { world, isFinal: true });
      for (const node of world.members) await calls.list(keys, { world, node, consistent: false, isFinal: true });
    }
    for (const key of keys) this.#judgeKey(key);
    await this.#watches?.checkCopies();
  }

  #judgeKey(key: Key): void {
    const { system } = this.#run;
    const { worlds, evicted, sometimes } = system;
    const history = {
      key: key.name,
      type: key.type,
      calls: key.calls,
      clocks: this.#calls.clocks,
      isolations: this.#isolations,
      evicted: worlds
        .filter(({ region, firstLife }) => evicted.has(region) || firstLife !== null)
        .map(({ index }) => index),
      retentionMs: retentionMsOf(system),
    };
    // A region that has lost its data starts again in the model. The model cannot tell which of its writes survived.
    const calls = key.calls.filter(({ region, life }) => worlds[region]?.firstLife === life);
    const mayLackWrites = key.calls.some((call) => call.action.kind !== 'read' && !calls.includes(call));
    const result = mayLackWrites ? checkExpiringReads(history) : checkExpiry({ ...history, calls });
    sometimes.saw(mayLackWrites ? 'expiring key written in a lost region' : 'expiring key checked by the model');
    if (result === 'unknown') this.unknown.push(`I34 for ${key.name}`);
    else this.#calls.violations.push(...result);
    if (this.#carts.has(key) && key.calls.at(-1)?.shown !== null) sometimes.saw('cart returned after a partition');
  }
}
