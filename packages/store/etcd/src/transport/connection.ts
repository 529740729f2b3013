import type { FrontEndCaller } from '@skerry/api';
import type { Member } from '../member.ts';
import type { Waves } from './waves.ts';

/** Requests above 64 KiB that one connection may have in progress. Flow control holds back the others. */
const largeRequestsMax = 16;

export interface OpenCall {
  readRequests(): void;
}

/** The state and limits that the calls of one client connection share. */
export class Connection {
  readonly member: Member;
  watchCount = 0;
  /** Response bytes that have not gone to the socket yet. */
  unreadBytes = 0;
  /** The part of `unreadBytes` that belongs to unary calls. A stalled stream does not hold back other calls. */
  #unaryUnreadBytes = 0;
  #largeRequestCount = 0;
  /** Calls that wait for the client to read responses, and calls that wait to receive a large request, oldest first. */
  readonly #waitingToStart = new Set<OpenCall>();
  readonly #waitingToReceive = new Set<OpenCall>();
  /** A client sends the same token with every call, and looking it up costs a hash. */
  #token: string | null = null;
  #caller: FrontEndCaller | null = null;
  /** Null once the connection's first unary call has asked for its wave. */
  #waves: Waves | null;
  #awaitsWave = false;

  constructor(member: Member, waves: Waves | null = null) {
    this.member = member;
    this.#waves = waves;
  }

  callerOf(token: string | null): FrontEndCaller {
    if (this.#caller === null || token !== this.#token) {
      this.#caller = this.member.host.callerOf(token);
      this.#token = token;
    }
    return this.#caller;
  }

  /** Whether a unary call may start. If not, its `readRequests` is called later. */
  mayStart(call: OpenCall): boolean {
    if (this.#waves !== null) {
      this.#awaitsWave = this.#waves.holds(() => {
        this.#awaitsWave = false;
        this.#startWaiting();
      });
      this.#waves = null;
    }
    if (this.#hasRoom()) return true;
    this.#waitingToStart.add(call);
    return false;
  }

  countUnread(bytes: number, isUnary: boolean): void {
    this.unreadBytes += bytes;
    if (!isUnary) return;
    this.#unaryUnreadBytes += bytes;
    this.#startWaiting();
  }

  #startWaiting(): void {
    if (this.#waitingToStart.size === 0 || !this.#hasRoom()) return;
    const calls = [...this.#waitingToStart];
    this.#waitingToStart.clear();
    for (const call of calls) call.readRequests();
  }

  /** Whether the call may receive a large request. If not, its `readRequests` is called later. */
  beginLargeRequest(call: OpenCall): boolean {
    const hasRoom = this.#largeRequestCount < largeRequestsMax;
    if (hasRoom) this.#largeRequestCount++;
    else this.#waitingToReceive.add(call);
    return hasRoom;
  }

  endLargeRequest(): void {
    this.#largeRequestCount--;
    for (const call of this.#waitingToReceive) {
      if (this.#largeRequestCount >= largeRequestsMax) return;
      this.#waitingToReceive.delete(call);
      call.readRequests();
    }
  }

  stopWaiting(call: OpenCall): void {
    this.#waitingToStart.delete(call);
    this.#waitingToReceive.delete(call);
  }

  #hasRoom(): boolean {
    if (this.#awaitsWave) return false;
    return this.#unaryUnreadBytes === 0 || this.#unaryUnreadBytes <= this.member.host.limits().unreadBytesPause;
  }
}
