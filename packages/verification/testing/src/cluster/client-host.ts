import type { RegionId, SeededRandom } from '@skerry/base';
import type { Host, Socket, SocketListener } from '@skerry/client';
import type { ClientListeners, Roads } from '../clients/client-listeners.ts';
import { Road } from '../clients/road.ts';
import { UserProcess } from '../clients/user-process.ts';
import type { Driver } from '../time/driver.ts';
import type { EventQueue } from '../time/event-queue.ts';
import type { Range } from '../time/range.ts';

export interface ClientHostOptions {
  readonly queue: EventQueue;
  readonly driver: Driver;
  readonly random: SeededRandom;
  readonly listeners: ClientListeners;
  readonly accessToken: string | undefined;
  /** True if the client's region is cut off from this one. */
  readonly isCutFrom: (region: RegionId) => boolean;
  /** The one-way delay between the client and the nodes of this region. */
  readonly delayMsTo: (region: RegionId) => Range;
  /** If absent, the libraries on the client use `Date.now()`. */
  readonly wallMs?: (() => number) | undefined;
  /** The wall clock of the client's region, which can be wrong. */
  readonly stampMs: () => number;
}

/**
 * Gives one client the time and the network of a cluster. The application calls its client at any moment, so all that
 * the client does is scheduled for the driver's time, which can be ahead of the queue's.
 */
export class ClientHost implements Host {
  readonly random: SeededRandom;
  readonly wallMs?: () => number;
  readonly stampMs: () => number;
  readonly #options: ClientHostOptions;
  readonly #process: UserProcess;
  readonly #roads = new Map<RegionId, Roads>();
  #isDisconnected = false;

  constructor(options: ClientHostOptions) {
    const { queue, random, listeners, accessToken } = (this.#options = options);
    this.random = random;
    if (options.wallMs !== undefined) this.wallMs = options.wallMs;
    this.stampMs = options.stampMs;
    this.#process = new UserProcess({
      queue,
      random,
      dial: (url, listener) =>
        listeners.dial(url, {
          process: this.#process,
          listener,
          accessToken,
          roads: ({ region }) => this.#roadsTo(region),
        }),
      onRun: () => queue.owePromises(),
    });
  }

  readonly nowMs = (): number => this.#options.driver.nowMs;

  readonly setTimer = (delayMs: number, run: () => void): (() => void) =>
    this.#process.setTimer(delayMs + (this.nowMs() - this.#options.queue.nowMs), run);

  readonly endOfTurn = (run: () => void): void =>
    this.#options.queue.at(this.nowMs(), () => this.#process.receive(run));

  readonly openSocket = (url: string, listener: SocketListener): Socket => {
    const socket = this.#process.openSocket(url, listener);
    return {
      ...socket,
      send: (frame) => {
        const bytes = new Uint8Array(frame);
        this.endOfTurn(() => socket.send(bytes));
      },
      close: () => this.endOfTurn(socket.close),
    };
  };

  setDisconnected(isDisconnected: boolean): void {
    this.#isDisconnected = isDisconnected;
    this.updateCuts();
  }

  /** Call this when the result of `isCutFrom` may have changed. */
  updateCuts(): void {
    for (const [region, { to, from }] of this.#roads) {
      const action = this.#isDisconnected || this.#options.isCutFrom(region) ? 'cut' : 'heal';
      for (const road of [to, from]) road[action]();
    }
  }

  #roadsTo(region: RegionId): Roads {
    const shape = { delayMs: this.#options.delayMsTo(region), bytesPerMs: Infinity };
    const road = (): Road => new Road(this.#options.queue, this.random, shape);
    const roads = this.#roads.get(region) ?? { to: road(), from: road() };
    this.#roads.set(region, roads);
    this.updateCuts();
    return roads;
  }
}
