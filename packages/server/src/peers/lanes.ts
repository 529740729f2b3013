import { encodePeerFrame, Pace, type Flow, type PeerMessage } from '@skerry/replica';

/** A frame with more is told message by message, so that others need not wait for all of it. */
const frameBytes = 64 * 1_024;
/** How much goes out before the other side is asked how far it is. */
const askEveryBytes = 64 * 1_024;
/** Far below an election timeout: so long a heartbeat may wait behind what is in front of the line. */
const queueMs = 40;

export interface Way {
  readonly write: (frame: Uint8Array) => void;
  /** The other side answers with the same text once it has read all that was written before: see {@link Lanes.answered}. */
  readonly ask: (text: string) => void;
}

/**
 * Two lanes to a peer. A leader may have 16 MiB of entries on the way for one partition; on a line of 100 Mbit/s that takes
 * 1.3 s, and followers of the other partitions, whose heartbeats stood behind it, would elect new leaders. So what keeps
 * leaders in office goes ahead of all that is still here, and no more is put on the line than that holds.
 */
export class Lanes {
  readonly #way: Way;
  readonly #flow: Flow = new Pace(queueMs).flow();
  #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  #asked = 0;
  /** Written since it was last asked. */
  #unaskedBytes = 0;

  constructor(way: Way) {
    this.#way = way;
  }

  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  send(messages: readonly PeerMessage[]): void {
    const urgent = messages.filter(isUrgent);
    if (urgent.length > 0) this.#way.write(encodePeerFrame(urgent));
    const others = urgent.length === 0 ? messages : messages.filter((message) => !isUrgent(message));
    if (others.length === 0) return;
    for (const each of framesOf(others)) {
      this.#waiting.push(each);
      this.#waitingBytes += each.length;
    }
    this.#pump();
  }

  answered(text: string): void {
    const number = Number(text);
    if (!(number > 0)) return;
    this.#flow.arrived(number, performance.now());
    this.#pump();
  }

  #pump(): void {
    let taken = 0;
    while (taken < this.#waiting.length && this.#flow.hasRoom) {
      const frame = this.#waiting[taken++] as Uint8Array;
      this.#waitingBytes -= frame.length;
      this.#way.write(frame);
      this.#unaskedBytes += frame.length;
      if (this.#unaskedBytes < askEveryBytes) continue;
      this.#flow.sent(++this.#asked, this.#unaskedBytes, performance.now());
      this.#unaskedBytes = 0;
      this.#way.ask(String(this.#asked));
    }
    if (taken > 0) this.#waiting = this.#waiting.slice(taken);
  }
}

function framesOf(messages: readonly PeerMessage[]): readonly Uint8Array[] {
  const frame = messages.length > 1 && messages.some(hasLargeEntry) ? null : encodePeerFrame(messages);
  if (frame !== null && (messages.length === 1 || frame.length <= frameBytes)) return [frame];
  return messages.map((message) => encodePeerFrame([message]));
}

/** Seen without encoding it, which would copy it once more. */
function hasLargeEntry(message: PeerMessage): boolean {
  if (message.kind !== 'raft' || message.message.kind !== 'append') return false;
  return message.message.entries.some(({ data }) => data.length > frameBytes);
}

/** Small, and right whatever it overtakes. A `commit` is not: it says nothing to who has not got the entry. */
export function isUrgent(message: PeerMessage): boolean {
  if (message.kind !== 'raft') return false;
  switch (message.message.kind) {
    case 'heartbeat':
    case 'heartbeatResponse':
    case 'appendResponse':
    case 'preVote':
    case 'preVoteResponse':
    case 'vote':
    case 'voteResponse':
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
