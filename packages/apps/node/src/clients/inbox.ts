import { isRenewal, type ClientMessage, type RefusedRequest } from '@skerry/protocol';
import type { ClientSocket } from './client-socket.ts';

type Message = ClientMessage | RefusedRequest;

/** The time per turn for one client's messages, and for those of all clients that have a backlog. Raft gets the rest of the turn. */
const clientMsMax = 2;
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
  /** Runs a step in the setup of a new connection, immediately or in a later turn. */
  paceSetup(step: () => void): void;
  /** The inboxes of this node that continue in the next turn. */
  readonly backlog: Set<Inbox>;
}

export interface InboxReader {
  /** True while the client does not read its responses, so that no more requests are taken. */
  readonly isBlocked: () => boolean;
  /** True if the socket must be read even while blocked, because it carries the acknowledgments that end the block. */
  readonly readsWhileBlocked?: () => boolean;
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
  #budgetEndMs = 0;
  #handledCount = 0;
  #isPaused = false;
  /** The connection counts as new until its first request has had its place in the host's setup queue. */
  #setup: 'new' | 'queued' | 'done' = 'new';

  constructor(socket: Pick<ClientSocket, 'pause' | 'resume'>, host: InboxHost, reader: InboxReader) {
    this.#socket = socket;
    this.#host = host;
    this.#reader = reader;
  }

  /** True while the client's messages wait in the host's setup queue. */
  get isQueued(): boolean {
    return this.#setup === 'queued';
  }

  add(frame: readonly Message[]): void {
    if (frame.length === 0) return;
    this.#frames.push(frame);
    if (this.#setup === 'done' || (this.#setup === 'new' && !frame.some(isSetupStep))) this.read();
    else if (this.#setup === 'new') {
      this.#setup = 'queued';
      this.#host.paceSetup(this.#continueSetup);
    } else if (!this.#isPaused) {
      // Pausing costs system calls, so a queued connection is paused only if it sends more.
      this.#isPaused = true;
      this.#socket.pause();
    }
  }

  /** Handles as many messages as this turn has time for. The socket stays paused while any are left. */
  read(): void {
    const host = this.#host;
    const { isBlocked, readsWhileBlocked, handle } = this.#reader;
    if (this.#frames.length === 0 || this.#setup === 'queued') return;
    let nowMs = host.nowMs();
    if (this.#turn !== host.turn()) {
      this.#turn = host.turn();
      this.#budgetEndMs = nowMs + Math.min(clientMsMax, turnMsMax / (host.backlog.size + 1));
      this.#handledCount = 0;
    }
    for (let frame = this.#frames[0]; frame !== undefined && !isBlocked(); frame = this.#frames[0]) {
      if (this.#handledCount > 0 && this.#handledCount % batchSize === 0 && (nowMs = host.nowMs()) >= this.#budgetEndMs)
        break;
      const message = frame[this.#next++] as Message;
      if (this.#next === frame.length) {
        this.#frames.shift();
        this.#next = 0;
      }
      this.#handledCount++;
      handle(message, nowMs);
    }
    const hasMore = this.#frames.length > 0;
    const mustPause = isBlocked() ? readsWhileBlocked?.() !== true : hasMore;
    if (mustPause && !this.#isPaused) this.#socket.pause();
    else if (!mustPause && this.#isPaused) this.#socket.resume();
    this.#isPaused = mustPause;
    if (!hasMore || isBlocked() || host.backlog.has(this)) return;
    host.backlog.add(this);
    host.nextTurn(this.#continue);
  }

  /** Discards the messages. The socket resumes, so that it can read the client's close frame. */
  clear(): void {
    this.#frames = [];
    if (this.#isPaused) this.#socket.resume();
    this.#isPaused = false;
  }

  readonly #continueSetup = (): void => {
    this.#setup = this.#frames.some((frame) => frame.some(({ kind }) => kind === 'request')) ? 'done' : 'new';
    this.read();
  };

  readonly #continue = (): void => {
    this.#host.backlog.delete(this);
    this.read();
  };
}

/** Other messages are cheap. A late pong would make the client look for another node, and a late renewal could cost it a lease. */
function isSetupStep(message: Message): boolean {
  return message.kind === 'hello' || (message.kind === 'request' && !isRenewal(message.operation));
}
