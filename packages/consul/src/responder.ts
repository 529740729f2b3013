import type { ServerResponse } from 'node:http';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { FrontEndLimits } from '@skerry/api';
import type { Reply } from './endpoint.ts';
import { jsonPieces } from './json-output.ts';

/** A longer response is sent in chunks of this size, one for each turn of the event loop. */
const chunkLength = 128 * 1_024;
/** The responses that all clients together have not read may hold this many times the limit of one connection. */
const connectionsWorth = 8;
/** A client counts as stalled once it has not taken a chunk for this long. */
const stalledMs = 1_000;

/** Sends replies without blocking the event loop, and bounds the memory that stalled clients hold. */
export class Responder {
  readonly #limits: () => FrontEndLimits;
  /** Responses that wait for their client, the one with the oldest progress first. */
  readonly #waiting = new Map<ServerResponse, { readonly sinceMs: number; readonly bytes: number }>();
  #waitingBytes = 0;

  constructor(limits: () => FrontEndLimits) {
    this.#limits = limits;
  }

  async send(response: ServerResponse, reply: Reply, isPretty: boolean): Promise<void> {
    const { status = 200, headers = {}, json, body = '', heldBytes = 0 } = reply;
    response.statusCode = status;
    for (const [name, value] of Object.entries(headers)) response.setHeader(name, value);
    let chunk = '';
    if (json !== undefined) {
      response.setHeader('Content-Type', 'application/json');
      for (const piece of jsonPieces(json, isPretty)) {
        if (chunk.length >= chunkLength) {
          if (!response.write(chunk)) await this.#untilRead(response, 'drain', heldBytes);
          await nextTurn();
          if (isGone(response)) return;
          chunk = '';
        }
        chunk += piece;
      }
    }
    const rest = json === undefined ? body : chunk;
    response.end(rest);
    if (rest.length >= chunkLength) await this.#untilRead(response, 'finish', rest.length);
  }

  async #untilRead(response: ServerResponse, event: 'drain' | 'finish', bytes: number): Promise<void> {
    if (isGone(response)) return;
    this.#waiting.set(response, { sinceMs: performance.now(), bytes });
    this.#waitingBytes += bytes;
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
    this.#waitingBytes -= this.#waiting.get(response)?.bytes ?? 0;
    this.#waiting.delete(response);
  }
}

function isGone(response: ServerResponse): boolean {
  return response.req.socket.destroyed;
}
