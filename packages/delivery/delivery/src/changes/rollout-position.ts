/*
 * Tracks which starts and ends of rollouts have been listed. Their records have no revisions, and a region that was cut off delivers
 * them with old timestamps. A position therefore has a time before which no record is expected any more, and names the later events.
 */

/** The start, the promotion or the abort of a rollout. */
export interface RolloutEvent {
  /** A short hash, which is the same in each read. */
  readonly id: string;
  readonly timeMs: number;
  /** The time by which a position judges the event. An abort has that of its start, because a purge rewrites an abort. */
  readonly orderMs: number;
}

/** An abort that does not exist, but may still be written or arrive. */
export interface PossibleAbort extends Pick<RolloutEvent, 'id' | 'orderMs'> {
  /** The time of the rollout's promotion, or `Infinity`. An abort in another region can be concurrent with it. */
  readonly untilMs: number;
}

export interface RolloutPosition {
  /** The events up to this time have been listed, except for `unlisted`. */
  readonly settledMs: number;
  /** The number of those events. If it grows, an event has arrived although none was expected. */
  readonly count: number;
  /** The later events that have been listed. */
  readonly listed: readonly string[];
  readonly unlisted: readonly string[];
}

/** Limits the length of a cursor. Beyond it, an event that arrives late shows as a gap. */
const listedMax = 500;

/** Returns the events that follow the position, and whether events have appeared before it. */
export function eventsAfter<Event extends RolloutEvent>(
  events: readonly Event[],
  position: RolloutPosition,
): { readonly pending: Event[]; readonly hasLate: boolean } {
  const [listed, unlisted] = [new Set(position.listed), new Set(position.unlisted)];
  const others = events.filter(({ id }) => !listed.has(id));
  const pending = others.filter(({ id, orderMs }) => orderMs > position.settledMs || unlisted.has(id));
  return { pending, hasLate: others.length - pending.length > position.count };
}

/** The position after all of `events` except for `pending`. No region has an event up to `settledMs` that is not among them. */
export function positionBefore(
  pending: readonly RolloutEvent[],
  known: {
    readonly events: readonly RolloutEvent[];
    readonly possibleAborts: readonly PossibleAbort[];
    readonly settledMs: number;
  },
): RolloutPosition {
  const isPending = new Set(pending);
  const done = known.events.filter((event) => !isPending.has(event)).sort((a, b) => b.orderMs - a.orderMs);
  const wantedMs = pending.reduce((oldest, { timeMs }) => Math.min(oldest, timeMs - 1), known.settledMs);
  const settledMs = Math.max(0, wantedMs, done[listedMax]?.orderMs ?? 0);
  const listed = done.filter(({ orderMs }) => orderMs > settledMs).map(({ id }) => id);
  const unlisted = [...pending, ...known.possibleAborts.filter(({ untilMs }) => untilMs > settledMs)]
    .filter(({ orderMs }) => orderMs <= settledMs)
    .map(({ id }) => id);
  return { settledMs, count: done.length - listed.length, listed, unlisted };
}
