import { changeRulesPrefix } from '@skerry/delivery-records';
import type { ListEntry } from '@skerry/protocol';
import type { Answer, ClientRequest } from '@skerry/replica';
import type { RuleTable } from './rule-table.ts';

export interface FreshnessOptions {
  readonly table: RuleTable;
  /** Sends a request with the node's own privileges. */
  readonly ask: (request: ClientRequest) => Promise<Answer>;
  /** True unless the node is the only member of its region, and so cannot miss a write. */
  readonly hasPeers: () => boolean;
  /** The time since the last contact with the leader of partition 0, or undefined if there was none since the start. */
  readonly stalenessMs: () => number | undefined;
  /** A gap in that contact counts as an interruption from this length on. */
  readonly gapMs: number;
  readonly listLimitMax: () => number;
  /** The monotonic clock. */
  readonly nowMs: () => number;
  readonly schedule: (delayMs: number, run: () => void) => void;
}

const checkEveryMs = 250;
/** The timeout of one comparison of the table with the stored rules. */
const compareMs = 1_000;
const feedDelayMs = 10;
/** How long a restarted node holds all writes while it has not heard of a leader, and at most. */
const startupMs = { withoutLeader: 500, max: 2_000 };

/**
 * Tracks whether the node can have missed a protection or a freeze. The watch on the rules shows what the node has applied, which is
 * current only while the node follows its leader. After a restart, a pause or a lost connection, the table therefore counts as current
 * again only once it equals a consistent listing of the rules.
 */
export class RuleFreshness {
  readonly #options: FreshnessOptions;
  /** The table is current until then. Contact with the leader extends this time, unless it has passed. */
  #currentUntilMs = Number.POSITIVE_INFINITY;
  /** True while some partitions have a quorum, but the rules cannot be listed. The known rules then apply, so that those partitions stay available. */
  #isDegraded = false;
  #comparison: Promise<void> | null = null;
  /** The writes that wait for the first comparison after a restart, in order. Null at any other time. */
  #waiting: (() => void)[] | null = null;
  #startedMs = 0;
  /** While the table is current, the node's turns keep it so (`following`), and no timer runs. */
  #phase: 'new' | 'following' | 'polling' | 'stopped' = 'new';

  constructor(options: FreshnessOptions) {
    this.#options = options;
  }

  /** Call this when the table is loaded. A node that has just founded or joined its region has missed nothing. */
  start({ isRestart }: { readonly isRestart: boolean }): void {
    const { nowMs, gapMs, hasPeers } = this.#options;
    this.#startedMs = nowMs();
    this.#currentUntilMs = this.#startedMs + (isRestart ? 0 : gapMs);
    if (isRestart && hasPeers()) {
      this.#waiting = [];
      void this.#compare();
    }
    this.#check();
  }

  stop(): void {
    this.#phase = 'stopped';
    this.#endStartup();
  }

  /** Call this after each turn of the node, because any of them can be a contact with the leader. */
  onTurn(): void {
    if (this.#phase === 'following' && !this.#extend(this.#options.nowMs())) this.#checkAfter(0);
  }

  isCurrent(nowMs: number): boolean {
    return nowMs < this.#currentUntilMs || !this.#options.hasPeers();
  }

  get isCurrentNow(): boolean {
    return this.isCurrent(this.#options.nowMs());
  }

  get isStarting(): boolean {
    return this.#waiting !== null;
  }

  /** Holds a write while {@link isStarting}. This includes quorum-less writes, so the wait is short if no leader is in reach. */
  afterStartup(run: () => void): void {
    this.#waiting?.push(run);
  }

  /**
   * Call this once the partition of a write has shown that it has a quorum. If the table is not current after `waitMsMax`, another
   * partition has none, and writes stop waiting for it.
   */
  async confirm(waitMsMax: number): Promise<void> {
    const { nowMs, schedule, gapMs } = this.#options;
    const waitMs = Math.min(waitMsMax, compareMs);
    const deadlineMs = nowMs() + waitMs;
    const timeout = new Promise<void>((resolve) => schedule(waitMs, resolve));
    while (!this.isCurrentNow && nowMs() < deadlineMs) await Promise.race([this.#compare(), timeout]);
    // A write with a short timeout proves nothing about the other partitions.
    if (this.isCurrentNow || waitMs < compareMs / 4) return;
    this.#isDegraded = true;
    this.#currentUntilMs = nowMs() + gapMs;
    if (this.#phase === 'following') this.#checkAfter(checkEveryMs);
  }

  /** Extends the time for which the table is current. Returns false if that time has passed. */
  #extend(now: number): boolean {
    const { stalenessMs, gapMs, hasPeers } = this.#options;
    if (hasPeers() && now >= this.#currentUntilMs) return false;
    const silentMs = !hasPeers() || this.#isDegraded ? 0 : (stalenessMs() ?? Number.POSITIVE_INFINITY);
    this.#currentUntilMs = Math.max(this.#currentUntilMs, now - silentMs + gapMs);
    return true;
  }

  #check(): void {
    if (this.#phase === 'stopped') return;
    const { nowMs, stalenessMs, gapMs, hasPeers } = this.#options;
    const now = nowMs();
    const hasLeader = (stalenessMs() ?? Number.POSITIVE_INFINITY) < gapMs;
    const needsComparison = !this.#extend(now) || (this.#isDegraded && hasPeers());
    if (needsComparison || this.isStarting) this.#checkAfter(checkEveryMs);
    else this.#phase = 'following';
    if (hasLeader && needsComparison) void this.#compare();
    if (now - this.#startedMs >= (hasLeader ? startupMs.max : startupMs.withoutLeader)) this.#endStartup();
  }

  #checkAfter(delayMs: number): void {
    this.#phase = 'polling';
    this.#options.schedule(delayMs, () => this.#check());
  }

  /** Concurrent callers share one comparison. */
  #compare(): Promise<void> {
    return (this.#comparison ??= this.#compareOnce().finally(() => (this.#comparison = null)));
  }

  async #compareOnce(): Promise<void> {
    const { table, nowMs, gapMs, schedule } = this.#options;
    const stored = await this.#listStored();
    if (stored?.length !== table.size || !stored.every((entry) => table.reflects(entry)))
      return new Promise((resolve) => schedule(feedDelayMs, resolve));
    this.#isDegraded = false;
    this.#currentUntilMs = nowMs() + gapMs;
    this.#endStartup();
  }

  /** Null if the listing fails. */
  async #listStored(): Promise<ListEntry[] | null> {
    const { ask, listLimitMax } = this.#options;
    const entries: ListEntry[] = [];
    for (let after: string | null = ''; after !== null;) {
      const query = { prefix: changeRulesPrefix, after, limit: listLimitMax(), keysOnly: false, consistent: true };
      const page: Answer = await ask({ operation: { kind: 'list', ...query }, timeoutMs: compareMs });
      if (page.kind !== 'list' || page.timeout) return null;
      entries.push(...page.entries);
      after = page.next;
    }
    return entries;
  }

  #endStartup(): void {
    const waiting = this.#waiting ?? [];
    this.#waiting = null;
    for (const run of waiting) run();
  }
}
