import { randomChance, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import { reportLeaseMs } from '@skerry/delivery-records';
import type { Fleet } from '../fleet/fleet.ts';
import { cutOffRegion, stopRegion } from '../fleet/outages.ts';
import type { World } from '../world.ts';
import type { RestartChecker } from './checker.ts';
import type { RestartDisturbance, RestartsPlan } from './plan.ts';
import { Server, type Host, type Site } from './server.ts';

interface Parts {
  readonly fleet: Fleet;
  readonly checker: RestartChecker;
  readonly plan: RestartsPlan;
}

/** Starts the agents, restarts the ones that end, and disturbs them. */
export class Supervisor {
  /** The lowest value of the key `secret` with which an application serves. */
  secretMin = 0;
  /** The number of disturbances and restarts of agents that have not ended. */
  pending = 0;
  readonly #parts: Parts;
  readonly #random: SeededRandom;
  readonly #site: Site;
  readonly #servers = new Map<Host, Server>();
  /** The disturbance that the next restart triggers. */
  #armed: RestartDisturbance | null = null;

  constructor(parts: Parts, random: SeededRandom) {
    const { fleet, checker, plan } = parts;
    this.#parts = parts;
    this.#random = random;
    this.#site = {
      fleet,
      patienceMs: plan.patienceMs,
      secretMin: () => this.secretMin,
      onSwitch: (server, next, isReload) => {
        // An eviction can free a slot between two periodic samples.
        checker.contacts.sample(this.processes);
        checker.switching(server, next, isReload);
        if (isReload || checker.isRestarting(server)) this.#trigger(server);
      },
      onStart: (server, application) => checker.harm.started(server, application),
      onExit: (server) => this.#track(this.#replace(server, 'stop')),
    };
  }

  /** The agents that are running. */
  get servers(): Server[] {
    return [...this.#servers.values()].filter(({ isGone }) => !isGone);
  }

  /** Includes the agents that are stopping, which still need a quorum to store their harm marks. */
  get processes(): Server[] {
    return [...this.#servers.values()].filter(({ instance }) => instance.state !== 'ended');
  }

  start(): void {
    const { fleet, plan } = this.#parts;
    for (const [index, shape] of plan.instances.entries()) {
      const world = fleet.system.worlds[shape.home] as World;
      const host = {
        ...shape,
        name: `server-${index + 1}`,
        world,
        isPicky: index % 2 === 1,
        isSick: false,
        disk: { saved: null },
      };
      fleet.system.trace.line(`${host.name} lives in ${world.region}: ${JSON.stringify(shape)}`);
      this.#launch(host);
    }
  }

  /** The disturbance begins around the next restart of an application. Null cancels it. */
  arm(disturbance: RestartDisturbance | null): void {
    this.#armed = disturbance;
  }

  #launch(host: Host): void {
    this.#servers.set(host, new Server(this.#site, host, this.#random.fork()));
  }

  #trigger(restarting: Server): void {
    const [kind, random] = [this.#armed, this.#random];
    if (kind === null || randomChance(random, 0.25)) return;
    this.#armed = null;
    const victim = randomChance(random, 0.6) ? restarting : randomPick(random, this.servers);
    const delayMs = randomInt(random, 0, randomPick(random, [50, 2_000]));
    this.#track(this.#parts.fleet.sleep(delayMs).then(() => this.#disturb(kind, victim)));
  }

  #track(task: Promise<void>): void {
    this.pending++;
    this.#parts.fleet.spawn(task.finally(() => this.pending--));
  }

  /**
   * - `kill`, `stop`: the agent and its application end, and start again later.
   * - `pause`, `freeze`: the agent is paused, briefly or until its leases have expired.
   * - `isolation`: the agent cannot reach any region.
   * - `partition`: the links of its region are cut. `outage`: the nodes of its region stop.
   */
  async #disturb(kind: RestartDisturbance, server: Server): Promise<void> {
    const [{ fleet, checker }, random] = [this.#parts, this.#random];
    const { trace, sometimes } = fleet.system;
    const { name, world } = server.host;
    const [shortMs, longMs] = [randomInt(random, 300, 3_000), reportLeaseMs + randomInt(random, 1_000, 5_000)];
    const forMs = kind === 'freeze' || (kind !== 'pause' && randomChance(random, 0.5)) ? longMs : shortMs;
    if (server.isGone) return;
    trace.line(`fault ${kind} of ${name} in ${world.region} for ${forMs} ms`);
    if (kind === 'kill' || kind === 'stop') {
      if (checker.isRestarting(server))
        sometimes.saw(`agent ${kind === 'kill' ? 'killed' : 'stopped'} during a restart`);
      if (randomChance(random, 0.2)) server.host.disk.saved = null;
      return this.#replace(server, kind, forMs);
    }
    if (forMs === longMs && (kind === 'freeze' || kind === 'isolation')) sometimes.saw('agent lost its leases');
    if (kind === 'pause' || kind === 'freeze') server.instance.process.pause(forMs);
    if (kind === 'isolation') server.instance.setUnreachable(fleet.system.worlds);
    const heal = kind === 'partition' ? cutOffRegion(fleet.system, world) : null;
    const start = kind === 'outage' ? stopRegion(world, () => randomChance(random, 0.5)) : null;
    await fleet.sleep(forMs);
    trace.line(`fault ${kind} of ${name} ends`);
    if (kind === 'isolation') server.instance.setUnreachable([]);
    heal?.();
    start?.();
  }

  async #replace(server: Server, how: 'kill' | 'stop', afterMs = 2_000): Promise<void> {
    if (server.isGone) return;
    await server.end(how);
    await this.#parts.fleet.sleep(afterMs);
    this.#launch(server.host);
  }
}
