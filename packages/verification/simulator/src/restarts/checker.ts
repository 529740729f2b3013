import { rolloutKeys } from '@skerry/delivery-records';
import type { Fleet } from '../fleet/fleet.ts';
import type { Version } from '../fleet/instance.ts';
import { stateOf, type RegionState } from '../fleet/region-state.ts';
import { below, valuesText, type Values } from '../fleet/values.ts';
import type { World } from '../world.ts';
import type { Application } from './application.ts';
import { Contacts, graceMs } from './contacts.ts';
import { HarmChecker } from './harm-checker.ts';
import { prefix, type Server } from './server.ts';

const keys = rolloutKeys(prefix);
/** How long a connected instance may run another version than the stored one without reporting why. */
const silenceMsMax = 3_000;

/** An agent with a budget has stopped a healthy application. The restart lasts until that version, or the return from it, has started. */
interface Restart {
  readonly server: Server;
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
  readonly harm: HarmChecker;
  /** The value of `app` in the rollout that is open, or null. */
  candidate: string | null = null;
  readonly #fleet: Fleet;
  readonly #backoffMs: number;
  /** The latest restart of each agent, which may have ended. */
  readonly #restarts = new Map<Server, Restart>();
  /** Since when each agent has lagged without reporting why. */
  readonly #silentMs = new Map<Server, number>();
  #badWrite: BadWrite | null = null;

  constructor(fleet: Fleet, patienceMs: number) {
    this.contacts = new Contacts(fleet.system, patienceMs);
    this.harm = new HarmChecker(fleet, this.contacts);
    this.#fleet = fleet;
    this.#backoffMs = patienceMs / 3;
  }

  /** Called before each change. `badApp` is the value of a direct write that will start nowhere. */
  changing(badApp: string | null = null): void {
    this.#badWrite = badApp === null ? null : { app: badApp, sentMs: this.#nowMs, tries: [] };
  }

