import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';

interface Pipe {
  /** The socket of the dialing side. `node` is the name in that side's hello. */
  readonly near: Socket;
  readonly far: Socket;
  node: string;
}

/**
 * A TCP proxy in front of one endpoint's listener. It injects network faults: limited bandwidth, and connections that
 * stay open but deliver nothing.
 */
export class Proxy {
  readonly #server: Server;
  readonly #pipes = new Set<Pipe>();
  readonly #target: number;
  /** While true, the proxy forwards nothing but keeps the connections open. */
  #frozen = false;
  /** The rate limit toward the listener in bytes per second, or null for no limit. */
  inwardRate: number | null = null;
  /** The dialing nodes (`region/node`) whose incoming traffic is limited to {@link slowRate}. */
  readonly slowDiallers: Set<string>;
  static readonly slowRate = 512 * 1_024;

  private constructor(server: Server, target: number, slowDiallers: Set<string>) {
    this.#server = server;
    this.#target = target;
    this.slowDiallers = slowDiallers;
    server.on('connection', (socket) => this.#accept(socket));
  }

  static async listen(options: {
    readonly target: number;
    readonly port: number;
    readonly slowDiallers: Set<string>;
  }): Promise<Proxy> {
    const server = createServer();
    server.listen(options.port, '127.0.0.1');
    await once(server, 'listening');
    return new Proxy(server, options.target, options.slowDiallers);
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  get connectionCount(): number {
    return this.#pipes.size;
  }

  /** Stops or resumes forwarding. Connections that are opened while the proxy is frozen are frozen too. */
  freeze(frozen: boolean): void {
    this.#frozen = frozen;
    for (const { near, far } of this.#pipes) for (const socket of [near, far]) socket[frozen ? 'pause' : 'resume']();
  }

  async close(): Promise<void> {
    const closed = once(this.#server, 'close');
    this.#server.close();
    for (const { near, far } of this.#pipes) {
      near.destroy();
      far.destroy();
    }
    await closed;
  }

  #accept(near: Socket): void {
    const pipe: Pipe = { near, far: connect(this.#target, '127.0.0.1'), node: '' };
    this.#pipes.add(pipe);
    this.#forward(
      near,
      pipe.far,
      () => this.inwardRate,
      (data) => {
        if (pipe.node === '') pipe.node = diallerOf(data);
      },
    );
    this.#forward(pipe.far, near, () => (this.slowDiallers.has(pipe.node) ? Proxy.slowRate : null));
    for (const socket of [near, pipe.far]) {
      socket.on('error', () => socket.destroy());
      socket.once('close', () => {
        this.#pipes.delete(pipe);
        near.destroy();
        pipe.far.destroy();
      });
    }
    if (this.#frozen) this.freeze(true);
  }

  #forward(from: Socket, to: Socket, rate: () => number | null, look: (data: Buffer) => void = () => {}): void {
    from.on('end', () => to.end());
    from.on('data', (data: Buffer) => {
      look(data);
      const hasRoom = to.write(data);
      const bytesPerSecond = rate();
      if (bytesPerSecond === null && hasRoom) return;
      from.pause();
      const goOn = (): void => {
        if (!this.#frozen) from.resume();
      };
      if (bytesPerSecond !== null) setTimeout(goOn, (data.length / bytesPerSecond) * 1_000);
      else to.once('drain', goOn);
    });
  }
}

/** Returns the sender of this upgrade request, as `region/node`. */
function diallerOf(request: Buffer): string {
  const text = request.toString('latin1');
  const field = (name: string): string => new RegExp(`"${name}":"([^"]+)"`).exec(text)?.[1] ?? '';
  return `${field('region')}/${field('node')}`;
}
