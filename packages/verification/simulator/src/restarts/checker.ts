import { stateOf, valuesIn, type RegionState } from '../rollouts/command.ts';
import type { Fleet } from '../rollouts/fleet.ts';
import { keys } from '../rollouts/rollout.ts';
import { valuesText, type Values } from '../rollouts/values.ts';
import type { World } from '../world.ts';
import type { Agent, Switch } from './agent.ts';
import type { Application } from './application.ts';
import { Contacts, graceMs } from './contacts.ts';

/** How long a connected instance may run another version than the stored one without reporting why. */
const silenceMsMax = 3_000;

/** An agent with a budget has stopped a healthy application. The restart lasts until that version, or the return from it, has started. */
interface Restart {
  readonly agent: Agent;
  readonly budget: number;
  readonly startMs: number;
  /** The process that was stopped. */
  readonly previous: Application;
  readonly values: Values;
  /** When the agent left these values again because they had failed. It is infinite until then. */
  failedMs: number;
}

/** A direct write that starts on no instance, while it is the last change. */
interface BadWrite {
  readonly app: string;
  readonly sentMs: number;
  readonly tries: Restart[];
}

/** Checks I32, and the part of I23 that concerns slots, by the starts and stops of the applications. */
export class RestartChecker {
  readonly contacts: Contacts;
  /** The value of `app` in the rollout that is open, or null. */
  candidate: string | null = null;
  readonly #fleet: Fleet;
  readonly #backoffMs: number;
  /** The latest restart of each agent, which may have ended. */
  readonly #restarts = new Map<Agent, Restart>();
  /** Since when each agent has lagged without reporting why. */
  readonly #silentMs = new Map<Agent, number>();
  #badWrite: BadWrite | null = null;

  constructor(fleet: Fleet, patienceMs: number) {
    this.contacts = new Contacts(fleet.system, patienceMs);
    this.#fleet = fleet;
    this.#backoffMs = patienceMs / 3;
  }

  /** Called before each change. `badApp` is the value of a direct write that will start nowhere. */
  changing(badApp: string | null = null): void {
    this.#badWrite = badApp === null ? null : { app: badApp, sentMs: this.#nowMs, tries: [] };
  }

