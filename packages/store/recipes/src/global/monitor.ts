import { SkerryError, type RegionClient, type Voters } from '@skerry/client';
import { readVoters, until, type GlobalLock } from './global-lock.ts';
import { parseVote, type VoteValue } from './keys.ts';
import { compareSets, fatalError, isClosed, voterSet, voterSetOf, type VoterSet } from './voter-set.ts';

/**
 * The interval between reads of each vote. A watch reports changes sooner, but only a read shows that the region is
 * still reachable and which voters it has.
 */
const pollEveryMs = 1_000;
/**
 * Non-voters are polled rarely. They can only report a forced change of the voters, which matters only once the voters
 * have no majority.
 */
const pollNonVoterEveryMs = 15_000;
const retryAfterErrorMs = 250;
/** If the responses of a majority are inconclusive, the caller waits this long for the other regions. */
export const stragglerMs = 500;

/** The voters and the vote of one region, as confirmed by its quorum. */
export interface Report {
  readonly voters: Voters;
  /** Null if the region's vote is free. */
  readonly vote: VoteValue | null;
}

/** Follows the vote of every region. Its reports tell a contender when to try and when to yield; safety never depends on them. */
export class VoteMonitor {
  readonly #lock: GlobalLock;
  readonly #silenceMs: number;
  readonly #reports = new Map<string, Report>();
  readonly #errors = new Map<string, unknown>();
  readonly #followed = new Map<string, AbortController>();
  #isStopped = false;

  /** The monitor drops a region's report when that region does not respond to a read for `silenceMs`. */
  constructor(lock: GlobalLock, silenceMs: number) {
    this.#lock = lock;
    this.#silenceMs = silenceMs;
    this.#update();
  }

