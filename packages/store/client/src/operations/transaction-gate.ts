import type { StatePart, TxnMark, WatchEvent, WatchSpan } from '@skerry/protocol';

interface OpenTxn {
  /** The partitions whose part has not arrived. */
  readonly missing: Set<number>;
  /** The round in which the transaction's first part arrived. */
  readonly round: number;
  /** True if the transaction was already incomplete at the last call of {@link TransactionGate.hasOverdue}. */
  isOld: boolean;
}

/** Events that take effect together. */
interface Group {
  readonly events: readonly WatchEvent[];
  readonly txns: readonly string[];
  /** True if the state must not be delivered until this group is released. */
  isRequired: boolean;
}

/**
 * Holds back the events of a watch until their transactions are complete (I24). A later change of a held key waits too,
 * and all other changes pass. This is a state machine without I/O.
 *
 * The partitions of a state are read at different moments, so the state can contain only part of a transaction. A
 * *round* resolves that: the client resumes the watch with `sync`. A partition that is then reported as `synced` has
 * sent its part of every transaction that was decided before the round.
 */
export class TransactionGate {
  /** Zero until the first round after the state. */
  #round = 0;
  #held: Group[] = [];
  readonly #txns = new Map<string, OpenTxn>();
  /** The partitions of the state that no round has confirmed. */
  readonly #unsynced: Set<number>;
  /** The recent transactions in the state, each with the partitions whose state includes it. */
  readonly #inState = new Map<string, Set<number>>();
  readonly #isInDoubt: boolean;

  constructor(parts: readonly StatePart[]) {
    this.#unsynced = new Set(parts.length > 1 ? parts.map(({ partition }) => partition) : []);
    this.#isInDoubt = parts.some(({ inDoubt }) => inDoubt);
    for (const { partition, txns } of parts)
      for (const { name } of txns) this.#inState.set(name, (this.#inState.get(name) ?? new Set()).add(partition));
    // The partitions' lists of recent transactions start at different times. Only the last transaction that two
    // partitions share is certain to be in both lists.
    for (const { partition, txns } of parts) {
      const latest = new Map(txns.flatMap((mark) => mark.partitions.map((other) => [other, mark] as const)));
      for (const mark of new Set(latest.values())) this.#hold([], { partition, txns: [mark] }, true);
    }
    this.#release();
  }

  get isEmpty(): boolean {
    return this.#held.length === 0;
  }

  /** True if the next request should set `sync`. */
  get wantsSync(): boolean {
    return this.#unsynced.size > 0 || this.#txns.size > 0;
  }

  /** True if the state and the released events together contain no partial transaction. */
  get isStateWhole(): boolean {
    return this.#unsynced.size === 0 && !this.#held.some(({ isRequired }) => isRequired);
  }

  /** Like {@link isStateWhole}, but judged by the state's recent transactions, for when a partition has no quorum to confirm it. */
  get seemsStateWhole(): boolean {
    const isPartOfState = ({ txns }: Group): boolean => txns.some((name) => this.#inState.has(name));
    return !this.#isInDoubt && !this.#held.some(isPartOfState);
  }

  beginRound(): void {
    this.#round++;
  }

  /** True if a transaction has been incomplete since the last call, and no round has asked for its parts. */
  hasOverdue(): boolean {
    const incomplete = [...this.#txns.values()].filter(({ missing }) => missing.size > 0);
    const isOverdue = incomplete.some(({ isOld, round }) => isOld && round === this.#round);
    for (const txn of incomplete) txn.isOld = true;
    return isOverdue;
  }

  /** Takes one response, and returns the events that may now take effect. */
  take(events: readonly WatchEvent[], spans: readonly WatchSpan[], synced: readonly number[]): readonly WatchEvent[] {
    if (this.#held.length === 0 && spans.length === 0 && synced.length === 0) return events;
    let at = 0;
    for (const span of spans) this.#hold(events.slice(at, (at += span.count)), span, false);
    if (at < events.length) this.#hold(events.slice(at), { partition: -1, txns: [] }, false);
    if (this.#round > 0) for (const partition of synced) this.#onSynced(partition);
    return this.#release();
  }

  #hold(
    events: readonly WatchEvent[],
    { partition, txns }: { readonly partition: number; readonly txns: readonly TxnMark[] },
    isRequired: boolean,
  ): void {
    for (const { name, partitions } of txns) {
      const missing = partitions.filter((one) => this.#inState.get(name)?.has(one) !== true);
      const txn = this.#txns.get(name) ?? { missing: new Set(missing), round: this.#round, isOld: false };
      txn.missing.delete(partition);
      this.#txns.set(name, txn);
    }
    // Until its partition is synced, a part may belong to a transaction whose other parts are in the state.
    const mayCompleteState = txns.length > 0 && this.#unsynced.has(partition);
    this.#held.push({ events, txns: txns.map(({ name }) => name), isRequired: isRequired || mayCompleteState });
  }

  #onSynced(partition: number): void {
    this.#unsynced.delete(partition);
    for (const { missing, round } of this.#txns.values()) if (round < this.#round) missing.delete(partition);
  }

  #release(): WatchEvent[] {
    const blocked = new Set([...this.#txns].flatMap(([name, { missing }]) => (missing.size > 0 ? [name] : [])));
    let waiting = new Set<Group>();
    // A group that waits can block a transaction that also has an earlier group, so this repeats until nothing changes.
    for (let count = -1; count !== blocked.size;) {
      count = blocked.size;
      waiting = new Set();
      const keys = new Set<string>();
      for (const group of this.#held) {
        if (!group.txns.some((name) => blocked.has(name)) && !group.events.some(({ key }) => keys.has(key))) continue;
        waiting.add(group);
        for (const name of group.txns) blocked.add(name);
        for (const { key } of group.events) keys.add(key);
      }
    }
    const released = this.#held.filter((group) => !waiting.has(group)).flatMap(({ events }) => events);
    this.#held = [...waiting];
    for (const name of this.#txns.keys()) if (!blocked.has(name)) this.#txns.delete(name);
    return released;
  }
}
