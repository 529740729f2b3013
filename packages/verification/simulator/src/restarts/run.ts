import { randomChance, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import { backlogText, rolloutStatus } from '@skerry/delivery';
import { countClusterChanges } from '../fleet/cluster-changes.ts';
import { Fleet } from '../fleet/fleet.ts';
import { valuesText } from '../fleet/values.ts';
import type { FaultControl, Run, Workload } from '../framework/option.ts';
import type { RunViolation } from '../violation.ts';
import { RestartChecker, storedText } from './checker.ts';
import { Operator } from './operator.ts';
import type { RestartChange, RestartsPlan } from './plan.ts';
import { prefix } from './server.ts';
import { Supervisor } from './supervisor.ts';

const sampleEveryMs = 200;
const reasonsEveryMs = 1_000;
/** One restart without a fault, including the return from a failed start and the handover of the slot. */
const restartMsMax = 5_000;
/** After the last fault, claims must expire and agents must register again. */
const recoveryMsMax = 45_000;
/** These changes are judged by their effect on a fleet that is at rest. For example, a start that fails leads to a return, which delays a fix. */
const needsRest: ReadonlySet<RestartChange> = new Set(['revocation', 'lateWrite', 'sickWrite', 'reload', 'badReload']);

/** The `--restarts` workload: a few changes to applications that restart, after which all of them must run the stored values. */
export class RestartsRun implements Workload {
  readonly #faults: FaultControl;
  readonly #fleet: Fleet;
  readonly #plan: RestartsPlan;
  readonly #random: SeededRandom;
  readonly #checker: RestartChecker;
  readonly #supervisor: Supervisor;
  readonly #operator: Operator;

  constructor({ system, random, faults }: Run, plan: RestartsPlan) {
    this.#faults = faults;
    const fleet = (this.#fleet = new Fleet(system));
    const checker = (this.#checker = new RestartChecker(fleet, plan.patienceMs));
    const supervisor = (this.#supervisor = new Supervisor({ fleet, checker, plan }, random.fork()));
    this.#operator = new Operator({ fleet, checker, supervisor, isCalm: plan.isCalm }, random.fork());
    this.#plan = plan;
    this.#random = random;
  }

  get violations(): RunViolation[] {
    return this.#fleet.violations;
  }

  get callCount(): number {
    return this.#plan.changes.length;
  }

  async play(): Promise<void> {
    const [fleet, supervisor, checker] = [this.#fleet, this.#supervisor, this.#checker];
    fleet.repeat(sampleEveryMs, () => checker.contacts.sample(supervisor.processes));
    fleet.repeat(reasonsEveryMs, () => checker.requireReasons(supervisor.servers));
    await fleet.prepare(this.#faults, async () => {
      await this.#operator.fill();
      supervisor.start();
      await this.#converge();
    });
    countClusterChanges(fleet, 'restart', () => supervisor.servers.some((server) => checker.isRestarting(server)));
    for (const change of this.#plan.changes) await this.#make(change);
    supervisor.arm(null);
    // An agent can keep exiting if it has no good version, so the wait is limited.
    await fleet.until(() => supervisor.pending === 0, recoveryMsMax);
  }

  /** The next change often begins while instances still wait for this one. */
  async #make(change: RestartChange): Promise<void> {
    const [fleet, random, { isCalm, disturbances }] = [this.#fleet, this.#random, this.#plan];
    if (!isCalm && randomChance(random, 0.7)) this.#supervisor.arm(randomPick(random, disturbances));
    if (needsRest.has(change)) await fleet.until(() => this.#difference() === null, this.#fleetMsMax);
    if (needsRest.has(change) && this.#difference() !== null) return;
    await fleet.attempt(this.#operator.make(change));
    // An instance that is about to fail, or has yet to recover, would fail a rollout.
    if (change === 'lateWrite' || change === 'sickWrite')
      await fleet.until(() => this.#difference() === null, this.#fleetMsMax);
    else if (randomChance(random, 0.3)) await fleet.sleep(randomInt(random, 0, 3_000));
    else await fleet.until(() => this.#difference() === null, randomInt(random, 5_000, 10_000));
  }

  async finish(): Promise<void> {
    const fleet = this.#fleet;
    const { worlds } = fleet.system;
    const stored = (): string[] => [...new Set(worlds.map(storedText))];
    await fleet.until(() => stored().length === 1, recoveryMsMax);
    if (/\.(hang|crash|flaky)/.test(stored().join())) await this.#requireHeldBack();
    // The last change stays if it is good, so that a lost wake-up is not hidden by a further one.
    const isGood = stored().every(
      (text) =>
        /app=\d+\.good/.test(text) && !text.includes('.crash') && text.endsWith(`secret=${this.#supervisor.secretMin}`),
    );
    if (!isGood) await this.#operator.make('write');
    await this.#converge();
    fleet.close();
  }

  /** While the stored version is bad, the status must name each instance that serves an older one, with the reason. */
  async #requireHeldBack(): Promise<void> {
    const fleet = this.#fleet;
    const db = randomPick(this.#random, this.#operator.clients);
    const endMs = fleet.system.queue.nowMs + this.#fleetMsMax;
    for (; ; await fleet.sleep(500)) {
      const { backlog } = await rolloutStatus(db, prefix);
      const named = backlog.groups.find(({ reason }) => reason === 'failure')?.names ?? [];
      const serving = this.#supervisor.servers.filter(({ application }) =>
        application?.hasStarted(fleet.system.queue.nowMs),
      );
      const unnamed = serving.find(({ host }) => !named.includes(host.name));
      if (unnamed === undefined) return fleet.system.sometimes.saw('bad write held back');
      if (fleet.system.queue.nowMs > endMs)
        return fleet.violate('I32', `${unnamed.host.name} is not shown as held back: ${backlogText(backlog)}`);
    }
  }

  async #converge(): Promise<void> {
    await this.#fleet.until(() => this.#difference() === null, this.#fleetMsMax);
    const difference = this.#difference();
    if (difference !== null) this.#fleet.violate('convergence', difference);
  }

  /** How long a good change may take to reach all instances once the faults have ended. */
  get #fleetMsMax(): number {
    const { instances, isCalm } = this.#plan;
    return instances.length * restartMsMax + (isCalm ? 0 : recoveryMsMax);
  }

  /** Null if every application has started on the values that all regions store, and no agent waits or holds a slot. */
  #difference(): string | null {
    const { servers } = this.#supervisor;
    const { worlds, queue } = this.#fleet.system;
    if (servers.length < this.#plan.instances.length) return 'an agent keeps exiting';
    const describe = ({ host, application, status }: (typeof servers)[number]): string =>
      `${host.name} runs ${valuesText(application?.values ?? new Map())}, and reports ${JSON.stringify(status)}`;
    const busy = servers.find(
      (server) =>
        !server.application?.hasStarted(queue.nowMs) || server.status.state !== 'healthy' || server.status.hasSlot,
    );
    if (busy !== undefined) return describe(busy);
    for (const stored of worlds.map(storedText)) {
      const late = servers.find(({ application }) => valuesText(application?.values ?? new Map()) !== stored);
      if (late !== undefined) return `${describe(late)}, but the store has ${stored}`;
    }
    return null;
  }
}
