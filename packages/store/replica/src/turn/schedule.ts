import type { PartitionId } from '@skerry/base';

/** An idle partition runs its periodic checks this often. */
const upkeepEveryMs = 250;

/** `touched`: only its Raft group was used, as by a heartbeat. `awake`: any of its parts may have work. */
type Activity = 'idle' | 'touched' | 'awake';

/**
 * Tracks which partitions a turn has to visit, so that idle partitions cost nothing.
 *
 * Code that gives a partition work calls {@link wake}. The partition then takes part in every flush and tick until it
 * is idle again. Every partition also wakes for its periodic checks, the *upkeep*, so a missing call delays work but
 * cannot lose it. The simulator and the scenario tests fail on such a delay (`NodeCore.assertNoMissedWakeUp`).
 *
 * The state is kept in arrays indexed by partition, because a node that was idle pays a cache miss for each object that
 * it reads.
 */
export class Schedule {
  /** Ticks since the node started. */
  ticks = 0;
  /** The partitions that are not idle, in the order of the next flush. */
  readonly #active: PartitionId[] = [];
  readonly #activity: Activity[] = [];
  /** The first tick at which the partition's Raft group can act on its own. */
  readonly #raftDueTicks: number[] = [];
  readonly #upkeepDueTicks: number[] = [];
  /** Until this tick, the partition's upkeep runs in every tick. */
  readonly #awakeUntilTicks: number[] = [];
  readonly #heartbeatTicks: number;
  /** A multiple of the heartbeat interval, so that upkeep needs no wake-up of its own. */
  readonly #upkeepEveryTicks: number;

  constructor({ tickMs, heartbeatTicks }: { readonly tickMs: number; readonly heartbeatTicks: number }) {
    this.#heartbeatTicks = heartbeatTicks;
    this.#upkeepEveryTicks = heartbeatTicks * Math.max(1, Math.floor(upkeepEveryMs / (heartbeatTicks * tickMs)));
  }

  /** The list grows when a partition wakes, also during an iteration. */
  get active(): readonly PartitionId[] {
    return this.#active;
  }

  /** All leaders on a node send their heartbeats in the same tick, so that they share one frame per peer. */
  get ticksToHeartbeat(): number {
    return this.#ticksToNext(this.#heartbeatTicks);
  }

  /** Registers a partition that was just opened, possibly in place of another one. */
  add(id: PartitionId): void {
    this.#activity[id] ??= 'idle';
    this.#raftDueTicks[id] = 0;
    this.keepAwake(id);
  }

  touch(id: PartitionId): void {
    if (this.#activity[id] !== 'idle') return;
    this.#activity[id] = 'touched';
    this.#active.push(id);
  }

  /** The partition takes part in the next flush and the next tick. */
  wake(id: PartitionId): void {
    if (this.#activity[id] === 'idle') this.#active.push(id);
    this.#activity[id] = 'awake';
    this.#upkeepDueTicks[id] = 0;
  }

  /** Wakes the partition for all ticks of one upkeep interval, because a change is often followed by steps on short timers. */
  keepAwake(id: PartitionId): void {
    this.wake(id);
    this.#awakeUntilTicks[id] = this.ticks + this.#upkeepEveryTicks;
  }

  keepAllAwake(): void {
    for (let id = 0; id < this.#activity.length; id++) this.keepAwake(id as PartitionId);
  }

  isAwake(id: PartitionId): boolean {
    return this.#activity[id] === 'awake';
  }

  isKeptAwake(id: PartitionId): boolean {
    return this.ticks < (this.#awakeUntilTicks[id] as number);
  }

  isTickDue(id: PartitionId): boolean {
    return this.#activity[id] !== 'idle' || (this.#raftDueTicks[id] as number) <= this.ticks || this.isUpkeepDue(id);
  }

  isUpkeepDue(id: PartitionId): boolean {
    return (this.#upkeepDueTicks[id] as number) <= this.ticks;
  }

  /** The partition has run its upkeep, and needs the next one after `ticksMax` at the latest. A flush follows. */
  recordUpkeep(id: PartitionId, ticksMax: number): void {
    this.wake(id);
    if (this.isKeptAwake(id)) return;
    this.#upkeepDueTicks[id] = this.ticks + Math.min(ticksMax, this.#ticksToNext(this.#upkeepEveryTicks));
  }

  /** Ends a turn. A partition for which `idleTicksOf` returns 0 stays awake, and the others become idle. */
  endTurn(idleTicksOf: (id: PartitionId) => number): void {
    const active = this.#active;
    let kept = 0;
    for (const id of active) {
      const ticks = idleTicksOf(id);
      this.#raftDueTicks[id] = this.ticks + ticks;
      this.#activity[id] = ticks === 0 ? 'awake' : 'idle';
      if (ticks > 0) continue;
      this.#upkeepDueTicks[id] = 0;
      active[kept++] = id;
    }
    while (active.length > kept) active.pop();
    // The last partitions of a turn may find no time left, so another one goes first in the next turn.
    if (kept > 1) active.push(active.shift() as PartitionId);
  }

  /** The ticks until the first partition needs one, as of the last {@link endTurn}. Upkeep waits for that tick. */
  idleTicks(): number {
    let first = Number.POSITIVE_INFINITY;
    for (const tick of this.#raftDueTicks) if (tick < first) first = tick;
    return Math.max(0, first - this.ticks);
  }

  #ticksToNext(everyTicks: number): number {
    return everyTicks - (this.ticks % everyTicks);
  }
}
