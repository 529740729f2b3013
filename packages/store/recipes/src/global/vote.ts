import { unlimitedWait } from '@skerry/base';
import { SkerryError, type Lease, type MultiResponse, type RegionClient, type Voters } from '@skerry/client';
import { endLease } from '../hold.ts';
import { readVoters, until, type GlobalLock } from './global-lock.ts';
import { highestToken, parseVote, type VoteValue } from './keys.ts';
import { isClosed, voterSetOf, type VoterSet } from './voter-set.ts';

/** The share of the TTL that a holder gives up, because its clock may run slower than the region's. */
const driftShare = 0.1;
/**
 * The retry delay before the ballot has a majority. It is short because a rival is likely to release the vote soon
 * after a split.
 */
const contestedRetryMs = 50;
const retryMsMin = 100;

/** The part of a ballot that its votes use. */
export interface VoteOwner {
  readonly lock: GlobalLock;
  readonly ttlMs: number;
  /** The value to write. Its token is null until the ballot has a majority. */
  readonly value: VoteValue;
  /** Reports an existing token. The ballot's own token must be higher. */
  sawToken(token: string): void;
  /** Called when the vote's confirmations, voters or error have changed. */
  update(): void;
}

/** A region's confirmation that its vote counts under `set`. */
export interface Confirmation {
  readonly set: VoterSet;
  /** No rival can have the vote before this time. */
  readonly untilMs: number;
  /** The region had stored the fencing token before it confirmed. */
  readonly hasToken: boolean;
}

/** A vote that has been taken: its key, and the lease to which the key is attached. */
interface Taken {
  readonly lease: Lease;
  readonly key: string;
  /** The key's first value, without the token. */
  readonly text: string;
  readonly gone: AbortController;
  /** Aborts when the key is gone, the lease is lost or the vote is stopped. */
  readonly signal: AbortSignal;
  renewalCount: number;
}

type Tokens = Pick<MultiResponse<string>, 'values' | 'context'>;

/** Takes the vote of one region and keeps it, and takes it again after a loss. Each region proceeds at its own pace. */
export class Vote {
  /**
   * The confirmations, by the name of their voter set. A confirmation stays valid when the region adopts the next set,
   * which gives the holder time to get a majority of that set.
   */
  readonly confirmations: Map<string, Confirmation> = new Map();
  /** The region's last report. */
  voters: Voters | null;
  /** Why the last try failed, if it did. */
  error: unknown;
  readonly #owner: VoteOwner;
  readonly #db: RegionClient;
  readonly #stopped = new AbortController();
  #lease: Lease | null = null;

  constructor(owner: VoteOwner, region: string, voters: Voters | null) {
    this.#owner = owner;
    this.#db = owner.lock.db.inRegion(region);
    this.voters = voters;
    void this.#run();
  }

  /** Stops renewing. */
  stop(): void {
    this.#stopped.abort();
    this.#lease?.stop();
  }

  /** Resolves with true if there was a lease to end. It waits no longer than that lease lasts. */
  async release(): Promise<boolean> {
    this.stop();
    const lease = this.#lease;
    this.#lease = null;
    if (lease !== null) await endLease(lease);
    return lease !== null;
  }

