import { randomInt, type SeededRandom } from '@skerry/base';
import type { Client, WatchOptions } from '@skerry/client';
import { followPrefix, type InstanceStatus, type PrefixFollower, type PrefixVersion } from '@skerry/config';
import { parseRecordKey } from '@skerry/delivery-records';
import type { RestartingShape } from '../plan-restarts.ts';
import { foreverMs, tapped, type Fleet } from '../rollouts/fleet.ts';
import { prefix, textOf, valuesText, type Values } from '../rollouts/values.ts';
import type { ClientListeners } from '../users/client-listeners.ts';
import { RoamingProcess } from '../voters/roaming-process.ts';
import type { World } from '../world.ts';
import { agentTiming, Application, bootMsMax, qualityOf, stopMsMax } from './application.ts';

const failoverTiming = { regionGoneMs: 1_000, returnAfterMs: 2_000, returnProbeEveryMs: 500, idleMs: 2_000 };

/** A switch to another version, at the moment when the agent stops the application. */
export interface Switch {
  readonly values: Values;
  /** The rollout if the version is a candidate. */
  readonly rollout: string | null;
}

/** What the agents of one run share. */
export interface Site {
  readonly fleet: Fleet;
  readonly listeners: ClientListeners;
  readonly patienceMs: number;
  readonly secretMin: () => number;
  /** Called before the agent stops its application, or starts it for the first time. */
  readonly onSwitch: (agent: Agent, next: Switch) => void;
  /** Called when the agent exits by itself. */
  readonly onExit: (agent: Agent) => void;
}

/** The part of an instance that outlasts its agents. */
export interface Host extends RestartingShape {
  readonly name: string;
  readonly world: World;
  readonly isPicky: boolean;
  disk: Pick<PrefixVersion, 'values' | 'memory'> | null;
}

/** One process of an agent, with the real instance code. Its application ends with it. */
export class Agent {
  readonly host: Host;
  readonly startMs: number;
  /** The latest process of the application, which may have been stopped. */
  application: Application | null = null;
  /** How often the agent has started the application. */
  starts = 0;
  /** True once the agent has been killed, or has begun to stop. */
  isGone = false;
  isIsolated = false;
  /** The rollouts whose abort or failure the agent has received, with the time. */
  readonly condemned: Map<string, number> = new Map();
  readonly #site: Site;
  readonly #random: SeededRandom;
  readonly #process: RoamingProcess;
  readonly #follower: PrefixFollower;
  #db: Client | null = null;
  #region: string;

  constructor(site: Site, host: Host, random: SeededRandom) {
    const { system } = site.fleet;
    const path = { doors: site.listeners, home: host.world, delayMs: { min: 2, max: 8 }, clockRate: 1 };
    this.host = host;
    this.startMs = system.queue.nowMs;
    this.#site = site;
    this.#random = random;
    this.#region = host.world.region;
    this.#process = new RoamingProcess(system, { ...path, random: random.fork() });
    this.#trace('agent starts');
    this.#follower = this.#follow();
    system.owePromises();
  }

  get status(): InstanceStatus {
    return this.#follower.status;
  }

