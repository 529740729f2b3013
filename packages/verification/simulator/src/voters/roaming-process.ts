import { assertPresent, type RegionId, type SeededRandom } from '@skerry/base';
import { connectWith, type Client, type ConnectOptions, type Host, type Runtime } from '@skerry/client';
import {
  Road,
  UserProcess,
  type Machine,
  type Range,
  type ClientListeners,
  type Roads,
} from '@skerry/testing/internal';
import { waitingForSpace, waitsForSpace } from '../shared-fate/patient-client.ts';
import type { System } from '../system.ts';
import type { World } from '../world.ts';

interface RoamingOptions {
  readonly doors: ClientListeners;
  readonly home: World;
  readonly random: SeededRandom;
  /** The one-way delay to the other regions. */
  readonly delayMs: Range;
  /** The speed of the process's monotonic clock; 1 is true time. */
  readonly clockRate: number;
  /** The bandwidth of each path. The default is 1 Gbit/s. */
  readonly bytesPerMs?: number;
}

const localDelayMs = { min: 0.1, max: 0.5 };

/** The process of a real client that has a separate network path to each region, and a clock that drifts. */
export class RoamingProcess {
  readonly home: World;
  readonly process: UserProcess;
  readonly #system: System;
  readonly #host: Host;
  readonly #roads: Map<RegionId, Roads> = new Map();
  #pausedUntilMs = -1;

  constructor(system: System, { doors, home, random, delayMs, clockRate, bytesPerMs = 125_000 }: RoamingOptions) {
    const { queue, worlds } = system;
    this.#system = system;
    this.home = home;
    for (const world of worlds) {
      const shape = { delayMs: world === home ? localDelayMs : delayMs, bytesPerMs };
      const road = (): Road => new Road(queue, random.fork(), shape);
      this.#roads.set(world.region, { to: road(), from: road() });
    }
    const roads = ({ name }: Machine): Roads => this.#roadsTo(worlds.find(({ machines }) => machines.has(name)));
    const process: UserProcess = new UserProcess({
      queue,
      random: random.fork(),
      dial: (url, listener) => doors.dial(url, { process, listener, roads }),
      onRun: () => system.owePromises(),
    });
    this.process = process;
    this.#host = {
      nowMs: () => clockRate * process.nowMs(),
      setTimer: (ms, run) => process.setTimer(ms / clockRate, run),
      stampMs: process.stampMs,
      endOfTurn: process.endOfTurn,
      openSocket: process.openSocket,
      random: process.random,
    };
  }

  /** The process's clock, timers and random numbers. */
  get runtime(): Runtime {
    return this.#host;
  }

  /** True during a pause, and at the instant that it ends. */
  get isPaused(): boolean {
    return this.#system.queue.nowMs <= this.#pausedUntilMs;
  }

  /** Like {@link connectPlainly}, for a simulated application. */
  connect(options: Partial<ConnectOptions> = {}): Promise<Client> {
    const connected = this.connectPlainly(options);
    // A further promise would change the order of events in stored plans.
    if (!waitsForSpace(this.#system)) return connected;
    return connected.then((db) => waitingForSpace(this.#system, db));
  }

  /** The client knows only the endpoints of its home region, and passes on every error. */
  connectPlainly(options: Partial<ConnectOptions> = {}): Promise<Client> {
    const endpoints = [...this.home.machines.keys()].map((node) => `ws://${node}/client`);
    return connectWith(this.#host, {
      endpoints,
      connectTimeoutMs: 120_000,
      timeoutMs: Infinity,
      onWarning: () => {},
      ...options,
    });
  }

  sleep(ms: number): Promise<void> {
    return this.process.sleep(ms);
  }

  pause(ms: number): void {
    this.#pausedUntilMs = Math.max(this.#pausedUntilMs, this.#system.queue.nowMs + ms);
    this.process.stall(ms);
  }

  /** Packets to and from the region are held back, as by a black hole, until it is healed. */
  cut(world: World): void {
    for (const road of Object.values(this.#roadsTo(world))) road.cut();
  }

  heal(world: World): void {
    for (const road of Object.values(this.#roadsTo(world))) road.heal();
  }

  #roadsTo(world: World | undefined): { to: Road; from: Road } {
    return assertPresent(world && this.#roads.get(world.region), 'a path to the region');
  }
}
