import { randomInt } from 'node:crypto';
import { pathToFileURL } from 'node:url';
import { SeededRandom } from '@skerry/base';
import type { Host } from '@skerry/client';
import { WebSocket } from 'ws';
import { Line } from '../../support/line.ts';
import { besideSources } from './beside-sources.ts';

interface Route {
  readonly from: string;
  readonly to: string;
  readonly port: number;
  readonly line: Line;
}

/** The network between datacenters. Every connection from one to another passes a TCP relay that delays it, and can be cut. */
export class WideArea {
  readonly #routes: readonly Route[];

  private constructor(routes: readonly Route[]) {
    this.#routes = routes;
  }

  /** `ports`: the loopback ports of each datacenter that the others can reach. */
  static async between(ports: ReadonlyMap<string, readonly number[]>, roundTripMs: number): Promise<WideArea> {
    const routes: Route[] = [];
    for (const from of ports.keys()) {
      for (const [to, targets] of ports) {
        for (const port of to === from ? [] : targets)
          routes.push({ from, to, port, line: await Line.to(`tcp://127.0.0.1:${port}`, { roundTripMs }) });
      }
    }
    return new WideArea(routes);
  }

  /** The port that a program in the datacenter `from` must connect to in order to reach `port`. */
  portFrom(from: string, port: number): number {
    return this.#routes.find((route) => route.from === from && route.port === port)?.line.port ?? port;
  }

  /** The environment that places a node in a datacenter. */
  envOf(datacenter: string): Record<string, string> {
    const routes = this.#routes.filter(({ from }) => from === datacenter).map(({ port, line }) => [port, line.port]);
    return {
      NODE_OPTIONS: `--import ${pathToFileURL(besideSources('reroute.mjs')).href}`,
      FAULTS_ROUTES: JSON.stringify(Object.fromEntries(routes)),
    };
  }

  /** The host that places a client in a datacenter. */
  hostOf(datacenter: string): Host {
    return {
      nowMs: () => performance.now(),
      setTimer: (delayMs, run) => {
        const timer = setTimeout(run, Math.min(Math.ceil(delayMs), 2 ** 31 - 1));
        return () => clearTimeout(timer);
      },
      endOfTurn: (run) => void setImmediate(run),
      random: new SeededRandom(randomInt(2 ** 32)),
      openSocket: (url, { onOpen, onFrame, onClose }) => {
        const routed = new URL(url);
        routed.port = String(this.portFrom(datacenter, Number(routed.port)));
        const socket = new WebSocket(routed)
          .on('open', onOpen)
          .on('message', (data) => onFrame(data as Buffer))
          // 'close' always follows.
          .on('error', () => {})
          .on('close', (code) => onClose(String(code)));
        return { send: (bytes) => socket.send(bytes), bufferedBytes: () => 0, close: () => socket.terminate() };
      },
    };
  }

  /** Stops all packets between two datacenters. Connections stay open, and neither side is notified. */
  cut(a: string, b: string): void {
    for (const { from, to, line } of this.#routes) if ((from === a && to === b) || (from === b && to === a)) line.cut();
  }

  heal(): void {
    for (const { line } of this.#routes) line.heal();
  }

  async close(): Promise<void> {
    await Promise.all(this.#routes.map(({ line }) => line.close()));
  }
}
