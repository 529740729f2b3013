import type { RegionId } from '@skerry/base';
import type { ReplicaContext } from '../group/replica-context.ts';
import type { Command } from '../state/command.ts';
import { deadlineCommands } from '../state/expiry/commands.ts';
import { deletableKeys, type DeletionBounds, type SweepLimits } from '../state/expiry/expired-values.ts';
import type { IndexedKey } from '../state/expiry/expiry-index.ts';

/** The time that each region has to delete expired values, before the next one by name takes over. */
const turnMsMax = 10_000;
/** With a short retention, a turn still covers the time that reports and the first deletes take between regions. */
const turnMsMin = 2_000;

const limits: SweepLimits = { countMax: 64, bytesMax: 128 * 1_024 };
/** The wall clock of a region in its report, and this partition's cluster time when the report arrived. */
export interface ReportedTime {
  readonly wallMs: number;
  readonly clusterMs: number;
}

/** The most commands of one kind in a round. */
const commandsPerRound = 8;
/** The same while keys are written faster than such rounds take them. */
const commandsPerRoundMax = 64;
/** Expiries that follow each other closely share a round. */
const publishEveryMs = 250;
/** The same while calls wait for expiries to have their revisions. */
const awaitedEveryMs = 50;
const deleteEveryMs = 1_000;
const restMsMax = 100;
/** A client's write waits for up to one round. So while clients write, rounds shrink until they take at most this long. */
const roundMsMax = 25;
/** Clients count as writing for this long after a write. */
const writingMs = 1_000;

/**
 * Runs on the leader, and proposes the commands that publish expiries, and that later delete the expired values. It works
 * in *rounds* of several log entries, and starts a round only when the previous one is applied.
 */
export class DeadlineSweep {
  readonly #replica: ReplicaContext;
  readonly #reportedTime: (region: RegionId) => ReportedTime | null;
  readonly #turn: DeletionTurn;
  /** The commands that this leader has proposed and not applied. */
  #inFlightCount = 0;
  #isCorrecting = false;
  /** The last round that published expiries, on the monotonic clock and on the wall clock. */
  #published = { monoMs: Number.NEGATIVE_INFINITY, wallMs: 0 };
  /** True if a call has met a due key since that round; see `ExpiryBarrier`. */
  #isAwaited = false;
  #boundsMs = Number.NEGATIVE_INFINITY;
  /** The deletion in progress. Its bounds stay fixed, so that a steady stream of expiries is deleted in full batches. */
  #deletion: Extract<Command, { kind: 'deleteExpired' }> | null = null;
  /** The index's `addedCount` at the last round. */
  #addedCount = 0;
  #roundStartMs = 0;
  /** The most commands of one kind in the next round, if clients write. */
  #briefCount = 1;
  /** True from the end of a round until {@link continueBacklog} has looked for more work. */
  #hasRoundEnded = false;
  /** While clients write, a pause as long as the last round follows it, which leaves half of the time to them. */
  #restUntilMs = 0;
  #clientWriteMs = Number.NEGATIVE_INFINITY;

  constructor(replica: ReplicaContext, reportedTime: (region: RegionId) => ReportedTime | null) {
    this.#replica = replica;
    this.#reportedTime = reportedTime;
    this.#turn = new DeletionTurn(replica);
  }

  /** The time until the next expiry. It is negative by as much as expiry events lag. */
  get dueInMs(): number {
    const { state, nodeContext } = this.#replica;
    if (state.header.expiry === undefined) return Number.POSITIVE_INFINITY;
    const nowMs = nodeContext.clocks.wallMs();
    return state.values.expiry.nextDeadlineMs(nowMs) - nowMs;
  }

