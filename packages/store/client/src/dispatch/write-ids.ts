import type { RegionId } from '@skerry/base';
import {
  acknowledgement,
  globalTicketOf,
  globalTicketText,
  globalWriteId,
  isLargeResult,
  keyOfGlobalWrite,
  ticketText,
  type GlobalWrite,
} from '@skerry/protocol';
import type { CallEntry } from './call-entry.ts';
import { isDecided, type Greeting, type Settlement } from './call.ts';
import type { Host } from '../host.ts';
import type { Link } from '../connection/link.ts';
import { newClientId, Session } from '../session/session.ts';

/**
 * A session is replaced after half of the default `timing.sessionIdleMs`, so that no write is sent in a session that the
 * region refuses. A refusal costs a round trip, and leaves a retried write undecided.
 */
const sessionAgeMsMax = 12 * 3_600_000;

/** Assigns the write IDs of one region, on all routes, so that the region recognizes a retry and applies the write once. */
export class WriteIds {
  readonly #host: Host;
  #session: Session | null = null;
  #sessionStartMs = 0;
  /**
   * True if the region refused a session whose start time came from the last handshake. The next handshake then starts
   * a new session.
   */
  #isDoubtful = false;
  /** How far the time of a majority of the regions is ahead of the client's clock, once a node has found the two apart. */
  #clockOffsetMs = 0;

  constructor(host: Host) {
    this.#host = host;
  }

  /** Gives a write its ID, unless it has one. A new session takes the region's time from the handshake of `main`. */
  assign(entry: CallEntry, region: RegionId, main: Link): void {
    if (entry.request.isGlobal === true) {
      entry.globalClient ??= newClientId(Math.floor(this.#wallMs() + this.#clockOffsetMs), this.#host.random);
      return;
    }
    const nowMs = this.#host.nowMs();
    if (this.#session === null || nowMs - this.#sessionStartMs > sessionAgeMsMax) {
      this.#session = new Session(newClientId(main.serverNowMs(nowMs), this.#host.random), region);
      this.#sessionStartMs = nowMs;
    }
    const session = this.#session;
    entry.id ??= { session, sequence: session.allocate(entry.request.partition ?? 0) };
  }

  /** Discards the ID of a write that has had no effect. `majorityMs` is the time for its global ID, if a node has reported one. */
  restart(entry: CallEntry, majorityMs: number | undefined): void {
    if (majorityMs !== undefined) this.#clockOffsetMs = majorityMs - this.#wallMs();
    entry.globalClient = null;
    this.#drop(entry);
  }

  #wallMs(): number {
    return this.#host.stampMs?.() ?? this.#host.wallMs?.() ?? Date.now();
  }

  /** Drops an ID from an ended session, if the write certainly had no effect under that ID. */
  refresh(entry: CallEntry): void {
    if (entry.id !== null && entry.id.session !== this.#session && !entry.call.mayBeApplied) this.#drop(entry);
  }

  /** Discards the write's ID and session, after the region has refused that session. */
  renew(entry: CallEntry, greeting: Greeting): void {
    // Another refused call may already have started a new session, which must be kept.
    if (entry.id?.session === this.#session) this.#session = null;
    this.#drop(entry);
    if (greeting !== 'last') this.#isDoubtful = true;
  }

  welcomed(): void {
    if (this.#isDoubtful) this.#session = null;
    this.#isDoubtful = false;
  }

  /** Records the end of a write, and returns its ticket if it is undecided. */
  finish({ id, globalClient, request }: CallEntry, settlement: Settlement): string | null {
    if (globalClient !== null && !isDecided(settlement))
      return globalTicketText(
        globalTicketOf(keyOfGlobalWrite(request.operation as GlobalWrite), globalWriteId(globalClient, true)),
      );
    if (id === null) return null;
    const { session, sequence } = id;
    const partition = request.partition ?? 0;
    if (isDecided(settlement)) {
      session.finish(partition, sequence, settlement.kind === 'answer' && isLargeResult(settlement.answer));
      return null;
    }
    // Later writes use a new session. Otherwise the region would store all their results until this write is
    // acknowledged, and anyone who has the ticket could derive their IDs.
    if (session === this.#session) this.#session = null;
    if (!request.resolvable) return null;
    return ticketText({ region: session.region, partition, client: session.client, sequence });
  }

  /** Ends the session, which has no open write, and lets the region discard its last results if they are large. */
  close(link: Link | null, newRequestId: () => number): void {
    const session = this.#session;
    this.#session = null;
    if (session === null || link === null) return;
    const { region, client } = session;
    for (const partition of session.unacknowledged) {
      const next = { region, partition, client, sequence: session.allocate(partition) };
      link.send({ kind: 'request', requestId: newRequestId(), ...acknowledgement(next) }, 128);
    }
  }

  #drop(entry: CallEntry): void {
    if (entry.id !== null) entry.id.session.finish(entry.request.partition ?? 0, entry.id.sequence);
    entry.id = null;
  }
}
