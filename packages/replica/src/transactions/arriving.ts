import type { PartitionId, RegionId } from '@skerry/base';
import { stampWallMsMax } from '@skerry/crdt';
import { abroadFeature } from '../state/features.ts';
import { isReplaced } from '../state/regions/ended-logs.ts';
import { idAt, planOf, type SpanningTxn } from '../state/transactions/spanning-txn.ts';
import type { Whole } from '../state/regions/whole.ts';
import { OwnIds } from '../writes/own-client.ts';
import type { Passing, Whereabouts } from './passing.ts';
import type { Participant } from './spanning-calls.ts';
import type { Slices } from '../turn/slices.ts';

/** All that waits is looked at so often, for what nobody was told of: a leader that died, values that came by exchange. */
const lookEveryMs = 200;
/** The others leave it to the first partition for so long. */
const othersAfterMs = 1_000;
/** By then, what was deleted has come, or was never there. */
const lateAfterMs = 10_000;
/** Where it is not known here whether the others have their parts, they are asked soon, and then less and less often. */
const askAgainMs = 20;
const askAgainMsMax = 2_000;

interface Attempt {
  readonly sequence: number;
  readonly waitMs: number;
  readonly againMs: number;
}

/** What one partition knows of a transaction of another region. */
interface Waiting {
  readonly whole: Whole;
  readonly sinceMs: number;
  attempt: Attempt | null;
}

/**
 * Transactions of other regions, of which partitions here have got their parts (see `Arrivals`). Whoever leads the first of them lets
 * them in once all are there, by a transaction of this region: so nobody here sees one part and not the other.
 */
export class Arriving {
  readonly #partitions: readonly Participant[];
  readonly #passing: Passing;
  readonly #places: Whereabouts;
  /** By the partition that is led here, and by name. */
  readonly #waiting: Map<PartitionId, Map<string, Waiting>> = new Map();
  /** Supplies the client ID. The sequence numbers continue when it changes. */
  readonly #ids: OwnIds;
  #sequence = 0;
  #lookedMs = Number.NEGATIVE_INFINITY;

  constructor(partitions: readonly Participant[], passing: Passing, places: Whereabouts) {
    this.#partitions = partitions;
    this.#passing = passing;
    this.#places = places;
    this.#ids = new OwnIds(partitions[0] as Participant);
  }

