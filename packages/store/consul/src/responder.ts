import type { ServerResponse } from 'node:http';
import type { FrontEndLimits } from '@skerry/api';
import { Fifo } from '@skerry/base';
import type { Reply } from './endpoint.ts';
import { chunkLength, jsonChunks, listChunks } from './json-chunks.ts';

/** A turn of the event loop sends one chunk each for this many long responses. */
const chunksPerTurn = 8;
/** The responses that all clients together have not read may hold this many times the limit of one connection. */
const connectionsWorth = 8;
/** A client counts as stalled once it has not taken a chunk for this long. */
const stalledMs = 1_000;

/** Memory that one response holds, or that several share. */
interface Held {
  readonly owner: object;
  readonly bytes: number;
}

/** Sends replies without blocking the event loop, and bounds the memory that stalled clients hold. */
export class Responder {
  readonly #limits: () => FrontEndLimits;
  /** Responses that wait for their client, the one with the oldest progress first. */
  readonly #waiting = new Map<ServerResponse, { readonly sinceMs: number; readonly held: Held }>();
  /** How many of them hold the memory of each owner. */
  readonly #holderCounts = new Map<object, number>();
  #waitingBytes = 0;
  /** Responses that wait for a turn to send their next chunk. */
  readonly #due = new Fifo<() => void>();

  constructor(limits: () => FrontEndLimits) {
    this.#limits = limits;
  }

  async send(response: ServerResponse, reply: Reply, isPretty: boolean): Promise<void> {
    const { status = 200, headers = {}, json, list, body = '', heldBytes = 0 } = reply;
    response.statusCode = status;
    for (const [name, value] of Object.entries(headers)) response.setHeader(name, value);
    const chunks = list ? listChunks(list, isPretty) : json === undefined ? null : jsonChunks(json, isPretty);
    const held = { owner: list?.entries ?? response, bytes: heldBytes };
    if (chunks !== null) response.setHeader('Content-Type', 'application/json');
    let chunk = chunks?.next() ?? { done: true, value: body };
    if (chunk.done !== true) await this.#untilTurn();
    for (; chunks !== null && chunk.done !== true; chunk = chunks.next()) {
      if (!response.write(chunk.value)) await this.#untilRead(response, 'drain', held);
      await this.#untilTurn();
      if (isGone(response)) return;
    }
    const { length } = chunk.value;
    response.end(chunk.value);
    if (length >= chunkLength) await this.#untilRead(response, 'finish', list ? held : { ...held, bytes: length });
  }

  #untilTurn(): Promise<void> {
    if (this.#due.size === 0) setImmediate(this.#takeTurn);
    return new Promise((resolve) => this.#due.push(resolve));
  }

  readonly #takeTurn = (): void => {
    for (let count = 0; count < chunksPerTurn; count++) {
      this.#due.peek()?.();
      this.#due.shift();
    }
    if (this.#due.size > 0) setImmediate(this.#takeTurn);
  };

  async #untilRead(response: ServerResponse, event: 'drain' | 'finish', held: Held): Promise<void> {
    if (isGone(response)) return;
    this.#waiting.set(response, { sinceMs: performance.now(), held });
    this.#countHolder(held, 1);
    this.#shed();
    await new Promise<void>((resolve) => {
      const end = (): void => {
        response.off(event, end).off('close', end);
        resolve();
      };
      response.on(event, end).on('close', end);
    });
    this.#forget(response);
  }

  /** Disconnects stalled clients while the waiting responses hold too much. */
  #shed(): void {
    const bytesMax = connectionsWorth * this.#limits().unreadBytesMax;
    for (const [response, { sinceMs }] of this.#waiting) {
      if (this.#waitingBytes <= bytesMax || performance.now() - sinceMs < stalledMs) return;
      this.#forget(response);
      response.req.socket.destroy();
    }
  }

  #forget(response: ServerResponse): void {
    const held = this.#waiting.get(response)?.held;
    if (held !== undefined) this.#countHolder(held, -1);
    this.#waiting.delete(response);
  }

  #countHolder({ owner, bytes }: Held, change: 1 | -1): void {
    const before = this.#holderCounts.get(owner) ?? 0;
    const after = before + change;
    if (after === 0) this.#holderCounts.delete(owner);
    else this.#holderCounts.set(owner, after);
    if (before === 0 || after === 0) this.#waitingBytes += change * bytes;
  }
}

function isGone(response: ServerResponse): boolean {
  return response.req.socket.destroyed;
}
