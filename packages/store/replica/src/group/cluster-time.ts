/** A partition's cluster time, as a node estimated it after the log entry at `index`. */
export interface TimeReading {
  readonly index: number;
  readonly clusterMs: number;
}

/**
 * This node's estimate of one partition's cluster time (Raft thesis, section 6.3). Cluster time starts at 0 ms with the
 * cluster, and advances only by monotonic clocks and only while there is a leader. A wrong wall clock or a powered-off
 * region therefore expires no retry record or lease.
 *
 * Since any log entry, the estimate has advanced by no more than real time has. A lease therefore never expires early
 * under a new leader. The log records the time only with a write, so nodes also store and exchange their readings
 * (`region-time.ts`). A reading says nothing about later entries, whose leader may have counted less idle time.
 */
export class ClusterTime {
  /** The estimate accounts for the log entries up to this index. */
  #index: number;
  #baseMs: number;
  #sinceMs: number;
  #isRunning = false;

  /** `reading` is that of the applied state. `nowMs` is monotonic time in all methods. */
  constructor({ index, clusterMs }: TimeReading, nowMs: number) {
    this.#index = index;
    this.#baseMs = clusterMs;
    this.#sinceMs = nowMs;
  }

  at(nowMs: number): number {
    return this.#isRunning ? Math.floor(this.#baseMs + nowMs - this.#sinceMs) : this.#baseMs;
  }

  /** True if the estimate already accounts for the entry at `index`. */
  covers(index: number): boolean {
    return index <= this.#index;
  }

  /**
   * Continues from an applied entry or snapshot of another leader. This can move the estimate backward, because the node
   * may have kept counting while partitioned from that leader.
   */
  applied(reading: TimeReading, nowMs: number): void {
    if (!this.covers(reading.index)) this.follow(reading, nowMs);
  }

  /** Records an applied entry whose time came from this estimate. */
  appliedOwn(index: number): void {
    this.#index = Math.max(this.#index, index);
  }

  /** Continues from the leader's reading, whether it is higher or lower, unless this node has applied a later entry. */
  follow({ index, clusterMs }: TimeReading, nowMs: number): void {
    if (index < this.#index) return;
    this.#index = index;
    this.reset(clusterMs, nowMs);
  }

  /** Takes the idle time that a peer has counted. This node has applied the log up to `appliedIndex`. */
  adopt(reading: TimeReading, appliedIndex: number, nowMs: number): void {
    if (reading.index > Math.max(appliedIndex, this.#index)) this.follow(reading, nowMs);
    else if (reading.index >= this.#index && reading.clusterMs > this.at(nowMs)) this.reset(reading.clusterMs, nowMs);
  }

  reset(clusterMs: number, nowMs: number): void {
    this.#baseMs = clusterMs;
    this.#sinceMs = nowMs;
  }

  /** The time advances only while a leader is known. */
  setRunning(isRunning: boolean, nowMs: number): void {
    if (isRunning === this.#isRunning) return;
    this.reset(this.at(nowMs), nowMs);
    this.#isRunning = isRunning;
  }
}
