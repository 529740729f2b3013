import type { ClientMessage, RefusedRequest } from '@skerry/protocol';
import type { ClientSocket } from './client-socket.ts';

type Message = ClientMessage | RefusedRequest;

/** The time per turn for one client's messages, and for those of all clients that have a backlog. Raft gets the rest of the turn. */
const sliceMsMax = 2;
const turnMsMax = 4;
/** The number of messages handled between two clock reads. */
const batchSize = 16;

export interface InboxHost {
  /** A monotonic clock, in milliseconds. */
  nowMs(): number;
  /** Identifies the current iteration of the event loop. */
  turn(): number;
  /** Calls `run` after the responses of this turn have been sent. */
  nextTurn(run: () => void): void;
  /** The inboxes of this node that continue in the next turn. */
  readonly backlog: Set<Inbox>;
}

export interface InboxReader {
  /** True while the client does not read its responses, so that no more requests are taken. */
  readonly isHeld: () => boolean;
  readonly handle: (message: Message, nowMs: number) => void;
}

/**
 * The frames that one client has sent and the node has not handled yet. One packet can hold thousands of requests. Handling them in one
 * turn would delay heartbeats and other clients, and would keep all the responses in memory.
 */
export class Inbox {
  readonly #socket: Pick<ClientSocket, 'pause' | 'resume'>;
  readonly #host: InboxHost;
  readonly #reader: InboxReader;
  #frames: (readonly Message[])[] = [];
  /** The next message of the first frame. */
  #next = 0;
  /**
   * The turn of the last call to {@link read}, the end of its time slice, and the number of messages handled in that
   * turn.
   */
  #turn = Number.NaN;
  #endMs = 0;
  #count = 0;
  #isPaused = false;

  constructor(socket: Pick<ClientSocket, 'pause' | 'resume'>, host: InboxHost, reader: InboxReader) {
    this.#socket = socket;
    this.#host = host;
    this.#reader = reader;
  }

  add(frame: readonly Message[]): void {
    if (frame.length > 0) this.#frames.push(frame);
    this.read();
  }

  /** Handles as many messages as this turn has time for. The socket stays paused while any are left. */
  read(): void {
    const host = this.#host;
    const { isHeld, handle } = this.#reader;
    if (this.#frames.length === 0) return;
    let nowMs = host.nowMs();
    if (this.#turn !== host.turn()) {
      this.#turn = host.turn();
      this.#endMs = nowMs + Math.min(sliceMsMax, turnMsMax / (host.backlog.size + 1));
      this.#count = 0;
    }
    for (let frame = this.#frames[0]; frame !== undefined && !isHeld(); frame = this.#frames[0]) {
      if (this.#count > 0 && this.#count % batchSize === 0 && (nowMs = host.nowMs()) >= this.#endMs) break;
      const message = frame[this.#next++] as Message;
      if (this.#next === frame.length) {
        this.#frames.shift();
        this.#next = 0;
      }
      this.#count++;
      handle(message, nowMs);
    }
    const isLeft = this.#frames.length > 0;
    if (isLeft && !this.#isPaused) this.#socket.pause();
    else if (!isLeft && this.#isPaused && !isHeld()) this.#socket.resume();
    this.#isPaused = isLeft;
    if (!isLeft || isHeld() || host.backlog.has(this)) return;
    host.backlog.add(this);
    host.nextTurn(this.#continue);
  }

  clear(): void {
    this.#frames = [];
  }

  readonly #continue = (): void => {
    this.#host.backlog.delete(this);
    this.read();
  };
}
