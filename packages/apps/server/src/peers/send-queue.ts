import { encodePeerFrame, CongestionWindow, type Flow, type PeerMessage } from '@skerry/replica';

/** A larger batch is split into one frame per message, so that urgent messages need not wait for all of it. */
const frameBytes = 64 * 1_024;
/** The number of bytes sent between two requests for an acknowledgment. */
const ackEveryBytes = 64 * 1_024;
/**
 * The longest that a heartbeat should wait behind data that is already in the socket. This is far below an election
 * timeout.
 */
const queueMs = 40;

/** The connection on which {@link PeerSendQueue} sends. */
export interface PeerTransport {
  readonly write: (frame: Uint8Array) => void;
  /**
   * Requests an acknowledgment. The peer echoes `text` once it has read all earlier data. See {@link PeerSendQueue.onAcknowledged}.
   */
  readonly requestAck: (text: string) => void;
}

/**
 * The send queue for one peer, with two priorities. A leader may have 16 MiB of entries in flight for one partition,
 * which takes 1.3 s at 100 Mbit/s. If heartbeats of other partitions waited behind that, their followers would elect
 * new leaders. Urgent messages therefore bypass the queue, and a congestion window limits how much of the rest is
 * written to the socket.
 */
export class PeerSendQueue {
  readonly #transport: PeerTransport;
  readonly #flow: Flow = new CongestionWindow(queueMs).newFlow();
  #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  #lastAckRequest = 0;
  /** The bytes written since the last request for an acknowledgment. */
  #bytesSinceAckRequest = 0;

  constructor(transport: PeerTransport) {
    this.#transport = transport;
  }

  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  send(messages: readonly PeerMessage[]): void {
    const urgent = messages.filter(isUrgent);
    if (urgent.length > 0) this.#transport.write(encodePeerFrame(urgent));
    const others = urgent.length === 0 ? messages : messages.filter((message) => !isUrgent(message));
    if (others.length === 0) return;
    for (const each of framesOf(others)) {
      this.#waiting.push(each);
      this.#waitingBytes += each.length;
    }
    this.#pump();
  }

  onAcknowledged(text: string): void {
    const number = Number(text);
    if (!(number > 0)) return;
    this.#flow.recordAck(number, performance.now());
    this.#pump();
  }

  #pump(): void {
    let sentCount = 0;
    while (sentCount < this.#waiting.length && this.#flow.hasRoom) {
      const frame = this.#waiting[sentCount++] as Uint8Array;
      this.#waitingBytes -= frame.length;
      this.#transport.write(frame);
      this.#bytesSinceAckRequest += frame.length;
      if (this.#bytesSinceAckRequest < ackEveryBytes) continue;
      this.#flow.recordSend(++this.#lastAckRequest, this.#bytesSinceAckRequest, performance.now());
      this.#bytesSinceAckRequest = 0;
      this.#transport.requestAck(String(this.#lastAckRequest));
    }
    if (sentCount > 0) this.#waiting = this.#waiting.slice(sentCount);
  }
}

function framesOf(messages: readonly PeerMessage[]): readonly Uint8Array[] {
  const frame = messages.length > 1 && messages.some(hasLargeEntry) ? null : encodePeerFrame(messages);
  if (frame !== null && (messages.length === 1 || frame.length <= frameBytes)) return [frame];
  return messages.map((message) => encodePeerFrame([message]));
}

/** Checks the size without encoding the message, which would copy it again. */
function hasLargeEntry(message: PeerMessage): boolean {
  if (message.kind !== 'raft' || message.message.kind !== 'append') return false;
  return message.message.entries.some(({ data }) => data.length > frameBytes);
}

/**
 * True for small Raft messages that are safe to send ahead of others. A `commit` is not, because it is useless to a
 * follower that lacks the entry.
 */
export function isUrgent(message: PeerMessage): boolean {
  // A peer must have compared the histories before it handles a Raft message.
  if (message.kind === 'history') return true;
  if (message.kind !== 'raft') return false;
  switch (message.message.kind) {
    case 'heartbeat':
    case 'heartbeatResponse':
    case 'appendResponse':
    case 'preVote':
    case 'preVoteResponse':
    case 'vote':
    case 'voteResponse':
    case 'wake':
      return true;
    case 'append':
    case 'commit':
    case 'snapshot':
    case 'readIndex':
    case 'readIndexResponse':
    case 'timeoutNow':
      return false;
  }
}
