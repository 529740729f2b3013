import type { Response } from '@skerry/client';
import { inTime, localWithin, type Call, type CallOptions, type Keyspace } from './keyspace.ts';

/** How long a call waits before it does without a leader. An election, or a move from an isolated node, takes less. */
const leaderWaitMsMax = 2_000;

/** Runs calls through the leader of their key, and on one node while the region has no quorum. */
export class LeaderCalls {
  readonly #keys: Keyspace;
  /** The key of a call that has waited for its leader in vain. Until that leader is back, other calls do not wait for theirs. */
  #leaderlessKey: string | null = null;

  constructor(keys: Keyspace) {
    this.#keys = keys;
  }

  /** `mayRepeat` decides about a write whose first attempt is undecided. Throws `TIMEOUT` if no attempt succeeds. */
  async run<V>(
    key: string,
    call: Call<V>,
    mayRepeat: (first: Response<V>) => boolean = () => true,
  ): Promise<Response<V>> {
    const { db, timeoutMs } = this.#keys;
    const endMs = db.runtime.nowMs() + timeoutMs;
    if (this.#leaderlessKey !== null && db.hasLeader(this.#leaderlessKey)) this.#leaderlessKey = null;
    const first = await (this.#leaderlessKey === null
      ? call(consistentWithin(Math.min(leaderWaitMsMax, timeoutMs / 2)))
      : this.#attempt(key, call, timeoutMs));
    if (!first.timeout) return first;
    if (!db.hasLeader(key)) this.#leaderlessKey = key;
    const leftMs = endMs - db.runtime.nowMs();
    const isRepeated = leftMs > 0 && (first.outcome !== 'undecided' || mayRepeat(first));
    return inTime(isRepeated ? await this.#attempt(key, call, leftMs) : first);
  }

  #attempt<V>(key: string, call: Call<V>, timeoutMs: number): Promise<Response<V>> {
    return call(this.#keys.db.hasLeader(key) ? consistentWithin(timeoutMs) : localWithin(timeoutMs));
  }
}

/** The client's own defaults could tie the call to a lost region, or make it wait for other regions. */
function consistentWithin(timeoutMs: number): CallOptions {
  return { consistent: true, blocking: false, timeoutMs, failover: true, regions: 1 };
}
