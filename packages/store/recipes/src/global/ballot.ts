import { randomHex } from '@skerry/base';
import { SkerryError } from '@skerry/client';
import type { GlobalLock } from './global-lock.ts';
import { tokenAfter, type VoteValue } from './keys.ts';
import type { VoteMonitor } from './monitor.ts';
import { Vote, type Confirmation, type VoteOwner } from './vote.ts';
import { compareSets, fatalError, voterSetOf, type VoterSet } from './voter-set.ts';

/** Once a majority has freed its votes, a release waits this long for the other regions. */
const releaseGraceMs = 100;

interface BallotOptions {
  readonly ttlMs: number;
  readonly holder: string | null;
  readonly monitor: VoteMonitor;
}

/**
 * One attempt to acquire a global lock, and then the hold itself (I20; docs/internals/replication.md).
 *
 * 1. Each region's {@link Vote} takes the vote and reads the highest token.
 * 2. When a majority of one voter set has done so, the ballot chooses the next token.
 * 3. When a majority has stored that token, the ballot has won.
 *
 * From step 2 on, the ballot is lost as soon as it may lack a majority, if only for an instant.
 */
export class Ballot implements VoteOwner {
  readonly lock: GlobalLock;
  readonly ttlMs: number;
  value: VoteValue;
  hasWon = false;
  readonly #votes = new Map<string, Vote>();
  readonly #lost = new AbortController();
  /**
   * The voter set at the start of the ballot. Older sets do not count, because a rebuilt region that was used in
   * isolation reports an initial set with itself as the only voter.
   */
  readonly #oldestSet: VoterSet;
  #newestSet: VoterSet;
  #highestToken = '';
  /** The time until which the ballot is certain to have a majority. */
  #untilMs: number = Number.NEGATIVE_INFINITY;
  #isStopped = false;
  #cancelTimer: (() => void) | null = null;

  constructor(lock: GlobalLock, { ttlMs, holder, monitor }: BallotOptions) {
    this.lock = lock;
    this.ttlMs = ttlMs;
    this.value = { id: randomHex(lock.db.runtime.random, 12), holder, token: null };
    this.#oldestSet = this.#newestSet = monitor.set;
    for (const region of this.#newestSet.regions) {
      const report = monitor.reports.find(({ voters }) => voters.region === region);
      this.#votes.set(region, new Vote(this, region, report?.voters ?? null));
    }
  }

  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  get remainingMs(): number {
    return this.#isStopped ? 0 : Math.max(0, this.#untilMs - this.lock.db.runtime.nowMs());
  }

  get error(): Error | null {
    return fatalError(this.#newestSet, (region) => this.#votes.get(region)?.error);
  }

  hasFailedIn(region: string): boolean {
    return this.#votes.get(region)?.error !== undefined;
  }

  sawToken(token: string): void {
    if (token > this.#highestToken) this.#highestToken = token;
  }

  update(): void {
    if (this.#isStopped) return;
    const { runtime } = this.lock.db;
    const nowMs = runtime.nowMs();
    const untilMs = this.#majorityUntilMs(() => true);
    if (this.value.token !== null && nowMs >= Math.min(this.#untilMs, untilMs)) return this.#lose();
    this.#followVoters(nowMs);
    this.#untilMs = untilMs;
    if (nowMs < untilMs) {
      if (this.value.token === null) this.value = { ...this.value, token: tokenAfter(this.#highestToken) };
      this.hasWon ||= nowMs < this.#majorityUntilMs(({ hasToken }) => hasToken);
      this.#cancelTimer?.();
      this.#cancelTimer = runtime.setTimer(untilMs - nowMs, () => this.update());
    }
    this.lock.changes.notify();
  }

  /** Frees the votes, and resolves with true if the ballot still had its majority. An unreachable minority does not delay it. */
  async release(): Promise<boolean> {
    const wasHeld = this.remainingMs > 0;
    const { changes } = this.lock;
    this.#stop();
    let openCount = this.#votes.size;
    let freedCount = 0;
    const free = async (vote: Vote): Promise<void> => {
      if (await vote.release()) freedCount++;
      openCount--;
      changes.notify();
    };
    for (const vote of this.#votes.values()) void free(vote);
    await changes.until(() => openCount === 0 || freedCount >= this.#newestSet.majority);
    await changes.until(() => openCount === 0, { timeoutMs: releaseGraceMs });
    return wasHeld;
  }

  /**
   * Returns the latest time until which the confirmations selected by `counts` form a majority of a single voter set.
   */
  #majorityUntilMs(counts: (confirmation: Confirmation) => boolean): number {
    const all = [...this.#votes.values()].flatMap(({ confirmations }) => [...confirmations.values()]).filter(counts);
    let latestMs = Number.NEGATIVE_INFINITY;
    for (const { set, untilMs } of all) {
      const lasting = all.filter((one) => one.set.name === set.name && one.untilMs >= untilMs);
      if (lasting.length >= set.majority && compareSets(set, this.#oldestSet) >= 0)
        latestMs = Math.max(latestMs, untilMs);
    }
    return latestMs;
  }

  /** Asks new voters for their votes, and releases a former voter's vote once it no longer counts. */
  #followVoters(nowMs: number): void {
    for (const { voters } of this.#votes.values()) {
      const set = voters === null ? this.#newestSet : voterSetOf(voters);
      if (compareSets(set, this.#newestSet) > 0) this.#newestSet = set;
    }
    const { regions } = this.#newestSet;
    for (const [region, vote] of this.#votes) {
      for (const [name, { untilMs }] of vote.confirmations) if (untilMs <= nowMs) vote.confirmations.delete(name);
      if (regions.includes(region) || vote.confirmations.size > 0) continue;
      this.#votes.delete(region);
      void vote.release();
    }
    for (const region of regions) if (!this.#votes.has(region)) this.#votes.set(region, new Vote(this, region, null));
  }

  /**
   * Reports the lock as lost. The votes stay taken until they expire or are released, which gives the holder time to
   * stop its work.
   */
  #lose(): void {
    this.#stop();
    const detail = 'the lock no longer has the votes of a majority of the regions';
    this.#lost.abort(new SkerryError({ code: 'LEASE_NOT_FOUND', detail }));
    this.lock.changes.notify();
  }

  #stop(): void {
    this.#isStopped = true;
    this.#cancelTimer?.();
    for (const vote of this.#votes.values()) vote.stop();
  }
}
