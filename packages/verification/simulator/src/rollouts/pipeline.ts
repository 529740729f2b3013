import { randomChance, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import type { Client, ListOptions } from '@skerry/client';
import {
  abortRollout,
  apply,
  plan,
  promoteRollout,
  RolloutRefusal,
  runRollout,
  startRollout,
  type Plan,
  type RolloutOptions,
  type RolloutOutcome,
  type RolloutSettings,
  type RolloutSummary,
  type Stage,
} from '@skerry/delivery';
import { deliveryPrefix, parseRecordKey } from '@skerry/delivery-records';
import { proxyOf } from '@skerry/testing/internal';
import { commandOptions, txnOverride } from '../fleet/fleet.ts';
import { withChanges } from '../fleet/layers.ts';
import { filesOf, storedValues, textOf, valuesText, type Values } from '../fleet/values.ts';
import type { World } from '../world.ts';
import { countChanges, drawChanges, drawFuseMs } from './candidates.ts';
import { Command } from './command.ts';
import { checkAborted, checkOutcome } from './outcomes.ts';
import type { RolloutsPlan } from './plan.ts';
import type { ControllerRun, RolloutFleet } from './rollout-fleet.ts';
import { prefix } from './rollout.ts';

export interface ResumeOptions {
  readonly id: string;
  readonly signal?: AbortSignal;
  /** Called with the controller's entry in {@link RolloutFleet.controllers}, for a caller that crashes the process. */
  readonly onRun?: (run: ControllerRun) => void;
  /** Called after each write that selects instances. */
  readonly onSelected?: () => void;
}

/** The commands of the delivery package in one region. The checker sees their calls and their outcomes. */
export class Pipeline {
  readonly world: World;
  readonly options: RolloutOptions;
  readonly #fleet: RolloutFleet;
  readonly #plan: RolloutsPlan;
  readonly #random: SeededRandom;

  constructor(fleet: RolloutFleet, world: World, random: SeededRandom) {
    this.world = world;
    this.options = commandOptions(world);
    this.#fleet = fleet;
    this.#plan = fleet.plan;
    this.#random = random;
  }

  /** A tag that no other value has. */
  newTag(quality: string): string {
    return `${this.world.region}.${++this.#fleet.tagCount}.${quality}`;
  }

  /** Applies the first values, so that later plans may prune them, and waits until every region has them. */
  async fill(db: Client, values: Values): Promise<void> {
    const { confirmMs: _, ...options } = this.options;
    await apply(db, await this.#planOf(db, values), { ...options, regions: 'all' });
  }

  /** Starts a rollout of random changes, and returns its ID. */
  async start(db: Client, fixed: Partial<RolloutSettings> = {}): Promise<string> {
    const [{ checker, system }, random] = [this.#fleet, this.#random];
    const settings = { ...this.#drawSettings(), ...fixed };
    const quality = randomPick(random, this.#plan.qualities);
    const isFatal = quality === 'crash' || quality === 'quit';
    const tag = this.newTag(isFatal ? `${quality}.${drawFuseMs(random, settings.bakeMs)}` : quality);
    const stored = await storedValues(db, prefix);
    const blindSpots = [...this.#fleet.stoppedRegions].map(({ region }) => `${region}/`);
    if (this.#plan.hasNestedInstance) blindSpots.push('jobs/');
    const changes = drawChanges(stored, { system, random, tag, blindSpots });
    const planned = await this.#planOf(db, withChanges(stored, changes));
    checker.planned.set(tag, replacedBy(planned));
    const { tap, options } = this.#applying(db, !this.#plan.isCalm && randomChance(random, 0.05));
    const id = await startRollout(tap, planned, { ...options, settings, message: tag }).catch((error: unknown) => {
      if (error instanceof RolloutRefusal && error.reason === 'untested')
        system.sometimes.saw('start refused for an untested key');
      throw error;
    });
    system.trace.line(`rollout ${id} ${tag} starts: ${valuesText(changes)} ${JSON.stringify(settings)}`);
    countChanges(system, stored, changes);
    return id;
  }

  /** Changes one key without stages. Returns true if it is known to be written. */
  async apply(db: Client, { key, abortOpen }: { readonly key: string; readonly abortOpen: boolean }): Promise<boolean> {
    const { checker } = this.#fleet;
    const changes = new Map([[key, `${this.newTag('plain')}@${key}`]]);
    const files = withChanges(await storedValues(db, prefix), changes);
    checker.hasMeddled = true;
    checker.mayWrite(files);
    const { tap, options: given } = this.#applying(db, abortOpen);
    const { confirmMs: _, ...options } = given;
    return (await apply(tap, await this.#planOf(db, files), options)).outcome === 'applied';
  }

  async resume(db: Client, { id, signal, onRun, onSelected }: ResumeOptions): Promise<RolloutOutcome> {
    const [fleet, random] = [this.#fleet, this.#random];
    const { queue } = fleet.system;
    const command = new Command(this.world);
    const gate = async (): Promise<string | null> => {
      await new Promise<void>(
        (resolve) => void db.runtime.setTimer(randomInt(random, 1, randomPick(random, [10, 1_400])), resolve),
      );
      command.freshMs = queue.nowMs;
      return !this.#plan.isCalm && randomChance(random, 0.05) ? 'by chance' : null;
    };
    const run = { id, world: this.world, startMs: queue.nowMs, endMs: Infinity };
    fleet.controllers.push(run);
    onRun?.(run);
    try {
      const options = { ...this.options, id, gate, ...(signal && { signal }) };
      return this.#checked(await runRollout(this.#tap(db, command, onSelected), prefix, options), command);
    } finally {
      run.endMs = Math.min(run.endMs, queue.nowMs);
    }
  }

  async promote(db: Client, { force }: { readonly force: boolean }): Promise<RolloutOutcome> {
    const command = new Command(this.world, { isForced: force });
    return this.#checked(await promoteRollout(this.#tap(db, command), prefix, { ...this.options, force }), command);
  }

  async abort(db: Client, options: RolloutOptions = this.options): Promise<RolloutOutcome> {
    const command = new Command(this.world);
    return this.#checked(await abortRollout(this.#tap(db, command), prefix, options), command);
  }

  #checked(outcome: RolloutOutcome, command: Command): RolloutOutcome {
    checkOutcome(this.#fleet, outcome, command);
    return outcome;
  }

  #planOf(db: Client, files: Values): Promise<Plan> {
    return plan(this.#tap(db, new Command(this.world)), filesOf(files), { prefix, prune: true });
  }

  /** The client and the options for a command that may abort the open rollout. */
  #applying(db: Client, abortOpen: boolean): { tap: Client; options: RolloutOptions & Parameters<typeof apply>[2] } {
    const command = new Command(this.world);
    const onAborted = (summary: RolloutSummary): void => checkAborted(this.#fleet, summary, command);
    return { tap: this.#tap(db, command), options: { ...this.options, drift: 'overwrite', abortOpen, onAborted } };
  }

  #drawSettings(): RolloutSettings {
    const [{ isCalm, isFleetSick, deployment, hasNestedInstance }, random] = [this.#plan, this.#random];
    const { region } = randomPick(random, this.#fleet.system.worlds);
    const stages = randomPick<Stage[]>(random, [
      [{ count: 1 }],
      [{ percent: 100 }],
      [{ count: 1 }, { percent: 100 }],
      [{ count: 1 }, { percent: 100 }],
      [{ count: 1 }, { percent: 50 }, { percent: 100 }],
      [isCalm ? { count: 2 } : { region }, { percent: 100 }],
    ]);
    const bakeMs = randomPick(random, [150, 400]);
    const mayRefuse = !isCalm || (deployment === null && !hasNestedInstance);
    return {
      stages,
      bakeMs,
      deadlineMs: bakeMs + 1_500,
      tolerate: { count: isCalm ? 0 : randomPick(random, [0, 0, 1]) },
      hasGate: randomChance(random, 0.2),
      hold: randomChance(random, 0.2),
      untested: mayRefuse && randomChance(random, 0.25) ? 'refuse' : 'warn',
      includeUnhealthy: randomChance(random, isFleetSick ? 0.8 : 0.15),
    };
  }

  #tap(db: Client, command: Command, onSelected?: () => void): Client {
    const { checker, system } = this.#fleet;
    const listed = (start: string, { after, keysOnly }: Pick<ListOptions, 'after' | 'keysOnly'> = {}): string => {
      if (start.startsWith(deliveryPrefix) && !after && keysOnly !== true) command.lists(start);
      return start;
    };
    return proxyOf(db, {
      list: (start, options) => db.list(listed(start, options), options),
      entries: (start, options) => db.entries(listed(start, options), options),
      txn: txnOverride(async (txn, options) => {
        const onRefused = checker.sent(txn, command);
        const response = await db.txn(txn, options);
        const names = response.results.map(({ key }) => parseRecordKey(key)?.name ?? key);
        if (response.valid && !response.succeeded) onRefused();
        else system.trace.line(`${this.world.region} wrote ${JSON.stringify(names)}`);
        if (names.some((name) => name.startsWith('selection/'))) onSelected?.();
        return response;
      }),
    });
  }
}

function replacedBy({ entries }: Plan): Values {
  return new Map(
    entries.flatMap(({ key, stored }) => (stored?.value ? [[key.slice(prefix.length), textOf(stored.value)]] : [])),
  );
}
