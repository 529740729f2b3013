import type { PartitionId } from '@skerry/base';

/** An idle replica runs its periodic checks this often. */
const upkeepEveryMs = 250;

/**
 * - `idle`: the replica has no work until an event arrives or a timer is due.
 * - `raftOnly`: only its Raft group may have output, as after a heartbeat.
 * - `busy`: any of its components may have work.
 */
type Activity = 'idle' | 'raftOnly' | 'busy';

/**
 * Tracks which replicas a turn has to visit, so that idle ones cost nothing. This is local to the node, unlike the *quiet* of a
 * whole Raft group (`group/quiet.ts`).
 *
 * Code that gives a replica work calls {@link markBusy}. The replica then takes part in every flush and tick until it
 * is idle again. Every replica also runs periodic checks, the *upkeep*, so a missing call delays work but
 * cannot lose it. The simulator and the scenario tests fail on such a delay (`NodeCore.assertWorkIsScheduled`).
 *
 * The state is kept in arrays indexed by partition, because a node that was idle pays a cache miss for each object that
 * it reads.
 */
export class Schedule {
  /** Ticks since the node started. */
  ticks = 0;
  /** The replicas that are not idle, in the order of the next flush. */
  readonly #active: PartitionId[] = [];
  readonly #activity: Activity[] = [];
  /** The first tick at which the replica's Raft group can act on its own. */
  readonly #raftDueTicks: number[] = [];
  readonly #upkeepDueTicks: number[] = [];
  /** Until this tick, the replica's upkeep runs in every tick. */
  readonly #busyUntilTicks: number[] = [];
  readonly #heartbeatTicks: number;
  /** A multiple of the heartbeat interval, so that upkeep needs no timer of its own. */
  readonly #upkeepEveryTicks: number;

  constructor({ tickMs, heartbeatTicks }: { readonly tickMs: number; readonly heartbeatTicks: number }) {
    this.#heartbeatTicks = heartbeatTicks;
    this.#upkeepEveryTicks = heartbeatTicks * Math.max(1, Math.floor(upkeepEveryMs / (heartbeatTicks * tickMs)));
  }

  /** The list grows when a replica is scheduled, also during an iteration. */
  get active(): readonly PartitionId[] {
    return this.#active;
  }

  /** All leaders on a node send their heartbeats in the same tick, so that they share one frame per peer. */
  get ticksToHeartbeat(): number {
    return this.#ticksToNext(this.#heartbeatTicks);
  }

  /** Registers a replica that was just opened, possibly in place of another one. */
  add(id: PartitionId): void {
    this.#activity[id] ??= 'idle';
    this.#raftDueTicks[id] = 0;
    this.keepBusy(id);
  }

  markRaftDriven(id: PartitionId): void {
    if (this.#activity[id] !== 'idle') return;
    this.#activity[id] = 'raftOnly';
    this.#active.push(id);
  }

  /** The replica takes part in the next flush and the next tick. */
  markBusy(id: PartitionId): void {
    if (this.#activity[id] === 'idle') this.#active.push(id);
    this.#activity[id] = 'busy';
    this.#upkeepDueTicks[id] = 0;
  }

  /** Keeps the replica busy for all ticks of one upkeep interval, because a change is often followed by steps on short timers. */
  keepBusy(id: PartitionId): void {
    this.markBusy(id);
    this.#busyUntilTicks[id] = this.ticks + this.#upkeepEveryTicks;
  }

  keepAllBusy(): void {
    for (let id = 0; id < this.#activity.length; id++) this.keepBusy(id as PartitionId);
  }

  isBusy(id: PartitionId): boolean {
    return this.#activity[id] === 'busy';
  }

  isKeptBusy(id: PartitionId): boolean {
    return this.ticks < (this.#busyUntilTicks[id] as number);
  }

  isTickDue(id: PartitionId): boolean {
    return this.#activity[id] !== 'idle' || (this.#raftDueTicks[id] as number) <= this.ticks || this.isUpkeepDue(id);
  }

  isUpkeepDue(id: PartitionId): boolean {
    return (this.#upkeepDueTicks[id] as number) <= this.ticks;
  }

  /** The replica has run its upkeep, and needs the next one after `ticksMax` at the latest. A flush follows. */
  recordUpkeep(id: PartitionId, ticksMax: number): void {
    this.markBusy(id);
    if (this.isKeptBusy(id)) return;
    this.#upkeepDueTicks[id] = this.ticks + Math.min(ticksMax, this.#ticksToNext(this.#upkeepEveryTicks));
  }

  /** Ends a turn. A replica for which `idleTicksOf` returns 0 stays busy, and the others become idle. */
  endTurn(idleTicksOf: (id: PartitionId) => number): void {
    const active = this.#active;
    let kept = 0;
    for (const id of active) {
      const ticks = idleTicksOf(id);
      this.#raftDueTicks[id] = this.ticks + ticks;
      this.#activity[id] = ticks === 0 ? 'busy' : 'idle';
      if (ticks > 0) continue;
      this.#upkeepDueTicks[id] = 0;
      active[kept++] = id;
    }
    while (active.length > kept) active.pop();
    // The last replicas of a turn may find no time left, so another one goes first in the next turn.
    if (kept > 1) active.push(active.shift() as PartitionId);
  }

  /** The ticks until the first replica needs one, as of the last {@link endTurn}. Upkeep waits for that tick. */
  idleTicks(): number {
    let first = Number.POSITIVE_INFINITY;
    for (const tick of this.#raftDueTicks) if (tick < first) first = tick;
    return Math.max(0, first - this.ticks);
  }

  #ticksToNext(everyTicks: number): number {
    return everyTicks - (this.ticks % everyTicks);
  }
}