  /** True if the agent is in a restart that counts toward the budget. */
  isRestarting(server: Server): boolean {
    const restart = this.#restarts.get(server);
    const { application, isGone } = server;
    if (restart === undefined || application === null || isGone || !restart.previous.isViable) return false;
    return application === restart.previous || !application.hasStarted(this.#nowMs);
  }

  switching(server: Server, { values, rollout = null }: Version, isReload: boolean): void {
    const { host, application: previous, condemned, isGone } = server;
    if (isGone) return;
    if (rollout !== null && (condemned.get(rollout) ?? Infinity) < this.#nowMs && values.get('app') === this.candidate)
      this.#fleet.violate('I23', `${host.name} starts ${valuesText(values)} after it has seen its abort or failure`);
    if (host.maxUnavailable === null) return;
    this.harm.switching(server, values, isReload);
    if (previous === null) return;
    if (isReload || !previous.isHealthy(this.#nowMs)) return this.#continue(server, values);
    const restart = { server, budget: host.maxUnavailable, startMs: this.#nowMs, previous, values, failedMs: Infinity };
    this.#requireCapacity(restart);
    if (rollout === null) this.#requireCaution(restart);
    this.#restarts.set(server, restart);
  }

  /** Checks that each connected instance runs the stored values or the open candidate, or reports why it does not. */
  requireReasons(servers: readonly Server[]): void {
    const states = new Map(this.#fleet.system.worlds.map((world) => [String(world.region), stateOf(world)]));
    for (const server of servers) {
      const { application, host, region, status } = server;
      const state = states.get(region) as RegionState;
      const stored = valuesText(below(prefix, state));
      const isCurrent = isOpenIn(state, status.rollout) || valuesText(application?.values ?? new Map()) === stored;
      const isExcused = this.contacts.wasOffline(server, this.#nowMs - graceMs) || !application?.isHealthy(this.#nowMs);
      if (isCurrent || isExcused || status.waiting !== undefined) this.#silentMs.delete(server);
      else if (!this.#silentMs.has(server)) this.#silentMs.set(server, this.#nowMs);
      if (this.#nowMs - (this.#silentMs.get(server) ?? Infinity) <= silenceMsMax || this.#isBehind(server)) continue;
      this.#silentMs.delete(server);
      this.#fleet.violate('I32', `${host.name} does not run ${stored}, and does not report that it waits`);
    }
  }

  /** A region that is partitioned can hold a part of a transaction, or lack the writes that an instance has seen elsewhere. */
  #isBehind({ region }: Server): boolean {
    const { worlds } = this.#fleet.system;
    const own = storedText(worlds.find((world) => world.region === region) as World);
    return worlds.some((world) => storedText(world) !== own);
  }

  /** A reload and a switch of an unhealthy application need no slot, but the return from a failed start keeps the one that it has. */
  #continue(server: Server, values: Values): void {
    const restart = this.#restarts.get(server);
    if (restart === undefined) return;
    const isReturn = restart.failedMs === Infinity && valuesText(values) === valuesText(restart.previous.values);
    restart.failedMs = Math.min(restart.failedMs, this.#nowMs);
    if (!isReturn || !this.isRestarting(server)) this.#restarts.delete(server);
  }

  #requireCapacity(restart: Restart): void {
    const [{ server }, { sometimes }] = [restart, this.#fleet.system];
    const open = [...this.#restarts.values()].filter(
      (other) => other.server !== server && this.isRestarting(other.server),
    );
    const counted = open.filter(
      (other) =>
        !this.contacts.wasLost(other.server, other.startMs - graceMs) &&
        !this.contacts.wasLost(server, this.#nowMs - graceMs) &&
        !this.contacts.wereApart(server, other.server, this.#nowMs - graceMs),
    );
    // An instance with a larger budget may take its slot later than this one, and stop its application earlier.
    const budget = Math.max(...[restart, ...counted].map((one) => one.budget));
    if (counted.length >= budget) {
      const names = counted.map((other) => other.server.host.name).join(' and ');
      return this.#fleet.violate(
        'I32',
        `${server.host.name} restarts during the restart of ${names}, with a budget of ${budget}`,
      );
    }
    sometimes.saw(open.length >= budget ? 'budget exceeded across a fault' : 'restart within the budget');
    if (counted.some((other) => other.server.region !== server.region)) sometimes.saw('budget used by several regions');
  }

  /** After a whole budget has tried a bad write, the instances try it one at a time and with a backoff. */
  #requireCaution(restart: Restart): void {
    const [{ server, values }, write] = [restart, this.#badWrite];
    if (write === null || write.app !== values.get('app')) return;
    const sinceMs = write.sentMs - graceMs;
    // A mark ends with its agent's lease, and a new agent ignores the marks.
    const isSteady = (one: Server): boolean =>
      !one.isGone && (one.starts > 1 || one.startMs < write.sentMs - 1_000) && !this.contacts.wasLost(one, sinceMs);
    const isPeer = (one: Server): boolean => isSteady(one) && !this.contacts.wereApart(server, one, sinceMs);
    const earlier = write.tries.filter((one) => isPeer(one.server) && valuesText(one.values) === valuesText(values));
    if (isSteady(server)) write.tries.push(restart);
    const budget = Math.max(...[restart, ...earlier].map((one) => one.budget));
    if (earlier.length < budget || !isSteady(server)) return;
    if (this.#fleet.system.worlds.some((world) => storedText(world) !== valuesText(values))) return;
    const since = earlier.length > budget ? earlier.slice(-1) : earlier;
    const waitedMs = this.#nowMs - Math.min(...since.map(({ failedMs }) => failedMs));
    if (waitedMs >= this.#backoffMs) return this.#fleet.system.sometimes.saw('bad write tried again after a backoff');
    const when = waitedMs < 0 ? 'during the try of' : `${Math.round(waitedMs)} ms after it failed on`;
    const names = since.map((one) => one.server.host.name).join(' and ');
    this.#fleet.violate('first failure', `${server.host.name} tries ${write.app} ${when} ${names}`);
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
  return valuesText(below(prefix, stateOf(world)));
}