  /** The region that serves the agent, or served it last. Without failover, a client connects elsewhere only for local reads. */
  get region(): string {
    if (!this.host.mayFailOver) return this.#region;
    return (this.#region = this.#db?.connection?.region ?? this.#region);
  }

  get isConnected(): boolean {
    return !this.isIsolated && !this.#process.isPaused && (this.#db?.connection ?? null) !== null;
  }

  kill(): void {
    this.isGone = true;
    if (this.application !== null) this.application.isStopped = true;
    this.#process.pause(foreverMs);
  }

  /** Stops the agent cleanly, as on SIGTERM. */
  async stop(): Promise<void> {
    this.isGone = true;
    await this.#follower.close();
    this.kill();
  }

  /** Pauses the agent, but not its application. */
  pause(forMs: number): void {
    this.#process.pause(forMs);
  }

  /** Cuts the agent off from all regions, or heals that cut. */
  setIsolated(isIsolated: boolean): void {
    this.isIsolated = isIsolated;
    for (const world of this.#site.fleet.system.worlds) this.#process[isIsolated ? 'cut' : 'heal'](world);
  }

  #follow(): PrefixFollower {
    const [host, { fleet, patienceMs, onExit }] = [this.host, this.#site];
    const { name, maxUnavailable, hasCommand, disk } = host;
    const { minHealthyMs, ...timing } = agentTiming;
    const onEnd = (reason: string): void => {
      this.#trace(`agent exits: ${reason}`);
      onExit(this);
    };
    return followPrefix(() => this.#connect(), {
      ...timing,
      ...(maxUnavailable !== null && { maxUnavailable, minHealthyMs, patienceMs }),
      ...(hasCommand && { command: { waitMs: 5_000, stopTimeoutMs: stopMsMax, onEnd } }),
      prefix,
      instance: name,
      runtime: this.#process.runtime,
      initial: disk?.values,
      memory: disk?.memory,
      healthMisses: 2,
      health: () => this.application?.check(this.#nowMs) ?? false,
      activate: (version) => this.#restart(version),
      keep: (version) => {
        host.disk = version;
      },
      onStatus: ({ state, rollout, waiting, hasSlot, starting, withoutSlot }) => {
        this.#trace(`reports ${JSON.stringify({ state, rollout, waiting, hasSlot, starting, withoutSlot })}`);
        if (withoutSlot === true) fleet.system.sometimes.saw('restart without a slot');
      },
      onProblem: ({ kind, message }) => this.#trace(`has a problem (${kind}): ${message}`),
    });
  }

  async #restart({ values: bytes, rollout }: PrefixVersion): Promise<void> {
    const [{ onSwitch, secretMin }, random] = [this.#site, this.#random];
    const values = new Map([...bytes].map(([name, value]) => [name, textOf(value)]));
    onSwitch(this, { values, rollout });
    if (this.application !== null) {
      this.#trace('stops its application');
      this.application.isStopped = true;
      await this.#process.sleep(randomInt(random, 1, stopMsMax));
    }
    const bootMs = randomInt(random, 50, bootMsMax);
    const application = new Application({
      values,
      startMs: this.#nowMs,
      bootMs,
      isPicky: this.host.isPicky,
      secretMin,
    });
    this.application = application;
    this.starts++;
    this.#trace(`starts ${valuesText(values)}`);
    if (!this.host.hasCommand || qualityOf(values) !== 'crash') return;
    this.#process.runtime.setTimer(bootMs, () => application.isStopped || this.#follower.exited('exit status 1'));
  }

  async #connect(): Promise<Client> {
    const { machines, sometimes } = this.#site.fleet.system;
    const { world, mayFailOver } = this.host;
    const onMove = (region: string): void => {
      this.#trace(`moves to ${region}`);
      sometimes.saw('agent failed over');
    };
    const endpoints = machines.map(({ name }) => `ws://${name}/client`);
    const options = mayFailOver
      ? { endpoints, region: world.region, timing: failoverTiming, onMove }
      : { failover: false };
    this.#db = await this.#process.connect(options);
    return this.#tap(this.#db);
  }

  #tap(db: Client): Client {
    const see = (key: string): void => {
      const [kind, id = '', event] = parseRecordKey(key)?.name.split('/') ?? [];
      const isEnding = kind === 'failure' || (kind === 'events' && event === 'abort');
      if (isEnding && !this.condemned.has(id)) this.condemned.set(id, this.#nowMs);
    };
    return tapped(db, {
      inRegion: (region: string) => this.#tap(db.inRegion(region) as Client),
      async *watch(key: string, options: WatchOptions) {
        for await (const batch of db.watch(key, options)) {
          for (const event of batch.events) if (event.value !== null) see(event.key);
          yield batch;
        }
      },
    });
  }

  get #nowMs(): number {
    return this.#site.fleet.system.queue.nowMs;
  }

  #trace(text: string): void {
    this.#site.fleet.system.trace.line(`${this.host.name} ${text}`);
  }
}