  get #retryMs(): number {
    return Math.max(retryMsMin, this.#owner.ttlMs / 10);
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopped;
    while (!signal.aborted && !isClosed(this.error)) {
      try {
        const taken = await this.#take();
        if (taken !== null) await this.#keep(taken);
      } catch (error) {
        this.error = error;
      }
      if (signal.aborted) return;
      // The ballot must stop counting the vote before a rival can have it.
      this.confirmations.clear();
      this.#owner.update();
      if (signal.aborted) return;
      if (this.#lease !== null) void endLease(this.#lease);
      this.#lease = null;
      this.voters = null;
      await this.#owner.lock.changes.sleep(this.#retryMs, signal);
    }
  }

  /** Returns null if the region abstains, or if it is unknown whether the vote was taken. */
  async #take(): Promise<Taken | null> {
    const { lock, ttlMs } = this.#owner;
    const voters = this.voters ?? (await this.#readVoters(this.#stopped.signal));
    if (!voters.mayVote) return null;
    if (ttlMs > voters.lockTtlMsMax) throw ttlTooLong(ttlMs, voters);
    const key = lock.keys.vote(voters);
    const lease = await this.#db.lease(ttlMs, { key, signal: this.#stopped.signal });
    this.#lease = lease;
    if (this.#stopped.signal.aborted) void this.release();
    const gone = new AbortController();
    const signal = AbortSignal.any([this.#stopped.signal, lease.lost, gone.signal]);
    const text = JSON.stringify({ ...this.#owner.value, token: null });
    for (;;) {
      const { outcome, version } = await this.#db.swap(key, text, null, { lease: lease.id, ...unlimitedWait, signal });
      this.error = undefined;
      if (outcome === 'applied') {
        // The vote's version is a timestamp. Using it as a lower bound keeps tokens increasing in cases that the
        // protocol does not cover, such as a deleted token key.
        this.#owner.sawToken(version ?? '');
        return { lease, key, text, gone, signal, renewalCount: 0 };
      }
      if (outcome === 'undecided') return null;
      await lock.changes.sleep(this.#owner.value.token === null ? contestedRetryMs : this.#retryMs, signal);
    }
  }

  /** Confirms the vote after each renewal and each step toward the token. It ends when the vote is gone. */
  async #keep(taken: Taken): Promise<void> {
    const { lock, ttlMs } = this.#owner;
    const { lease, key, signal } = taken;
    let tokens: Tokens | null = null;
    let hasToken = false;
    void this.#followRenewals(taken);
    for (;;) {
      const before = this.voters as Voters;
      const { token } = this.#owner.value;
      if (token === null || tokens === null) {
        tokens = await this.#db.multi(lock.keys.tokens).get(until(signal));
        this.#owner.sawToken(highestToken(tokens.values));
      }
      if (token !== null && !hasToken) await this.#storeToken(taken, token, tokens);
      hasToken = token !== null;
      // The voters are read after the renewal, so a vote counts under a set for at most one TTL after the region has left that set.
      const { renewalCount } = taken;
      const untilMs = lock.db.runtime.nowMs() + lease.remainingMs - driftShare * ttlMs;
      const voters = await this.#readVoters(signal);
      if (lock.keys.vote(voters) !== key) return;
      const set = voterSetOf(voters);
      // If the voter set has changed, read the tokens again. Only a read under the new set is sure to include the
      // tokens from earlier sets.
      if (token === null && set.name !== voterSetOf(before).name) continue;
      if (voters.mayVote) this.confirmations.set(set.name, { set, untilMs, hasToken });
      this.#owner.update();
      await lock.changes.until(() => taken.renewalCount !== renewalCount || this.#owner.value.token !== token, {
        signal,
      });
    }
  }

  async #followRenewals(taken: Taken): Promise<void> {
    for (let isHeld = true; isHeld; this.#owner.lock.changes.notify()) {
      isHeld = await taken.lease.renewed();
      taken.renewalCount++;
      if (isHeld) void this.#checkKey(taken);
    }
  }

  /**
   * Detects that the vote key was deleted or overwritten. A renewal does not wait for this check, because reads queue
   * under load.
   */
  async #checkKey({ key, signal, gone }: Taken): Promise<void> {
    const read = await this.#db.get(key, { signal, blocking: false, timeoutMs: this.#owner.ttlMs }).catch(() => null);
    if (read?.valid === true && parseVote(read.value ?? '').id !== this.#owner.value.id) gone.abort();
  }

  /** Stores the token for later holders, and in the vote for observers. */
  async #storeToken({ lease, key, signal, text }: Taken, token: string, { values, context }: Tokens): Promise<void> {
    const tokens = this.#db.multi(this.#owner.lock.keys.tokens);
    await Promise.all([
      token > highestToken(values) && tokens.set(token, { context, ...until(signal) }),
      this.#db.swap(key, JSON.stringify(this.#owner.value), text, { lease: lease.id, ...until(signal) }),
    ]);
  }

  async #readVoters(signal: AbortSignal): Promise<Voters> {
    const voters = await readVoters(this.#db, signal);
    this.voters = voters;
    return voters;
  }
}

export function ttlTooLong(ttlMs: number, { region, lockTtlMsMax }: Voters): SkerryError {
  const detail = `the TTL of a global lock can be at most ${lockTtlMsMax} ms, not ${ttlMs}; lower it, or raise timing.globalLockTtlMsMax`;
  return new SkerryError({ code: 'BAD_REQUEST', detail, region });
}
