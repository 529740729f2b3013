import { randomChance, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import type { Client, Txn, TxnOptions, TxnResponse } from '@skerry/client';
import { planUndo, RolloutRefusal, undoRollout, type RolloutOutcome } from '@skerry/delivery';
import { proxyOf } from '@skerry/testing/internal';
import { foreverMs, txnOverride, type Caller } from '../fleet/fleet.ts';
import { openRollout, stateOf } from '../fleet/region-state.ts';
import { textOf, valuesText } from '../fleet/values.ts';
import type { World } from '../world.ts';
import { drawKey } from './candidates.ts';
import { checkCalm } from './outcomes.ts';
import { Pipeline } from './pipeline.ts';
import type { ControllerRun, RolloutFleet } from './rollout-fleet.ts';
import { keys, prefix, type Rollout } from './rollout.ts';

/** Operators act at multiples of this interval, so that operators in different regions often act simultaneously. */
const slotMs = 500;
const actions = ['abort', 'abort', 'promote', 'force', 'hotfix', 'hotfix', 'delete', 'apply', 'undo', 'undo'] as const;

/** Simulates the CI jobs and the human operators of one region. */
export class Operator {
  readonly pipeline: Pipeline;
  readonly #fleet: RolloutFleet;
  readonly #world: World;
  readonly #random: SeededRandom;
  /** One function for each running job, which crashes that job. */
  readonly #crashes = new Set<() => void>();
  /** The promoted rollouts after which this region has made a plain apply. */
  readonly #overtaken = new Set<string>();

  constructor(fleet: RolloutFleet, world: World, random: SeededRandom) {
    this.pipeline = new Pipeline(fleet, world, random.fork());
    this.#fleet = fleet;
    this.#world = world;
    this.#random = random;
  }

  connect(): Promise<Caller> {
    return this.#fleet.connect(this.#world, this.#random, { failover: false });
  }

  /** Acts until the faults are over. Each controller runs in a process of its own, which may crash. */
  async live(meddleChance: number): Promise<void> {
    const [fleet, random] = [this.#fleet, this.#random];
    const { db, process } = await this.connect();
    for (;;) {
      const thinkMs = randomInt(random, 1, fleet.plan.thinkMsMax);
      await process.sleep(thinkMs + slotMs - ((fleet.system.queue.nowMs + thinkMs) % slotMs));
      if (fleet.isStopped) return;
      fleet.spawn(randomChance(random, meddleChance) ? this.#meddle(db) : this.#runJob());
    }
  }

  /** Runs one job after the other, until the faults are over. */
  async runJobs(): Promise<void> {
    const fleet = this.#fleet;
    for (await fleet.sleep(400); !fleet.isStopped; await fleet.sleep(randomInt(this.#random, 100, 700)))
      await new Promise<void>((resolve) => void fleet.attempt(this.#runJob(resolve)).then(resolve));
  }

  /** Rolls out one good change after the other, and requires each to be promoted. */
  async liveCalmly(): Promise<void> {
    const [fleet, pipeline] = [this.#fleet, this.pipeline];
    const { db } = await this.connect();
    for (await fleet.sleep(600); !fleet.isStopped; await fleet.sleep(200)) {
      let id: string | undefined;
      try {
        id = await pipeline.start(db);
        const outcome = await pipeline.resume(db, { id });
        checkCalm(fleet, outcome.state === 'held' ? await this.#promoteLater(db) : outcome);
      } catch (error) {
        if (
          id === undefined &&
          fleet.plan.deployment === 'recreate' &&
          error instanceof RolloutRefusal &&
          error.reason === 'nobody-selected'
        )
          continue;
        return fleet.violate('liveness', `a good change is not promoted: ${String(error)}`);
      }
    }
  }

  crashJobs(): void {
    for (const crash of this.#crashes) crash();
  }

  /** Ends the open rollout. */
  async finish(db: Client, id: string): Promise<void> {
    const isResumed = randomChance(this.#random, 0.3);
    if (!isResumed || (await this.pipeline.resume(db, { id })).state === 'held') await this.pipeline.abort(db);
  }

  /** Starts or resumes a rollout. The job crashes or is canceled at a random moment, often just after it has selected instances. */
  async #runJob(onCrash?: () => void): Promise<void> {
    const [{ system }, random, pipeline] = [this.#fleet, this.#random, this.pipeline];
    const { db, process } = await this.connect();
    const canceled = new AbortController();
    let run: ControllerRun | undefined;
    const end = (how: 'crashed' | 'canceled'): void => {
      system.trace.line(`fault a controller in ${this.#world.region} has ${how}`);
      system.sometimes.saw(`controller ${how}`);
      if (run !== undefined) run.endMs = Math.min(run.endMs, system.queue.nowMs);
      if (how === 'canceled') return canceled.abort();
      process.stall(foreverMs);
      this.#crashes.delete(crash);
      onCrash?.();
    };
    const crash = (): void => end('crashed');
    const fail = (): void => end(randomPick(random, ['crashed', 'crashed', 'canceled']));
    const cancelTimer = process.setTimer(randomInt(random, 1, 15_000), fail);
    this.#crashes.add(crash);
    try {
      const id = randomChance(random, 0.4)
        ? (openRollout(stateOf(this.#world), prefix) ?? (await pipeline.start(db)))
        : await pipeline.start(db);
      const onSelected = (): void => void (randomChance(random, 0.1) && fail());
      const outcome = await pipeline.resume(db, {
        id,
        signal: canceled.signal,
        onRun: (one) => (run = one),
        onSelected,
      });
      const { state } = outcome.state === 'held' ? await this.#promoteLater(db) : outcome;
      if (state === 'promoted' && randomChance(random, 0.35)) await this.#undo(db, drawKey(system, random));
    } finally {
      cancelTimer();
      this.#crashes.delete(crash);
      await db.close({ force: true });
    }
  }

  async #promoteLater(db: Client): Promise<RolloutOutcome> {
    await new Promise<void>((resolve) => void db.runtime.setTimer(randomInt(this.#random, 1, 800), resolve));
    return this.pipeline.promote(db, { force: false });
  }

  async #meddle(db: Client): Promise<unknown> {
    const [{ checker, system }, random, pipeline] = [this.#fleet, this.#random, this.pipeline];
    const [action, key] = [randomPick(random, actions), drawKey(system, random)];
    system.trace.line(`${this.#world.region} operator: ${action} ${key}`);
    if (action === 'abort') return pipeline.abort(db);
    if (action === 'promote' || action === 'force') return pipeline.promote(db, { force: action === 'force' });
    checker.hasMeddled = true;
    if (action === 'apply') return this.#apply(db, key);
    if (action === 'undo') return this.#undo(db, key);
    // Never delete `default/a`, so that every instance keeps at least one value.
    if (action === 'delete') return key === 'default/a' ? null : db.delete(prefix + key);
    const value = `${pipeline.newTag('hotfix')}@${key}`;
    checker.mayWrite(new Map([[key, value]]));
    return db.set(prefix + key, value);
  }

  /** The rollouts whose promotion is in this region, in the order of their starts. */
  #promoted(): Rollout[] {
    const state = stateOf(this.#world);
    return [...this.#fleet.checker.rollouts.values()].filter(({ id }) => state.has(keys.promotion(id)));
  }

  async #apply(db: Client, key: string): Promise<void> {
    const promoted = this.#promoted();
    if (await this.pipeline.apply(db, { key, abortOpen: randomChance(this.#random, 0.5) }))
      for (const { id } of promoted) this.#overtaken.add(id);
  }

  /** An undo restores exactly what its rollout replaced. Without an ID, it refuses after a later apply. */
  async #undo(db: Client, key: string): Promise<void> {
    const [{ checker, system }, random] = [this.#fleet, this.#random];
    checker.hasMeddled = true;
    if (randomChance(random, 0.5)) await this.#apply(db, key);
    const last = this.#promoted().at(-1)?.id;
    const id = randomChance(random, 0.35) ? last : undefined;
    const overtaken = new Set(id === undefined ? this.#overtaken : []);
    const written = new Map<string, string | null>();
    const txn = (sent: Txn, options: TxnOptions): Promise<TxnResponse> => {
      for (const action of sent.then ?? []) {
        if ('delete' in action && action.delete.startsWith(prefix))
          written.set(action.delete.slice(prefix.length), null);
        if ('set' in action && action.set.startsWith(prefix))
          written.set(action.set.slice(prefix.length), textOf(action.value as Uint8Array));
      }
      return db.txn(sent, options);
    };
    const options = { ...this.pipeline.options, ...(id !== undefined && { id }) };
    if (randomChance(random, 0.3)) await planUndo(db, prefix, options);
    const result = await undoRollout(proxyOf(db, { txn: txnOverride(txn) }), prefix, options).catch(
      (error: unknown) => {
        if (error instanceof RolloutRefusal && error.reason === 'later-apply')
          system.sometimes.saw('undo refused after a later apply');
        throw error;
      },
    );
    const { tag, changes, replaced } = checker.rollouts.get(result.id) as Rollout;
    const expected = valuesText(new Map([...changes.keys()].map((one) => [one, replaced.get(one) ?? null])));
    system.sometimes.saw(id === undefined ? 'promotion undone' : 'undo by ID');
    if (overtaken.has(result.id)) checker.violate('undo', `${tag} was undone without its ID after a later apply`);
    if (result.id !== (id ?? result.id) || valuesText(written) !== expected)
      checker.violate('undo', `the undo of ${tag} wrote ${valuesText(written)} instead of ${expected}`);
  }
}
