/**
 * This node's estimate of one partition's cluster time (Raft thesis, section 6.3). Cluster time starts at 0 ms with the
 * cluster, and advances only by monotonic clocks and only while there is a leader. A wrong wall clock or a powered-off
 * region therefore expires no session or lease.
 *
 * A node extrapolates from the last entry that it applied. The leader read that entry's time earlier, so no node is
 * ever ahead of that leader, and a lease never expires early under a new leader.
 */
export class ClusterTime {
  #baseMs: number;
  #sinceMs: number;
  #isRunning = false;

  /** `clusterMs` is the time of the applied state. `nowMs` is monotonic time in all methods. */
  constructor(clusterMs: number, nowMs: number) {
    this.#baseMs = clusterMs;
    this.#sinceMs = nowMs;
  }

  at(nowMs: number): number {
    return this.#isRunning ? Math.floor(this.#baseMs + nowMs - this.#sinceMs) : this.#baseMs;
  }

  /**
   * Resets the estimate to the time of the applied state. This can move it backward, because the node may have kept
   * counting while partitioned from the leader.
   */
  applied(clusterMs: number, nowMs: number): void {
    this.#baseMs = clusterMs;
    this.#sinceMs = nowMs;
  }

  /** The time advances only while a leader is known. */
  setRunning(isRunning: boolean, nowMs: number): void {
    if (isRunning === this.#isRunning) return;
    this.#baseMs = this.at(nowMs);
    this.#sinceMs = nowMs;
    this.#isRunning = isRunning;
  }
}
