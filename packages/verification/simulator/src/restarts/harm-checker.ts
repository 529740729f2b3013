import type { Fleet } from '../fleet/fleet.ts';
import { valuesText, type Values } from '../fleet/values.ts';
import { agentTiming, failsLate, type Application } from './application.ts';
import { graceMs, type Contacts } from './contacts.ts';
import type { Host, Server } from './server.ts';

/** How long an agent that has a quorum may take to store that its application has failed. */
const markMsMax = 500;

/** A host that was healthy when it switched to a version that fails late. */
interface Victim {
  readonly values: string;
  /** The agent that made the switch, and those that replaced it. */
  readonly servers: Server[];
  /** The process that the switch started. Null until then. */
  application: Application | null;
}

/** An agent has reloaded a healthy application with values that are new to it. */
interface Reload {
  readonly server: Server;
  readonly values: string;
  readonly atMs: number;
}

/** Checks that a version stops spreading once it has harmed a whole budget, and that one instance survives a reload before the others (I32). */
export class HarmChecker {
  readonly #fleet: Fleet;
  readonly #contacts: Contacts;
  readonly #victims = new Map<Host, Victim>();
  readonly #reloads: Reload[] = [];
  /** Every process that an agent has started or reloaded. */
  readonly #applications: { readonly server: Server; readonly application: Application }[] = [];
  /** When the operator sent the latest write that fails late. */
  lateWriteMs = 0;

  constructor(fleet: Fleet, contacts: Contacts) {
    this.#fleet = fleet;
    this.#contacts = contacts;
  }

  /** Called before each switch of an agent with a budget. */
  switching(server: Server, values: Values, isReload: boolean): void {
    const [{ host, application }, text] = [server, valuesText(values)];
    const victim = this.#victims.get(host);
    if (victim?.values === text) return void victim.servers.push(server);
    this.#victims.delete(host);
    const isReturn = this.#applications.some(
      (one) => one.server === server && valuesText(one.application.values) === text,
    );
    if (isReturn || application?.isHealthy(this.#nowMs) !== true) return;
    if (isReload) this.#requireSurvivor(server, text);
    if (!failsLate(values)) return;
    this.#requireLimitedHarm(server, text);
    this.#victims.set(host, { values: text, servers: [server], application: null });
  }

  started(server: Server, application: Application): void {
    this.#applications.push({ server, application });
    const victim = this.#victims.get(server.host);
    if (victim !== undefined) victim.application ??= application;
  }

  #requireLimitedHarm(server: Server, values: string): void {
    const [contacts, { name, maxUnavailable }] = [this.#contacts, server.host];
    // An agent forces the first stored version that it sees, and one that was paused acts on an earlier decision.
    if (server.startMs >= this.lateWriteMs || contacts.wasOffline(server, this.lateWriteMs - graceMs)) return;
    // A mark ends with an agent that is stopped or killed, and outlasts one whose command has exited.
    const isWitness = (one: Server): boolean =>
      (!one.isGone || one.hasExited) &&
      !contacts.wasOffline(one, this.lateWriteMs) &&
      !contacts.wereApart(server, one, this.lateWriteMs);
    const harmed = [...this.#victims.values()].filter(
      (victim) =>
        victim.values === values &&
        (victim.application?.harmedMs ?? Infinity) < this.#nowMs - markMsMax &&
        victim.servers.every(isWitness),
    );
    if (harmed.length < (maxUnavailable ?? Infinity)) return;
    const names = harmed.map(({ servers }) => servers[0]?.host.name).join(' and ');
    this.#fleet.violate(
      'I32',
      `${name} switches to ${values}, which has harmed ${names}, with a budget of ${maxUnavailable}`,
    );
  }

  #requireSurvivor(server: Server, values: string): void {
    const [contacts, nowMs, { sometimes }] = [this.#contacts, this.#nowMs, this.#fleet.system];
    const hasSurvivor = this.#applications.some(
      ({ application }) => application.hasSurvived && valuesText(application.values) === values,
    );
    if (hasSurvivor) return sometimes.saw('reload followed a survivor');
    const rival = this.#reloads.find(
      (other) =>
        other.values === values &&
        nowMs - other.atMs < agentTiming.minHealthyMs - 1 &&
        !other.server.isGone &&
        !contacts.wasLost(other.server, other.atMs - graceMs) &&
        !contacts.wasLost(server, nowMs - graceMs) &&
        !contacts.wereApart(server, other.server, nowMs - graceMs),
    );
    if (this.#reloads.some((other) => other.values === values && other.server.isGone))
      sometimes.saw('reload taken over from a vanished agent');
    this.#reloads.push({ server, values, atMs: nowMs });
    if (rival !== undefined)
      this.#fleet.violate(
        'I32',
        `${server.host.name} reloads ${values} before ${rival.server.host.name} has survived that`,
      );
  }

  get #nowMs(): number {
    return this.#fleet.system.queue.nowMs;
  }
}