  flush(): void {
    const { schedule, now } = (this.#partitions[0] as Participant).turn;
    const { monoMs } = now;
    // A partition stays awake while it keeps a part.
    for (const id of schedule.active) {
      if (!schedule.isAwake(id)) continue;
      for (const whole of (this.#partitions[id] as Participant).state.regions.arrivals.takeNews()) this.#look(whole);
    }
    if (monoMs - this.#lookedMs < lookEveryMs && this.#waiting.size === 0) return;
    const isDue = monoMs - this.#lookedMs >= lookEveryMs;
    if (isDue) this.#lookedMs = monoMs;
    for (const id of this.#waiting.keys()) if (!this.#leadsArrivals(id)) this.#waiting.delete(id);
    for (const id of schedule.active) {
      if (!schedule.isAwake(id) || !this.#leadsArrivals(id)) continue;
      const partition = this.#partitions[id] as Participant;
      if (isDue) for (const whole of partition.state.regions.arrivals.first()) this.#try(partition, whole);
      else this.#tryAgain(partition);
    }
  }

  #leadsArrivals(id: PartitionId): boolean {
    const { isLeader, state } = this.#partitions[id] as Participant;
    return isLeader && !state.regions.arrivals.isEmpty;
  }

  get #slices(): Slices {
    return (this.#partitions[0] as Participant).turn.slices;
  }

  /** A part has come, or is the next one now. */
  #look(whole: Whole): void {
    const first = this.#partitions[this.#firstOf(whole) ?? -1];
    if (first?.isLeader === true && first.state.regions.arrivals.isKept(whole.name)) this.#try(first, whole);
  }

  #tryAgain(partition: Participant): void {
    const { monoMs } = partition.turn.now;
    for (const [name, { whole, attempt }] of this.#waiting.get(partition.id) ?? []) {
      if (!partition.state.regions.arrivals.isKept(name)) this.#waiting.get(partition.id)?.delete(name);
      else if (attempt !== null && attempt.againMs <= monoMs) this.#try(partition, whole);
    }
  }

  #try(partition: Participant, given: Whole): void {
    const whole = mayLackParts(partition, given) ? withAllPartsRequired(given) : given;
    const { monoMs } = partition.turn.now;
    const all = this.#waiting.get(partition.id) ?? new Map<string, Waiting>();
    this.#waiting.set(partition.id, all);
    const waiting = all.get(whole.name) ?? { whole: given, sinceMs: monoMs, attempt: null };
    all.set(whole.name, waiting);
    const places = this.#partitionsOf(whole);
    if (
      (this.#firstOf(whole) !== partition.id && monoMs - waiting.sinceMs < othersAfterMs) ||
      monoMs < (waiting.attempt?.againMs ?? 0)
    )
      return;
    const isKnown = places.every((id) => !this.#places.isAway(id));
    const isLate = monoMs - waiting.sinceMs > lateAfterMs;
    if (!whole.writes.every((written) => this.#mayBeHere(whole.name, written, isLate))) return;
    const { forwardRetryMs } = partition.turn.options.timing;
    // A new attempt supersedes the one before, which needs a commit and a hop for each partition.
    const waitMsMax = Math.max(askAgainMsMax, new Set(places).size * partition.turn.roundTrips.patienceMs(0));
    const waitMs = Math.min(waitMsMax, 2 * (waiting.attempt?.waitMs ?? (isKnown ? forwardRetryMs : askAgainMs)));
    waiting.attempt = { sequence: ++this.#sequence, waitMs, againMs: monoMs + waitMs };
    this.#begin(whole, places, isLate);
  }

  #mayBeHere(name: string, written: Whole['writes'][number], isLate: boolean): boolean {
    const id = this.#slices.partitionOf(written.key);
    const { state } = this.#partitions[id] as Participant;
    return this.#places.isAway(id) || state.regions.arrivals.has(name, written, isLate);
  }

  #begin({ name, writes }: Whole, places: readonly PartitionId[], isLate: boolean): void {
    const sorted = Array.from(writes, (written, i) => ({ written, place: places[i] as PartitionId })).sort(
      (a, b) => a.place - b.place,
    );
    const home = (sorted[0] as (typeof sorted)[number]).place;
    const txn: SpanningTxn = {
      id: { client: this.#ids.next().client, sequence: this.#sequence, answeredBelow: this.#oldest() },
      home,
      plan: planOf(places, this.#slices.roots),
      compares: [],
      then: sorted.map(({ written }) => ({ kind: 'letIn', name, isLate, ...written })),
      otherwise: [],
      places: sorted.map(({ place }) => place),
      readBytesMax: 0,
    };
    if (this.#partitions[0]?.state.header.features.has(abroadFeature) === false)
      this.#passing.send(0 as PartitionId, { kind: 'txnAbroad' });
    this.#passing.send(home, { kind: 'txnPrepare', id: idAt(txn, home), txn, votes: [] });
  }

  /** Results of those before are not kept. */
  #oldest(): number {
    const sequences = [...this.#waiting.values()].flatMap((all) =>
      Array.from(all.values(), ({ attempt }) => attempt?.sequence ?? this.#sequence),
    );
    return Math.min(this.#sequence, ...sequences);
  }

  /** It lets the transaction in: the first that waits, as far as is known here. Those that exchanged states do not. */
  #firstOf(whole: Whole): PartitionId | undefined {
    const mayWait = (id: PartitionId): boolean =>
      this.#places.isAway(id) || this.#partitions[id]?.state.regions.arrivals.isKept(whole.name) === true;
    return this.#partitionsOf(whole)
      .filter(mayWait)
      .sort((a, b) => a - b)[0];
  }

  #partitionsOf({ writes }: Whole): readonly PartitionId[] {
    return writes.map(({ key }) => this.#slices.partitionOf(key));
  }
}

/** True if the sender is lost, and no reachable region has applied the transaction. A region applies it only when it has all parts. */
function mayLackParts({ state: { header, regions }, links: { heard } }: Participant, { name }: Whole): boolean {
  const place = regions.arrivals.placeOf(name);
  const sender = place === null ? undefined : header.origins.get(place.origin)?.region;
  if (place === null || sender === undefined) return false;
  const { origin, sequence } = place;
  if (!regions.isEnded(origin, sender) && heard.isFresh(sender)) return false;
  // A heartbeat that still names a replaced log is a late one, from disks that no longer exist.
  const isLate = (region: RegionId): boolean =>
    heard.of(region)?.heartbeat.origin === origin && isReplaced(origin, { header, region: regions.own });
  return heard.regionsWith(origin, sequence).every((region) => regions.isOut(region) || isLate(region));
}

/**
 * A newer value of a key normally stands in for a missing part. Once that part may be lost, applications go on here from the values that
 * they see, and their writes must not reveal the other parts. No value is as new as this timestamp.
 */
function withAllPartsRequired({ name, writes }: Whole): Whole {
  return {
    name,
    writes: writes.map(({ key, stamp }) => ({ key, deleted: false, stamp: { ...stamp, wallMs: stampWallMsMax } })),
  };
}