  /**
   * The newest reported voter set. Before the first report, it is the regions that the client knows, with version 0.
   */
  get set(): VoterSet {
    const sets = Array.from(this.#reports.values(), ({ voters }) => voterSetOf(voters));
    return sets.reduce((a, b) => (b.version > 0 && compareSets(b, a) > 0 ? b : a), voterSet(0, this.#knownRegions()));
  }

  /** The reports of the voting regions. */
  get reports(): Report[] {
    return this.set.regions.flatMap((region) => this.#reports.get(region) ?? []);
  }

  /** The number of voting regions that have not responded. */
  get silentCount(): number {
    return this.set.regions.length - this.reports.length;
  }

  get hasMajority(): boolean {
    const { version, majority } = this.set;
    return version > 0 && this.reports.length >= majority;
  }

  /** Why the first voters are not agreed, or null if they are, or if no region has said so. */
  get whyNoVoters(): string | null {
    if (this.set.version > 0) return null;
    return this.reports.find(({ voters }) => voters.pending !== null)?.voters.pending ?? null;
  }

  /** The holder whose votes can add up to a majority, and whether the reports prove that they do. */
  get holder(): { readonly vote: VoteValue & { readonly token: string }; readonly isProven: boolean } | null {
    const votes = this.reports.flatMap(({ vote }) => vote ?? []);
    const { majority } = this.set;
    let best: VoteMonitor['holder'] = null;
    for (const vote of votes) {
      const { id, token } = vote;
      const count = votes.filter((one) => one.id === id).length;
      if (token === null || count + this.silentCount < majority || token <= (best?.vote.token ?? '')) continue;
      best = { vote: { ...vote, token }, isProven: count >= majority };
    }
    return best;
  }

  get error(): Error | null {
    return fatalError(this.set, (region) => this.#errors.get(region));
  }

  stop(): void {
    this.#isStopped = true;
    for (const stopped of this.#followed.values()) stopped.abort();
  }

  #knownRegions(): string[] {
    const { knownRegions, home } = this.#lock.db;
    return knownRegions.length === 0 ? [home] : knownRegions.map(({ region }) => region);
  }

  #update(): void {
    if (this.#isStopped) return;
    for (const region of [...this.#knownRegions(), ...this.set.regions]) {
      if (this.#followed.has(region)) continue;
      const stopped = new AbortController();
      this.#followed.set(region, stopped);
      void this.#follow(region, stopped.signal);
    }
    this.#lock.changes.notify();
  }

  async #follow(region: string, signal: AbortSignal): Promise<void> {
    const { db, changes } = this.#lock;
    const watch = new VoteWatch(this.#lock, db.inRegion(region));
    while (!signal.aborted && !isClosed(this.#errors.get(region))) {
      const cancelTimer = db.runtime.setTimer(this.#silenceMs, () => {
        this.#reports.delete(region);
        this.#update();
      });
      watch.value = undefined;
      let text: string | null = null;
      try {
        const read = await this.#read(db.inRegion(region), watch.key, signal);
        text = read.text;
        this.#reports.set(region, { voters: read.voters, vote: text === null ? null : parseVote(text) });
        this.#errors.delete(region);
        watch.follow(this.#lock.keys.vote(read.voters));
      } catch (error) {
        this.#reports.delete(region);
        this.#errors.set(region, error);
      }
      cancelTimer();
      this.#update();
      const isSpare = (): boolean => !this.set.regions.includes(region) && this.hasMajority;
      if (isSpare()) await changes.until(() => !isSpare(), { timeoutMs: pollNonVoterEveryMs, signal });
      else {
        const timeoutMs = this.#errors.has(region) || this.set.version === 0 ? retryAfterErrorMs : pollEveryMs;
        await changes.until(() => watch.value !== undefined && watch.value !== text, { timeoutMs, signal });
      }
    }
    watch.stop();
  }

  /** `lastKey` is almost always still the vote's key, so it is read in the same round trip as the voters. */
  async #read(
    db: RegionClient,
    lastKey: string | null,
    signal: AbortSignal,
  ): Promise<{ readonly voters: Voters; readonly text: string | null }> {
    const { keys } = this.#lock;
    const [first, last] = await Promise.all([
      readVoters(db, signal),
      lastKey === null ? null : db.get(lastKey, until(signal)),
    ]);
    let voters = first;
    // A majority read makes a single-region cluster record its first voter set. Skip it for a lone region if the client
    // knows other regions, because that region may be about to join them.
    if (voters.version === 0 && (voters.voters.length !== 1 || this.#knownRegions().length === 1)) {
      await db.get(keys.vote(voters), { regions: 'majority', blocking: false, signal }).catch((error: unknown) => {
        // The contender keeps waiting for a missing region, and reports it through `whyNoVoters`.
        if (!(error instanceof SkerryError) || error.code !== 'UPGRADE_FIRST') throw error;
      });
      voters = await readVoters(db, signal);
    }
    const key = keys.vote(voters);
    const { value } = last !== null && key === lastKey ? last : await db.get(key, until(signal));
    return { voters, text: value };
  }
}

/** Watches the vote key of one region. */
class VoteWatch {
  key: string | null = null;
  /** The value that the watch has delivered since this field was reset. */
  value: string | null | undefined;
  readonly #lock: GlobalLock;
  readonly #db: RegionClient;
  #stopped = new AbortController();

  constructor(lock: GlobalLock, db: RegionClient) {
    this.#lock = lock;
    this.#db = db;
  }

  follow(key: string): void {
    if (key === this.key) return;
    this.stop();
    this.key = key;
    this.#stopped = new AbortController();
    void this.#watch(key, this.#stopped.signal);
  }

  stop(): void {
    this.#stopped.abort();
  }

  async #watch(key: string, signal: AbortSignal): Promise<void> {
    try {
      for await (const { events, reset } of this.#db.watch(key, { cursor: '', signal })) {
        if (events.length === 0 && reset === undefined) continue;
        this.value = events.at(-1)?.value ?? null;
        this.#lock.changes.notify();
      }
    } catch {
      // The monitor has stopped, or the client may open no more watches. Polling still finds every change.
    }
  }
}
