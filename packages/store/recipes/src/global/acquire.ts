import { randomInt } from '@skerry/base';
import { SkerryError } from '@skerry/client';
import { holdOf, ttlMsDefault, type Hold, type HoldOptions } from '../hold.ts';
import { WaitReporter, unavailableAfterMs, type Waiting } from '../waiting.ts';
import { Ballot } from './ballot.ts';
import type { GlobalLock } from './global-lock.ts';
import { stragglerMs, VoteMonitor, type Report } from './monitor.ts';
import { ttlTooLong } from './vote.ts';

const retryJitterMsMax = 100;
/**
 * A single ballot can expire in a brief outage. If this many expire in a row although a majority was free, the TTL is
 * reported as too short.
 */
const expiriesToReport = 3;
/** A contender that gives up waits this long for its votes to be freed, so that its process can exit without blocking others. */
const cleanUpMsMax = 1_000;

interface Claim {
  readonly holder: string | null;
  readonly wait: boolean;
}

/** Acquires a global lock. Without `wait`, it returns null if a rival has the votes. */
export async function acquire(lock: GlobalLock, claim: Claim, options: HoldOptions): Promise<Hold | null> {
  const { ttlMs = ttlMsDefault } = options;
  if (!Number.isSafeInteger(ttlMs) || ttlMs < 1)
    throw new SkerryError({ code: 'BAD_REQUEST', detail: `ttlMs must be a positive integer, not ${ttlMs}` });
  const contender = new Contender(lock, claim, { ...options, ttlMs });
  try {
    return await contender.run();
  } finally {
    await contender.stop();
  }
}

/** Starts a {@link Ballot} whenever a majority of the votes is free, until one of them wins. */
class Contender {
  readonly #lock: GlobalLock;
  readonly #claim: Claim;
  readonly #ttlMs: number;
  readonly #signal: AbortSignal | undefined;
  readonly #monitor: VoteMonitor;
  readonly #reporter: WaitReporter;
  #ballot: Ballot | null = null;
  #releasingCount = 0;
  /** The number of ballots that took longer than the TTL since the contender last waited for a holder or a region. */
  #expiryCount = 0;

  constructor(lock: GlobalLock, claim: Claim, { ttlMs, signal, onWait }: HoldOptions & { readonly ttlMs: number }) {
    this.#lock = lock;
    this.#claim = claim;
    this.#ttlMs = ttlMs;
    this.#signal = signal;
    this.#monitor = new VoteMonitor(lock, Math.max(2_000, ttlMs / 2));
    this.#reporter = new WaitReporter(onWait);
  }

  async run(): Promise<Hold | null> {
    const { db, changes } = this.#lock;
    while (await this.#untilFree()) {
      const startMs = db.runtime.nowMs();
      const ballot = new Ballot(this.#lock, { ttlMs: this.#ttlMs, holder: this.#claim.holder, monitor: this.#monitor });
      this.#ballot = ballot;
      const isOver = (): boolean =>
        ballot.hasWon || ballot.lost.aborted || ballot.error !== null || this.#isBeaten(ballot);
      await changes.until(isOver, { timeoutMs: 2 * this.#ttlMs, signal: this.#signal });
      const { token } = ballot.value;
      if (ballot.hasWon && ballot.remainingMs > 0 && token !== null) return holdOf(token, ballot);
      const { error } = ballot;
      void this.#release(ballot);
      if (error !== null) throw error;
      if (db.runtime.nowMs() - startMs >= this.#ttlMs) this.#expiryCount++;
      if (this.#expiryCount >= expiriesToReport) this.#reporter.report({ reason: 'ttlTooShort', ttlMs: this.#ttlMs });
      await changes.sleep(randomInt(db.runtime.random, 1, retryJitterMsMax), this.#signal);
    }
    return null;
  }

  async stop(): Promise<void> {
    this.#monitor.stop();
    if (this.#ballot !== null && this.#ballot.remainingMs > 0) return;
    await this.#lock.changes.until(() => this.#releasingCount === 0, { timeoutMs: cleanUpMsMax });
  }

  /** Waits until a majority of the votes is free. Returns false if the caller does not want to wait for a rival. */
  async #untilFree(): Promise<boolean> {
    const { db, changes } = this.#lock;
    const monitor = this.#monitor;
    let majorityMs = db.runtime.nowMs();
    let blockedMs = Number.POSITIVE_INFINITY;
    for (;;) {
      this.#throwIfHopeless();
      const nowMs = db.runtime.nowMs();
      const { majority, regions } = monitor.set;
      const voting = monitor.reports.filter(({ voters }) => voters.mayVote);
      const freeCount = voting.filter(({ vote }) => vote === null).length;
      if (monitor.hasMajority && freeCount >= majority) return true;
      const detail = monitor.whyNoVoters;
      if (voting.length >= majority && detail === null) majorityMs = nowMs;
      const hasRival =
        monitor.hasMajority && voting.some(({ vote }) => vote !== null && vote.id !== this.#ballot?.value.id);
      blockedMs = hasRival ? Math.min(blockedMs, nowMs) : Number.POSITIVE_INFINITY;
      if (hasRival && (freeCount + monitor.silentCount < majority || nowMs - blockedMs >= stragglerMs)) {
        const { holder } = monitor;
        if (holder !== null) this.#reportObstacle({ reason: 'held', holder: holder.vote.holder });
        if (!this.#claim.wait) return false;
      } else if (nowMs - majorityMs >= unavailableAfterMs) {
        const missing = regions.filter((region) => !voting.some(({ voters }) => voters.region === region));
        this.#reportObstacle({ reason: 'unavailable', regions: missing, ...(detail !== null && { detail }) });
      }
      await changes.next({ timeoutMs: stragglerMs, signal: this.#signal });
    }
  }

  #reportObstacle(waiting: Waiting): void {
    this.#expiryCount = 0;
    this.#reporter.report(waiting);
  }

  #throwIfHopeless(): void {
    if (this.#signal?.aborted === true) throw new SkerryError({ code: 'ABORTED', definite: true });
    const { error, reports } = this.#monitor;
    if (error !== null) throw error;
    const strict = reports.find(({ voters }) => voters.lockTtlMsMax < this.#ttlMs);
    if (strict !== undefined) throw ttlTooLong(this.#ttlMs, strict.voters);
  }

  /**
   * True if the ballot cannot expect a majority. Contenders in different regions usually split the votes, each getting the nearest. A
   * ballot therefore counts on the votes of rivals with a higher ID, which yield to it.
   */
  #isBeaten(ballot: Ballot): boolean {
    const { id, token } = ballot.value;
    const isObtainable = ({ voters, vote }: Report): boolean =>
      voters.mayVote &&
      !ballot.hasFailedIn(voters.region) &&
      (vote === null || vote.id === id || (vote.token === null && vote.id > id));
    return token === null && this.#monitor.reports.filter(isObtainable).length < this.#monitor.set.majority;
  }

  async #release(ballot: Ballot): Promise<void> {
    this.#releasingCount++;
    await ballot.release();
    this.#releasingCount--;
    this.#lock.changes.notify();
  }
}