  /** True if the agent is in a restart that counts toward the budget. */
  isRestarting(agent: Agent): boolean {
    const restart = this.#restarts.get(agent);
    const { application, isGone } = agent;
    if (restart === undefined || application === null || isGone || !restart.previous.isViable) return false;
    return application === restart.previous || !application.hasStarted(this.#nowMs);
  }

  switching(agent: Agent, { values, rollout }: Switch): void {
    const { host, application: previous, condemned, isGone } = agent;
    if (isGone) return;
    if (rollout !== null && (condemned.get(rollout) ?? Infinity) < this.#nowMs && values.get('app') === this.candidate)
      this.#violate('I23', `${host.name} starts ${valuesText(values)} after it has seen its abort or failure`);
    if (host.maxUnavailable === null || previous === null) return;
    if (!previous.isHealthy(this.#nowMs)) return this.#continue(agent, values);
    const restart = { agent, budget: host.maxUnavailable, startMs: this.#nowMs, previous, values, failedMs: Infinity };
    this.#requireCapacity(restart);
    if (rollout === null) this.#requireCaution(restart);
    this.#restarts.set(agent, restart);
  }

  /** Checks that each connected instance runs the stored values or the open candidate, or reports why it does not. */
  requireReasons(agents: readonly Agent[]): void {
    const states = new Map(this.#fleet.system.worlds.map((world) => [String(world.region), stateOf(world)]));
    for (const agent of agents) {
      const { application, host, region, status } = agent;
      const state = states.get(region) as RegionState;
      const stored = valuesText(valuesIn(state));
      const isCurrent = isOpenIn(state, status.rollout) || valuesText(application?.values ?? new Map()) === stored;
      const isExcused = this.contacts.wasOffline(agent, this.#nowMs - graceMs) || !application?.isHealthy(this.#nowMs);
      if (isCurrent || isExcused || status.waiting !== undefined) this.#silentMs.delete(agent);
      else if (!this.#silentMs.has(agent)) this.#silentMs.set(agent, this.#nowMs);
      if (this.#nowMs - (this.#silentMs.get(agent) ?? Infinity) <= silenceMsMax || this.#isBehind(agent)) continue;
      this.#silentMs.delete(agent);
      this.#violate('I32', `${host.name} does not run ${stored}, and does not report that it waits`);
    }
  }

  /** A region that is partitioned can hold a part of a transaction, or lack the writes that an instance has seen elsewhere. */
  #isBehind({ region }: Agent): boolean {
    const { worlds } = this.#fleet.system;
    const own = storedText(worlds.find((world) => world.region === region) as World);
    return worlds.some((world) => storedText(world) !== own);
  }

  /** A switch of an unhealthy application needs no slot, but the return from a failed start keeps the one that it has. */
  #continue(agent: Agent, values: Values): void {
    const restart = this.#restarts.get(agent);
    if (restart === undefined) return;
    const isReturn = restart.failedMs === Infinity && valuesText(values) === valuesText(restart.previous.values);
    restart.failedMs = Math.min(restart.failedMs, this.#nowMs);
    if (!isReturn || !this.isRestarting(agent)) this.#restarts.delete(agent);
  }

  #requireCapacity(restart: Restart): void {
    const [{ agent }, { sometimes }] = [restart, this.#fleet.system];
    const open = [...this.#restarts.values()].filter(
      (other) => other.agent !== agent && this.isRestarting(other.agent),
    );
    const counted = open.filter(
      (other) =>
        !this.contacts.wasLost(other.agent, other.startMs - graceMs) &&
        !this.contacts.wasLost(agent, this.#nowMs - graceMs) &&
        !this.contacts.wereApart(agent, other.agent, this.#nowMs - graceMs),
    );
    // An instance with a larger budget may take its slot later than this one, and stop its application earlier.
    const budget = Math.max(...[restart, ...counted].map((one) => one.budget));
    if (counted.length >= budget) {
      const names = counted.map((other) => other.agent.host.name).join(' and ');
      return this.#violate(
        'I32',
        `${agent.host.name} restarts during the restart of ${names}, with a budget of ${budget}`,
      );
    }
    sometimes.saw(open.length >= budget ? 'budget exceeded across a fault' : 'restart within the budget');
    if (counted.some((other) => other.agent.region !== agent.region)) sometimes.saw('budget used by several regions');
  }

  /** After a whole budget has tried a bad write, the instances try it one at a time and with a backoff. */
  #requireCaution(restart: Restart): void {
    const [{ agent, values }, write] = [restart, this.#badWrite];
    if (write === null || write.app !== values.get('app')) return;
    const sinceMs = write.sentMs - graceMs;
    // A mark ends with its agent's lease, and a new agent ignores the marks.
    const isSteady = (one: Agent): boolean =>
      !one.isGone && (one.starts > 1 || one.startMs < write.sentMs - 1_000) && !this.contacts.wasLost(one, sinceMs);
    const isPeer = (one: Agent): boolean => isSteady(one) && !this.contacts.wereApart(agent, one, sinceMs);
    const earlier = write.tries.filter((one) => isPeer(one.agent) && valuesText(one.values) === valuesText(values));
    if (isSteady(agent)) write.tries.push(restart);
    const budget = Math.max(...[restart, ...earlier].map((one) => one.budget));
    if (earlier.length < budget || !isSteady(agent)) return;
    if (this.#fleet.system.worlds.some((world) => storedText(world) !== valuesText(values))) return;
    const since = earlier.length > budget ? earlier.slice(-1) : earlier;
    const waitedMs = this.#nowMs - Math.min(...since.map(({ failedMs }) => failedMs));
    if (waitedMs >= this.#backoffMs) return this.#fleet.system.sometimes.saw('bad write tried again after a backoff');
    const when = waitedMs < 0 ? 'during the try of' : `${Math.round(waitedMs)} ms after it failed on`;
    const names = since.map((one) => one.agent.host.name).join(' and ');
    this.#violate('first failure', `${agent.host.name} tries ${write.app} ${when} ${names}`);
  }

  #violate(invariant: string, message: string): void {
    this.#fleet.system.trace.line(`violation ${invariant}: ${message}`);
    this.#fleet.checker.violate(invariant, message);
  }

  get #nowMs(): number {
    return this.#fleet.system.queue.nowMs;
  }
}

/** A partitioned region keeps a rollout open that another region has ended. */
function isOpenIn(state: RegionState, id: string | null): boolean {
  return id !== null && state.has(keys.start(id)) && !state.has(keys.abort(id)) && !state.has(keys.promotion(id));
}

/** The values that a region stores. It reads the state machines, without a call. */
export function storedText(world: World): string {
  return valuesText(valuesIn(stateOf(world)));
}
