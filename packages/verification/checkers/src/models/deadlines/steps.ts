/** The steps that the model's regions may take: serving a call, and deleting an expired value for good. */
import { lateMsMax, type DeadlineCall, type DeadlineHistory } from './history.ts';
import { highestRank, merge, type Merged, type ModelWrite } from './merge.ts';

export interface RegionState {
  readonly known: readonly ModelWrite[];
  /** A lower bound of the committed time, from the values that consistent calls have found hidden. */
  readonly timeMs: number;
  /** The latest consistent read that names its node, and the writes that this node had by the end of it. */
  readonly reader: { readonly call: DeadlineCall; readonly known: readonly ModelWrite[] } | null;
}

export interface ModelState {
  /** In the order in which they took effect. */
  readonly writes: readonly ModelWrite[];
  readonly regions: readonly RegionState[];
}

/** The state of the key, as one call finds it. */
interface View {
  /** The writes that the region has committed. */
  readonly known: readonly ModelWrite[];
  /** The writes that the serving node has. A quorum-less write may be ahead of its node's replica. */
  readonly saw: readonly ModelWrite[];
  readonly found: Merged | null;
  readonly isHidden: boolean;
}

export class Steps {
  readonly #history: DeadlineHistory;
  readonly #shownDeadlines: readonly number[];