  /** The time until the next round publishes expiries. One that the last round has left over does not wait for the interval. */
  get publishInMs(): number {
    const { state, nodeContext } = this.#replica;
    if (state.header.expiry === undefined) return Number.POSITIVE_INFINITY;
    const { expiry } = state.values;
    if (expiry.isReturning || this.#hasLeftOver) return 0;
    const intervalMs = this.#isAwaited ? awaitedEveryMs : publishEveryMs;
    return Math.max(
      expiry.hasUnpublished ? 0 : this.dueInMs,
      this.#published.monoMs + intervalMs - nodeContext.now.monoMs,
    );
  }

  get #hasLeftOver(): boolean {
    const { expiry } = this.#replica.state.values;
    const publishedMs = Math.min(this.#published.wallMs, expiry.timeMs);
    return expiry.nextDeadlineMs(publishedMs) <= publishedMs;
  }

  /** An idle node ticks only for its heartbeats, which is too rare to work off a backlog. */
  get hasBacklog(): boolean {
    const { isLeader, state } = this.#replica;
    return isLeader && (this.#deletion !== null || state.values.expiry.hasUnpublished);
  }

  onElected(): void {
    this.#inFlightCount = 0;
    this.#isCorrecting = false;
    this.#deletion = null;
    this.#turn.reset();
  }

  onApplied(commands: readonly Command[]): void {
    const { state, nodeContext } = this.#replica;
    const [command] = commands;
    if (command === undefined || state.header.expiry === undefined) return;
    const { monoMs } = nodeContext.now;
    if (!(command.kind in deadlineCommands)) {
      if (commands.some((one) => 'id' in one || one.kind === 'remote')) this.#clientWriteMs = monoMs;
      this.#isAwaited ||= commands.some(({ kind }) => kind === 'fence');
    } else if (this.#inFlightCount > 0) {
      this.#hasRoundEnded = --this.#inFlightCount === 0;
      if (this.#hasRoundEnded) this.#recordRound(monoMs - this.#roundStartMs);
      if (command.kind === 'correctTime') this.#isCorrecting = false;
    }
  }

  #recordRound(tookMs: number): void {
    this.#restUntilMs = this.#replica.nodeContext.now.monoMs + Math.min(restMsMax, tookMs);
    this.#briefCount =
      tookMs > roundMsMax ? Math.ceil(this.#briefCount / 2) : Math.min(commandsPerRound, this.#briefCount + 1);
  }

  /** Call it before writes are proposed, which would otherwise find values expired by the wrong time, and remove them. */
  correctTimeIfAhead(): void {
    const { state, nodeContext, isLeader } = this.#replica;
    if (!isLeader || state.header.expiry === undefined || this.#isCorrecting || nodeContext.clocks.regions.isListening)
      return;
    if (state.values.expiry.needsCorrection(nodeContext.clocks.wallMs()))
      this.#isCorrecting = this.#propose({ kind: 'correctTime' }, 1);
  }

  /** Call it after entries were applied, so that the next round does not wait for a tick. Returns true if it has started one. */
  continueBacklog(): boolean {
    if (!this.#hasRoundEnded) return false;
    this.#hasRoundEnded = false;
    if (this.#replica.isLeader) this.tick();
    return this.#inFlightCount > 0;
  }

  tick(): void {
    const { state, nodeContext, currentTerm } = this.#replica;
    if (state.header.expiry === undefined || state.header.term < currentTerm) return;
    this.correctTimeIfAhead();
    if (this.#inFlightCount > 0 || nodeContext.clocks.regions.isListening) return;
    const { expiry } = state.values;
    const { monoMs } = nodeContext.now;
    // A round has room for twice the keys that were written since the last one, so that no rate of writes outruns it.
    const paceCount = Math.floor((2 * Math.max(0, expiry.addedCount - this.#addedCount)) / limits.countMax);
    const areClientsWriting = monoMs - this.#clientWriteMs < writingMs;
    const count = areClientsWriting ? this.#briefCount : commandsPerRound;
    if (areClientsWriting && paceCount < count && monoMs < this.#restUntilMs) return;
    this.#addedCount = expiry.addedCount;
    const keysMax = Math.min(commandsPerRoundMax, count + paceCount) * limits.countMax;
    if (this.publishInMs <= 0) this.#publish(keysMax);
    // Watchers wait for the events, so a backlog of those goes first, unless new keys keep coming.
    if (paceCount > 0 || this.dueInMs > -deleteEveryMs) this.#deleteIfDue(keysMax);
  }

  #publish(keysMax: number): void {
    const { state, nodeContext } = this.#replica;
    const { expiry } = state.values;
    const wallMs = Math.max(expiry.timeMs, Math.floor(nodeContext.clocks.wallMs()));
    // Counting a backlog in each round would cost more than the few empty commands at its end.
    const keyCount = this.#hasLeftOver || expiry.isReturning ? keysMax : expiry.waitingKeys(wallMs, keysMax).length;
    this.#published = { monoMs: nodeContext.now.monoMs, wallMs };
    this.#isAwaited = false;
    this.#propose({ kind: 'publishExpiries', limits }, commandCountFor(keyCount));
  }

  #deleteIfDue(keysMax: number): void {
    const { state, nodeContext, proposals } = this.#replica;
    if (nodeContext.now.monoMs - this.#boundsMs >= deleteEveryMs) {
      this.#boundsMs = nodeContext.now.monoMs;
      const bounds = proposals.isLogRestored || nodeContext.clocks.regions.isInDoubt ? null : this.#bounds();
      const [oldest] = bounds === null ? [] : deletableKeys(state, bounds, 1);
      if (oldest === undefined) this.#turn.reset();
      const isDue = bounds !== null && oldest !== undefined && this.#turn.isDue(oldest);
      this.#deletion = isDue ? { kind: 'deleteExpired', logs: state.regions.reportedLogs(), bounds, limits } : null;
    }
    if (this.#deletion === null) return;
    const keys = deletableKeys(state, this.#deletion.bounds, keysMax);
    if (keys.length === 0 || this.#deletion.logs.join() !== state.regions.reportedLogs().join()) this.#deletion = null;
    else this.#propose(this.#deletion, commandCountFor(keys.length));
  }

  /**
   * A report counts only for values whose retention had ended when it arrived. An older one may come from a wrong clock
   * that was corrected since, after which its region can have extended the value (I34).
   */
  #bounds(): DeletionBounds | null {
    const { state, nodeContext, proposals } = this.#replica;
    const { tombstoneKeepMs } = nodeContext.options.timing;
    let [clusterMs, passedMs] = [proposals.clusterMs(), nodeContext.clocks.wallMs()];
    for (const { region } of state.regions.activeRegions()) {
      const reported = this.#reportedTime(region);
      if (reported === null) return null;
      clusterMs = Math.min(clusterMs, reported.clusterMs);
      passedMs = Math.min(passedMs, reported.wallMs);
    }
    return { hiddenUntilMs: Math.floor(clusterMs - tombstoneKeepMs), passedMs: Math.floor(passedMs) };
  }

  /** Each command gets an entry of its own, because a node can end its turn only between entries. */
  #propose(command: Command, count: number): boolean {
    this.#roundStartMs = this.#replica.nodeContext.now.monoMs;
    for (let left = count; left > 0; left--) {
      if (!this.#replica.proposals.proposeTogether([command])) return false;
      this.#inFlightCount++;
    }
    return true;
  }
}

function commandCountFor(keyCount: number): number {
  return Math.max(1, Math.ceil(keyCount / limits.countMax));
}

/**
 * Decides whether this region deletes the expired values that every region could delete, so that usually only one of them writes
 * each tombstone. The first region by name always does. Each other one gives the others one turn for each region before it, in
 * which they must delete its oldest such value. Other deletes do not count, because a region with a wrong clock deletes in
 * another order. The wait starts when it finds that value, because after an outage all regions find old ones at once.
 */
class DeletionTurn {
  readonly #replica: ReplicaContext;
  /** Since when deletable values have waited without progress by another region, or null if none wait. */
  #waitingSinceMs: number | null = null;
  /** The index's `deletedElsewhereCount` at the last check. */
  #deletedCount = 0;
  /** The name of the oldest deletable value at the last check. */
  #oldest = '';

  constructor(replica: ReplicaContext) {
    this.#replica = replica;
  }

  /** Call it when no value is deletable, and after an election. */
  reset(): void {
    this.#waitingSinceMs = null;
  }

  /** Call it while values are deletable, with the first of them. */
  isDue({ name }: IndexedKey): boolean {
    const { state, nodeContext } = this.#replica;
    const { now, options } = nodeContext;
    const { deletedElsewhereCount } = state.values.expiry;
    const hasProgressed = deletedElsewhereCount !== this.#deletedCount && name !== this.#oldest;
    if (this.#waitingSinceMs === null || hasProgressed) this.#waitingSinceMs = now.monoMs;
    this.#oldest = name;
    this.#deletedCount = deletedElsewhereCount;
    const earlierCount = state.regions.activeRegions().filter(({ region }) => region < options.region).length;
    const turnMs = Math.min(turnMsMax, turnMsMin + options.timing.tombstoneKeepMs);
    return now.monoMs - this.#waitingSinceMs >= earlierCount * turnMs;
  }
}
