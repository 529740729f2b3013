import { once } from 'node:events';
import { createServer, Socket, type AddressInfo, type Server } from 'node:net';
import { Lane, type LineQuality } from './lane.ts';

export { usualLines, type LineQuality } from './lane.ts';

/**
 * A line between two places: a TCP relay on loopback with bandwidth, round trip, jitter and loss. All connections on it share
 * the bandwidth. A full line takes in no more, so the sender is held up.
 *
 * The kernel takes some megabytes from a sender before that sender feels anything, as it does on every line.
 */
export class Line {
  readonly #server: Server;
  readonly #target: URL;
  readonly #there: Direction;
  readonly #back: Direction;
  readonly #sockets = new Set<Socket>();
  #connectionsMade = 0;

  private constructor(target: string, quality: LineQuality) {
    this.#target = new URL(target);
    this.#there = new Direction(quality);
    this.#back = new Direction(quality);
    this.#server = createServer({ allowHalfOpen: true }, (near) => this.#join(near));
  }

  /** `target`: any URL with a port of loopback. Who listens there may come later. `port`: where the line listens; default: any. */
  static async to(target: string, quality: LineQuality = {}, port = 0): Promise<Line> {
    const line = new Line(target, quality);
    line.#server.listen(port, '127.0.0.1');
    await once(line.#server, 'listening');
    return line;
  }

  /** The target's URL, by way of this line. */
  get url(): string {
    const { protocol, username, password, pathname } = this.#target;
    const user = username === '' ? '' : `${username}${password === '' ? '' : `:${password}`}@`;
    return `${protocol}//${user}127.0.0.1:${this.port}${pathname === '/' ? '' : pathname}`;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  get connectionsMade(): number {
    return this.#connectionsMade;
  }

  get connectionCount(): number {
    return this.#sockets.size / 2;
  }

  /** Bytes that came out so far: at the target, and at who dialled. */
  get passed(): { readonly there: number; readonly back: number } {
    return { there: this.#there.passedBytes, back: this.#back.passedBytes };
  }

  /** What is on the way keeps its time. `back`: of what comes from the target, where that is not the same. */
  become(quality: LineQuality, back: LineQuality = quality): void {
    this.#there.become(quality);
    this.#back.become(back);
  }

  /** Nothing passes either way, and nobody is told. Connections made meanwhile hear nothing. */
  cut(): void {
    for (const direction of [this.#there, this.#back]) direction.cut(true);
  }

  /** Delivers the data that was in transit, and resumes forwarding. */
  heal(): void {
    for (const direction of [this.#there, this.#back]) direction.cut(false);
  }

  /** Ends all connections and takes no more. */
  async close(): Promise<void> {
    const closed = this.#server.listening ? once(this.#server, 'close') : null;
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  #join(near: Socket): void {
    this.#connectionsMade++;
    const far = new Socket({ allowHalfOpen: true });
    for (const socket of [near, far]) {
      this.#sockets.add(socket);
      socket.setNoDelay(true);
      // The close follows, and says the rest.
      socket.on('error', () => {});
      socket.once('close', () => this.#sockets.delete(socket));
    }
    new Way(near, far, this.#there).open(() => far.connect(Number(this.#target.port), '127.0.0.1'));
    new Way(far, near, this.#back);
  }
}

/** One direction of the line: takes a piece of each connection in its turn, as far as there is room. */
class Direction {
  passedBytes = 0;
  isCut = false;
  readonly #lane: Lane;
  /** Have something to say, and may. Who has said a piece goes to the end. */
  readonly #ready = new Set<Way>();
  readonly #ways = new Set<Way>();
  #timer: NodeJS.Timeout | null = null;

  constructor(quality: LineQuality) {
    this.#lane = new Lane(quality);
  }

  get flightBytesMax(): number {
    return this.#lane.flightBytesMax;
  }

  get roundTripMs(): number {
    return this.#lane.quality.roundTripMs ?? 0;
  }

  become(quality: LineQuality): void {
    this.#lane.quality = quality;
    this.#pump();
  }

  cut(isCut: boolean): void {
    this.isCut = isCut;
    for (const way of this.#ways) way.deliver();
    this.#pump();
  }

  add(way: Way): void {
    this.#ways.add(way);
  }

  remove(way: Way): void {
    this.#ways.delete(way);
    this.#ready.delete(way);
  }

  ready(way: Way): void {
    this.#ready.add(way);
    this.#pump();
  }

  /** When a packet without bytes comes out that enters now. */
  enterNothing(): number {
    return this.#lane.enter(0, performance.now());
  }

  #pump(): void {
    if (this.#timer !== null || this.isCut) return;
    const nowMs = performance.now();
    for (const way of this.#ready) {
      const waitMs = this.#lane.waitMs(nowMs);
      if (waitMs > 0) {
        this.#timer = setTimeout(() => {
          this.#timer = null;
          this.#pump();
        }, waitMs);
        return;
      }
      this.#ready.delete(way);
      way.enter(this.#lane, nowMs);
      // Who has more stands at the end now, and this loop comes to it again.
      if (way.mayEnter) this.#ready.add(way);
    }
  }
}

/** What passes: bytes, or something that one side does to the other. */
type LinkEvent = Buffer | (() => void);

const nothing = Buffer.alloc(0);

/** What one side of a connection says to the other. */
class Way {
  readonly #from: Socket;
  readonly #to: Socket;
  readonly #direction: Direction;
  /** Was read, and has not entered the line. */
  #waiting: Buffer = nothing;
  /** Comes of a paused socket too, ahead of what waits here. */
  #hasEnded = false;
  /** In order, whatever each would have taken by itself. */
  readonly #flight: { readonly what: LinkEvent; readonly atMs: number }[] = [];
  #flightBytes = 0;
  #timer: NodeJS.Timeout | null = null;
  /** The other side takes no more for now. */
  #isHeldUp = false;

  constructor(from: Socket, to: Socket, direction: Direction) {
    this.#from = from;
    this.#to = to;
    this.#direction = direction;
    direction.add(this);
    from.on('data', (data: Buffer) => {
      from.pause();
      this.#waiting = data;
      if (this.mayEnter) direction.ready(this);
    });
    from.on('end', () => {
      this.#hasEnded = true;
      if (this.#waiting.length === 0) this.#end();
    });
    from.on('close', () => {
      if (from.errored === null && from.readableEnded) return;
      this.#waiting = nothing;
      this.#put(() => to.resetAndDestroy(), direction.enterNothing());
    });
    to.on('drain', () => {
      this.#isHeldUp = false;
      this.deliver();
    });
    to.on('close', () => {
      if (this.#timer !== null) clearTimeout(this.#timer);
      direction.remove(this);
    });
  }

  /** Simulates the handshake: the first packet opens the connection, and data follows one round trip later. */
  open(connect: () => void): void {
    this.#put(connect, this.#direction.enterNothing());
    this.#from.pause();
    setTimeout(() => this.#from.resume(), this.#direction.roundTripMs);
  }

  get mayEnter(): boolean {
    return this.#waiting.length > 0 && this.#flightBytes < this.#direction.flightBytesMax;
  }

  /** A piece of what waits enters. */
  enter(lane: Lane, nowMs: number): void {
    const piece = this.#waiting.subarray(0, lane.pieceBytes);
    this.#waiting = this.#waiting.subarray(piece.length);
    this.#put(piece, lane.enter(piece.length, nowMs));
    if (this.#waiting.length > 0) return;
    if (this.#hasEnded) this.#end();
    else this.#from.resume();
  }

  #end(): void {
    this.#put(() => this.#to.end(), this.#direction.enterNothing());
  }

  #put(what: LinkEvent, atMs: number): void {
    this.#flight.push({ what, atMs: Math.max(atMs, this.#flight.at(-1)?.atMs ?? 0) });
    if (typeof what !== 'function') this.#flightBytes += what.length;
    if (this.#timer === null) this.deliver();
  }

  /** Hands over what has arrived, and comes back for the next. */
  deliver(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    for (;;) {
      const next = this.#flight[0];
      if (next === undefined || this.#isHeldUp || this.#direction.isCut || this.#to.destroyed) return;
      const waitMs = next.atMs - performance.now();
      if (waitMs > 0) {
        this.#timer = setTimeout(() => this.deliver(), Math.ceil(waitMs));
        return;
      }
      this.#flight.shift();
      this.#hand(next.what);
    }
  }

  #hand(what: LinkEvent): void {
    if (typeof what === 'function') {
      what();
      return;
    }
    this.#isHeldUp = !this.#to.write(what);
    this.#direction.passedBytes += what.length;
    this.#flightBytes -= what.length;
    if (this.mayEnter) this.#direction.ready(this);
  }
}