  constructor(history: DeadlineHistory) {
    this.#history = history;
    this.#shownDeadlines = [
      ...new Set(history.calls.flatMap(({ shown, reportedMs }) => shown?.deadlineMs ?? reportedMs ?? [])),
    ];
  }

  /** Yields every state that can follow the call with its response. Those with the least replication come first. */
  *serve(state: ModelState, call: DeadlineCall): Generator<ModelState> {
    const before = regionIn(state, call.region);
    const keepsTime = call.consistent && this.#history.clocks[call.region]?.isSteady === true;
    for (const view of this.#views(state, call)) {
      const { known, found, isHidden } = view;
      const timeMs = keepsTime && isHidden ? Math.max(before.timeMs, found?.deadlineMs ?? 0) : before.timeMs;
      const reader = call.consistent && call.node !== undefined ? { call, known } : before.reader;
      for (const added of this.#effects(state, call, view))
        yield {
          writes: [...state.writes, ...added],
          regions: state.regions.with(call.region, { known: [...known, ...added], timeMs, reader }),
        };
    }
  }

  /** Yields the states in which the region has deleted the value for good, no later than the true time `toMs`. */
  *deleteForGood(state: ModelState, region: number, toMs: number): Generator<ModelState> {
    const { type, clocks, evicted, retentionMs } = this.#history;
    for (const known of this.#deliveries(state, { region, toMs }))
      for (const found of merge(type, known)) {
        if (found === null || found.deadlineMs === Infinity) continue;
        const dueAtMs = clocks.map((clock, other) =>
          other !== region && evicted.includes(other) ? -Infinity : clock.reachedAtMs(found.deadlineMs),
        );
        const fromMs = Math.max(...dueAtMs, (dueAtMs[region] ?? 0) + retentionMs);
        const isAwaited = (write: ModelWrite): boolean => write.toMs < (dueAtMs[write.region] ?? 0);
        if (fromMs > toMs || state.writes.some((write) => isAwaited(write) && !known.includes(write))) continue;
        const write = { region, fromMs, toMs, saw: known, found, clears: true, item: null, givenMs: null, rank: 0 };
        yield {
          writes: [...state.writes, write],
          regions: state.regions.with(region, { ...regionIn(state, region), known: [...known, write] }),
        };
      }
  }

  /** The sets of writes that the region may have received by `toMs`. */
  #deliveries(state: ModelState, { region, toMs }: { region: number; toMs: number }): ModelWrite[][] {
    const { known } = regionIn(state, region);
    const isCutOff = (write: ModelWrite): boolean =>
      this.#history.isolations.some(
        (cut) => [region, write.region].includes(cut.region) && cut.fromMs <= write.fromMs && toMs <= cut.toMs,
      );
    return setsBetween(
      known,
      state.writes.filter((write) => known.includes(write) || !isCutOff(write)),
    );
  }

  *#views(state: ModelState, call: DeadlineCall): Generator<View> {
    const { timeMs, reader } = regionIn(state, call.region);
    const { consistent, clock, node, isFinal = false } = call;
    const surelyPastMs = Math.max(clock.earliestMs - lateMsMax, consistent ? timeMs : -Infinity);
    const surelySeen =
      reader !== null && reader.call.node === node && reader.call.toMs <= call.fromMs ? reader.known : [];
    for (const known of isFinal ? [state.writes] : this.#deliveries(state, call))
      for (const saw of consistent ? [known] : setsBetween(surelySeen, known).toReversed())
        for (const found of merge(this.#history.type, saw)) {
          if (found === null || found.deadlineMs > surelyPastMs) yield { known, saw, found, isHidden: false };
          if (found !== null && found.deadlineMs <= clock.latestMs) yield { known, saw, found, isHidden: true };
        }
  }

  /** Yields the writes that the call may make in this view. Yields nothing if its response rules the view out. */
  *#effects(state: ModelState, call: DeadlineCall, view: View): Generator<ModelWrite[]> {
    const { action, outcome, region, fromMs, toMs } = call;
    const { known, saw, found, isHidden } = view;
    const visible = isHidden ? null : found;
    const isRefused =
      action.kind === 'swap'
        ? action.oldItem !== (visible?.content[0]?.item ?? null)
        : action.kind === 'expire' && visible === null;
    if (isRefused !== (outcome === 'refused') || this.#skipsRead(state, call, view)) return;
    if (action.kind === 'read' || isRefused) {
      if (this.#matches(visible, call)) yield [];
    } else if (outcome === 'lost') {
      // A write can lose to a set or a delete that it had not seen, but never to an `expire`.
      if (known.some((write) => !saw.includes(write) && (write.clears || write.rank > 0))) yield [];
    } else {
      const item = 'item' in action ? action.item : null;
      const isOnMajority = call.majority === 'confirmed';
      const clears = isHidden || action.kind === 'delete';
      const isRanked = this.#history.type === 'register' && action.kind !== 'expire';
      for (const givenMs of this.#givenDeadlines(call))
        for (const rank of isRanked ? ranksAbove(highestRank(known), state.writes) : [0]) {
          const write = { region, fromMs, toMs, saw, found, clears, item, givenMs, rank, isOnMajority };
          if (!merge(this.#history.type, [...saw, write]).some((after) => this.#matches(after, call))) continue;
          yield [write];
          yield* this.#lateClearings(write, call, known);
        }
    }
  }

  /** With a majority, `expire` and an update that clears a hidden value must have every earlier write of a majority (I19). */
  #skipsRead({ writes }: ModelState, { majority, action, fromMs }: DeadlineCall, { known, isHidden }: View): boolean {
    const readsFirst = action.kind === 'expire' || (isHidden && this.#history.type !== 'register');
    if (majority === undefined || !readsFirst) return false;
    return writes.some((write) => write.isOnMajority === true && write.toMs < fromMs && !known.includes(write));
  }

  /** An update whose node did not know that the key is hidden may still start from nothing, at its promotion. */
  *#lateClearings(write: ModelWrite, call: DeadlineCall, known: readonly ModelWrite[]): Generator<ModelWrite[]> {
    const { type } = this.#history;
    const knewDeadline = !write.clears && Number.isFinite(write.found?.deadlineMs);
    if (type === 'register' || write.item === null || write.saw.length === known.length || knewDeadline) return;
    for (const found of merge(type, known))
      if (found !== null && found.deadlineMs <= call.clock.latestMs)
        yield [{ ...write, saw: known, found, clears: true, item: null, givenMs: null }, write];
  }

  /** A duration gives a deadline within a range. Only its bounds, and the deadlines in responses, can be told apart. */
  #givenDeadlines({ action }: DeadlineCall): Iterable<number | null> {
    if (!('deadline' in action) || action.deadline === null) return [null];
    const { earliestMs, latestMs } = action.deadline;
    return new Set([...this.#shownDeadlines.filter((ms) => earliestMs <= ms && ms <= latestMs), earliestMs, latestMs]);
  }

  #matches(value: Merged | null, { shown, reportedMs }: DeadlineCall): boolean {
    if (shown === undefined) return reportedMs === undefined || reportedMs === value?.deadlineMs;
    if (value === null || shown === null) return value === shown;
    const items = this.#history.type === 'flag' ? [] : value.content.map(({ item }) => item ?? 0);
    return value.deadlineMs === shown.deadlineMs && items.sort((a, b) => a - b).join() === shown.items.join();
  }
}

export function regionIn({ regions }: ModelState, region: number): RegionState {
  return regions[region] as RegionState;
}

/** The subsets of `most` that include `least`, and have each region's writes without gaps. `least` comes first. */
function setsBetween(least: readonly ModelWrite[], most: readonly ModelWrite[]): ModelWrite[][] {
  let sets: ModelWrite[][] = [[]];
  for (const [at, write] of most.entries()) {
    const previous = most.slice(0, at).findLast(({ region }) => region === write.region);
    const grown = sets.filter((set) => previous === undefined || set.includes(previous)).map((set) => [...set, write]);
    sets = least.includes(write) ? grown : [...sets, ...grown];
  }
  return sets;
}

/** One rank for each place that a timestamp above `least` can have among those of the other writes. */
function ranksAbove(least: number, writes: readonly ModelWrite[]): number[] {
  const ranks = [least, ...writes.map(({ rank }) => rank).filter((rank) => rank > least)].sort((a, b) => b - a);
  return ranks.map((rank, at) => (rank + (ranks[at - 1] ?? rank + 2)) / 2);
}
