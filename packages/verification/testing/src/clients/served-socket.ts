import type { ClientSocket } from '@skerry/node';

/** The transport from a server-side socket to its client. */
export interface SocketWay {
  /** Returns the number of bytes that the kernel has not accepted yet. */
  readonly bufferedBytes: () => number;
  readonly send: (piece: Uint8Array, fin: boolean, onTaken: () => void) => void;
  readonly ping: () => void;
  readonly close: (detail: string) => void;
}

interface Listeners {
  message: (data: unknown, isBinary: boolean) => void;
  pong: () => void;
  close: () => void;
  error: (error: Error & { readonly code?: string }) => void;
}

/** A client's connection as the production server sees it. */
export class ServedSocket implements ClientSocket {
  readonly OPEN = 1;
  #readyState = 1;
  readonly #way: SocketWay;
  readonly #listeners: { [E in keyof Listeners]: Listeners[E][] } = { message: [], pong: [], close: [], error: [] };
  #paused = false;
  #unread: Uint8Array[] = [];

  constructor(way: SocketWay) {
    this.#way = way;
  }

  get readyState(): number {
    return this.#readyState;
  }

  get isOpen(): boolean {
    return this.#readyState === this.OPEN;
  }

  get bufferedAmount(): number {
    return this.#way.bufferedBytes();
  }

  on<E extends keyof Listeners>(event: E, listener: Listeners[E]): void {
    this.#listeners[event].push(listener);
  }

  send(data: Uint8Array, { fin }: { readonly fin: boolean }, taken: () => void): void {
    // Copy the data, because encoders reuse their buffers.
    if (this.isOpen) this.#way.send(data.slice(), fin, taken);
  }

  ping(): void {
    if (this.isOpen) this.#way.ping();
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    for (const bytes of this.#unread.splice(0)) this.receive(bytes);
  }

  close(code: number, reason: string): void {
    if (!this.isOpen) return;
    this.#way.close(`${code} ${reason}`);
    this.left();
  }

  terminate(): void {
    this.close(1_006, '');
  }

  /** Delivers a complete message from the client. */
  receive(bytes: Uint8Array): void {
    if (!this.isOpen) return;
    if (this.#paused) this.#unread.push(bytes);
    else for (const listener of this.#listeners.message) listener(bytes, true);
  }

  ponged(): void {
    if (this.isOpen) for (const listener of this.#listeners.pong) listener();
  }

  /** Handles the client's closing of the connection. */
  left(): void {
    if (!this.isOpen) return;
    this.#readyState = 3;
    for (const listener of this.#listeners.close) listener();
  }

  /** Closes the socket without notifying the server, whose process has exited. With `reset`, the client is notified. */
  die(reset: boolean): void {
    if (!this.isOpen) return;
    this.#readyState = 3;
    if (reset) this.#way.close('the connection was reset');
  }
}
