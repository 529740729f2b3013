import { randomChance, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import type { Client } from '@skerry/client';
import {
  abortRollout,
  apply,
  plan,
  runRollout,
  startRollout,
  undoRollout,
  type Plan,
  type RolloutOptions,
  type RolloutOutcome,
  type RolloutSettings,
  type Stage,
} from '@skerry/delivery';
import { startWallMs } from '@skerry/testing/internal';
import type { Fleet } from '../fleet/fleet.ts';
import { commit, filesOf, storedValues, valuesText, type Values } from '../fleet/values.ts';
import { agentTiming, type Quality } from './application.ts';
import type { RestartChecker } from './checker.ts';
import type { RestartChange } from './plan.ts';
import { prefix, type Server } from './server.ts';
import type { Supervisor } from './supervisor.ts';

const badQualities = ['hang', 'crash', 'flaky'] as const;
/** The deadline is shorter than the restarts of a fleet, so a stage passes only if its waiting instances do not use it up. */
const stageTiming = { bakeMs: 400, deadlineMs: 2_000 };
/** An application that is down fails its health checks within this time, and a fix reaches it within this time again. */
const fixMsMax = 1_500;
/** How long a version that fails late stays stored, for each instance. That is enough for a restart. */
const lateTurnMs = 2_000;
/** One instance claims a reload and survives it, and the others follow within this time. */
const reloadMsMax = agentTiming.minHealthyMs + 2_000;
/** How long each instance may take while a sick one keeps trying the same version. */
const sickTurnMsMax = 8_000;

interface Parts {
  readonly fleet: Fleet;
  readonly checker: RestartChecker;
  readonly supervisor: Supervisor;
  readonly isCalm: boolean;
}

interface Expectation {
  readonly isLate: (server: Server) => boolean;
  readonly msMax: number;
  /** Describes a server that is late, after its name. */
  readonly what: string;
}

/** Changes the keys `app`, `page`, `pool` and `secret`, each time through a random region. */
export class Operator {
  readonly clients: Client[] = [];
  readonly #parts: Parts;
  readonly #random: SeededRandom;
  readonly #options: RolloutOptions;
  #count = 0;
  /** A reload has been made, so each later change also replaces `page`, which may be bad. */
  #hasPage = false;

  constructor(parts: Parts, random: SeededRandom) {
    const { queue } = parts.fleet.system;
    this.#parts = parts;
    this.#random = random;
    this.#options = { wallClock: () => startWallMs + Math.round(queue.nowMs), confirmMs: 2_000 };
  }

  /** Applies the first values, and waits until every region has them. */
  async fill(): Promise<void> {
    const { fleet } = this.#parts;
    for (const world of fleet.system.worlds) {
      const { db } = await fleet.connect(world, this.#random.fork(), { failover: false });
      this.clients.push(db);
    }
    const db = randomPick(this.#random, this.clients);
    const values = new Map(Object.entries({ app: this.#app('good'), pool: '0', secret: '0' }));
    const { confirmMs: _, ...options } = this.#options;
    await apply(db, await planOf(db, values), { ...options, regions: 'all' });
  }

  /**
   * - `write`, `badWrite`, `pickyWrite`: a direct write, which starts on all instances, on none, or on every second one.
   * - `lateWrite`: a direct write that starts everywhere and fails a moment later, followed by its fix.
   * - `sickWrite`: a good direct write, while one instance is unhealthy for a reason of its own.
   * - `reload`, `badReload`: a direct write that only reloads the commands, which survive it or exit.
   * - `rollout`, `badRollout`: a rollout of a change that starts on all instances, or on none.
   * - `gatedRollout`: the gate fails a rollout that has reached all instances, which must then return.
   * - `hotfixedRollout`: another key changes during a rollout. `undoneRollout`: an undo follows the promotion.
   * - `revocation`: the secret stops working, so that the whole fleet is down until a write replaces it.
   */
  async make(change: RestartChange): Promise<void> {
    const [{ fleet, checker }, random] = [this.#parts, this.#random];
    const db = randomPick(random, this.clients);
    fleet.system.trace.line(`operator in ${db.home}: ${change}`);
    checker.changing();
    if (change === 'write' || change === 'pickyWrite') return this.#write(db, change === 'write' ? 'good' : 'picky');
    if (change === 'badWrite') return this.#write(db, randomPick(random, badQualities));
    if (change === 'lateWrite') return this.#writeLate(db);
    if (change === 'sickWrite') return this.#writeWhileSick(db);
    if (change === 'reload' || change === 'badReload') return this.#reload(db, change === 'reload' ? 'good' : 'crash');
    if (change === 'revocation') return this.#revoke(db);
    try {
      await this.#roll(db, change);
    } catch (error) {
      if (this.#parts.isCalm) fleet.violate('liveness', `the change ${change} fails: ${String(error)}`);
      throw error;
    } finally {
      await fleet.attempt(abortRollout(db, prefix, this.#options));
      checker.candidate = null;
    }
  }

  #app(quality: Quality): string {
    return `${++this.#count}.${quality}`;
  }

  get #goodPage(): { readonly page?: string } {
    return this.#hasPage ? { page: '0.good' } : {};
  }

  /** Every write carries the current secret, because an earlier write of it may have been lost. */
  async #write(db: Client, quality: Quality): Promise<void> {
    const { fleet, checker, supervisor } = this.#parts;
    const app = this.#app(quality);
    const values = new Map(Object.entries({ app, ...this.#goodPage, secret: String(supervisor.secretMin) }));
    if (badQualities.some((bad) => bad === quality)) checker.changing(app);
    fleet.system.trace.line(`operator writes ${valuesText(values)}`);
    await commit(db, prefix, values);
  }

  async #writeLate(db: Client): Promise<void> {
    const { fleet, checker, supervisor } = this.#parts;
    const { queue, sometimes } = fleet.system;
    checker.harm.lateWriteMs = queue.nowMs;
    await this.#write(db, randomPick(this.#random, ['late', 'late', 'dying']));
    await fleet.sleep((supervisor.servers.length + 1) * lateTurnMs);
    if (supervisor.servers.some(({ status }) => status.waitCause === 'harm')) sometimes.saw('harmful write held back');
    const harmed = supervisor.servers.filter(({ application }) => (application?.harmedMs ?? Infinity) < queue.nowMs);
    await this.#write(db, 'good');
    const isLate = (server: Server): boolean => !server.isGone && !server.application?.isViable;
    await this.#requireAll(harmed, { isLate, msMax: fixMsMax, what: 'is harmed, and waits with the fix' });
  }

  async #writeWhileSick(db: Client): Promise<void> {
    const { fleet, supervisor } = this.#parts;
    const { host } = randomPick(this.#random, supervisor.servers);
    const others = supervisor.servers.filter((server) => server.host !== host);
    fleet.system.trace.line(`fault: ${host.name} is sick`);
    host.isSick = true;
    try {
      await fleet.sleep(fixMsMax);
      await this.#write(db, 'good');
      const app = `${this.#count}.good`;
      const isLate = ({ application, isGone }: Server): boolean => !isGone && application?.values.get('app') !== app;
      const msMax = others.length * sickTurnMsMax;
      if (await this.#requireAll(others, { isLate, msMax, what: `lacks ${app}, because ${host.name} is sick` }))
        fleet.system.sometimes.saw('good write passed a sick instance');
    } finally {
      host.isSick = false;
    }
  }

  async #reload(db: Client, quality: Quality): Promise<void> {
    const { fleet, supervisor } = this.#parts;
    const page = this.#app(quality);
    this.#hasPage = true;
    fleet.system.trace.line(`operator writes page=${page}`);
    await commit(db, prefix, new Map([['page', page]]));
    if (quality !== 'good') return;
    const commands = supervisor.servers.filter(({ host }) => host.hasCommand);
    const isLate = ({ application }: Server): boolean => application?.values.get('page') !== page;
    await this.#requireAll(commands, { isLate, msMax: reloadMsMax, what: `has not reloaded ${page}` });
  }

  /** Waits until no server is late, and returns false if one still is after `msMax`. In a calm run, that is a violation. */
  async #requireAll(servers: readonly Server[], { isLate, msMax, what }: Expectation): Promise<boolean> {
    const { fleet, isCalm } = this.#parts;
    await fleet.until(() => !servers.some(isLate), msMax);
    const late = servers.find(isLate);
    if (late !== undefined && isCalm) fleet.violate('liveness', `${late.host.name} ${what}`);
    return late === undefined;
  }

  async #revoke(db: Client): Promise<void> {
    const { fleet, supervisor, isCalm } = this.#parts;
    const secret = String(++supervisor.secretMin);
    await fleet.sleep(fixMsMax);
    await this.#write(db, 'good');
    await fleet.sleep(fixMsMax);
    const late = supervisor.servers.find(({ application }) => application?.values.get('secret') !== secret);
    if (late === undefined) fleet.system.sometimes.saw('fix reached a fleet that was down');
    else if (isCalm) fleet.violate('liveness', `${late.host.name} is down, and waits with the fix`);
  }

  async #roll(db: Client, change: RestartChange): Promise<void> {
    const [{ fleet }, random] = [this.#parts, this.#random];
    const { sometimes, trace } = fleet.system;
    const app = this.#app(change === 'badRollout' ? randomPick(random, ['hang', 'crash']) : 'good');
    const [one, all] = [{ count: 1 }, { percent: 100 }];
    const hasGate = change === 'gatedRollout';
    const stages = hasGate ? [all] : randomPick<Stage[]>(random, [[one], [all], [one, all]]);
    const settings = {
      ...stageTiming,
      stages,
      tolerate: { count: 0 },
      hasGate,
      hold: false,
      untested: 'warn' as const,
    };
    const id = await this.#start(db, app, settings);
    trace.line(`operator rolls out ${app} as ${id} in ${JSON.stringify(stages)}`);
    if (change === 'hotfixedRollout')
      fleet.spawn(fleet.sleep(randomInt(random, 0, 3_000)).then(() => this.#hotfix(db, app)));
    const outcome = await runRollout(db, prefix, {
      ...this.#options,
      id,
      ...(hasGate && { gate: () => Promise.resolve('as planned') }),
      onProgress: ({ event }) => event === 'queue' && sometimes.saw('stage waited for a slot'),
    });
    this.#check(change, outcome, app);
    if (change !== 'undoneRollout' || outcome.state !== 'promoted') return;
    if (randomChance(random, 0.5)) await fleet.sleep(randomInt(random, 0, 3_000));
    await undoRollout(db, prefix, this.#options);
  }

  /** An earlier write of another region can arrive between the plan and the start, which must then be refused. The operator plans again. */
  async #start(db: Client, app: string, settings: RolloutSettings): Promise<string> {
    const stored = await storedValues(db, prefix);
    const planned = await planOf(db, new Map([...stored, ...Object.entries({ app, ...this.#goodPage })]));
    this.#parts.checker.candidate = app;
    try {
      return await startRollout(db, planned, { ...this.#options, settings, drift: 'overwrite', abortOpen: true });
    } catch (error) {
      if (!this.#parts.isCalm || valuesText(await storedValues(db, prefix)) === valuesText(stored)) throw error;
      return this.#start(db, app, settings);
    }
  }

  async #hotfix(db: Client, app: string): Promise<void> {
    if (this.#parts.checker.candidate === app) await db.set(`${prefix}pool`, String(++this.#count));
  }

  #check(change: RestartChange, outcome: RolloutOutcome, app: string): void {
    const { fleet, supervisor, isCalm } = this.#parts;
    const { state, reason, abort, returned, returning, stuck, unknown } = outcome;
    const ending = `the rollout of ${app} is ${state} (${reason}: ${abort?.reason})`;
    fleet.system.trace.line(`operator: ${ending} ${JSON.stringify({ returned, returning, stuck, unknown })}`);
    if (state === 'promoted') fleet.system.sometimes.saw('restarting instances promoted');
    if (returning.length > 0) fleet.system.sometimes.saw('instance reported as returning');
    if (change === 'badRollout' && state === 'promoted') fleet.violate('I23', ending);
    const runsCandidate = (name: string): boolean =>
      supervisor.servers.some(({ host, application }) => host.name === name && application?.values.get('app') === app);
    if (state === 'aborted' && returned.some(runsCandidate))
      fleet.violate('outcome', `${returned.find(runsCandidate)} is reported as back, but runs ${app}`);
    if (!isCalm) return;
    const expected = change === 'badRollout' ? 'instance-failed' : change === 'gatedRollout' ? 'gate-failed' : 'passed';
    if (reason !== expected) fleet.violate('liveness', ending);
    // An instance without a budget has no good version to return to if the stored one is bad.
    const hasBudget = (name: string): boolean =>
      supervisor.servers.some(({ host }) => host.name === name && host.maxUnavailable !== null);
    const lost = [...stuck.map(({ name }) => name), ...unknown].find(hasBudget);
    if (lost !== undefined) fleet.violate('outcome', `${lost} is reported as neither back nor returning`);
  }
}

function planOf(db: Client, values: Values): Promise<Plan> {
  return plan(db, filesOf(values), { prefix });
}
