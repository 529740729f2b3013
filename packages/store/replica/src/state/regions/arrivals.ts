import type { RegionId, ReplicaId } from '@skerry/base';
import { isTombstone, valueStamp, type Dot, mergesByContent } from '@skerry/crdt';
import { hex } from '../../store/keys.ts';
import { isAtLeast } from '../upgrades/cluster-version.ts';
import { safeEvictionFeature } from '../upgrades/features.ts';
import { applyByLegacyRule, usesLegacyMerge } from '../legacy/merge-rule.ts';
import type { MachineParts } from '../machine-parts.ts';
import type { EntryPosition } from './own-log.ts';
import { decodeRegionEntry, type RegionEntry } from './region-entry.ts';
import type { Values } from '../values/values.ts';
import { isAtLeastAsNew, type TxnWriteSet, type TxnWrite } from './write-set.ts';
import { hasRule } from '../legacy/replay-rules.ts';

/** A log entry that is held back. */
interface HeldEntry extends EntryPosition {
  readonly keys: readonly string[];
  /** The write set of the entry's transaction. Undefined for an ordinary entry that only waits behind another one. */
  readonly whole: TxnWriteSet | undefined;
}

interface ArrivalsParts extends MachineParts {
  readonly values: Values;
  /**
   * True if the missing parts of that log's transactions may never arrive. Without `safeEvictionFeature`, such a log's
   * entries are not held back.
   */
  readonly isEnded: (origin: ReplicaId) => boolean;
}

/**
 * Applies the entries of other regions' logs, so that cross-partition transactions become visible atomically. The parts
 * of a transaction arrive separately, in the log of each partition. A partition holds back its part until all parts
 * have arrived, and also holds back later entries of the same log that share a key with it.
 *
 * Entries for other keys are applied immediately. Two transactions can be in opposite orders in the logs of two
 * partitions, so holding back the entire log could deadlock.
 */
export class Arrivals {
  /** The entry that is being applied. It remains set after an exception, so that a halted replica can name its keys. */
  applying: { readonly region: RegionId; readonly entry: RegionEntry } | null = null;
  readonly #parts: ArrivalsParts;
  /** The held-back entries by log and sequence number, in log order. */
  readonly #logs: Map<ReplicaId, Map<number, HeldEntry>> = new Map();
  /** For each log and key, the sequence numbers of the held-back entries that write the key, in order. */
  readonly #queuesByKey: Map<string, number[]> = new Map();
  readonly #byTxnName: Map<string, HeldEntry> = new Map();
  readonly #freed: HeldEntry[];
  #newlyUnblocked: TxnWriteSet[] = [];
  #settled: { dot: Dot; key: string }[] = [];

  constructor(parts: ArrivalsParts) {
    this.#parts = parts;
    const range = parts.keys.range('w');
    for (const { key, value } of parts.store.scan(range)) {
      const [origin = '', sequence = ''] = key.slice(range.from.length).split('/');
      const position = { origin: Number.parseInt(origin, 16) as ReplicaId, sequence: Number.parseInt(sequence, 16) };
      this.#holdBack(position, this.#decode(position, value.slice()));
    }
    const all = [...this.#logs.values()].flatMap((log) => [...log.values()]);
    this.#freed = all.filter((held) => held.whole === undefined && this.#isAtFront(held));
  }

  /** True if some entries were held back only because of keys that a split has since moved to another partition. */
  get hasFreed(): boolean {
    return this.#freed.length > 0;
  }

  releaseFreed(): void {
    if (this.hasFreed && this.#parts.header.reseeding === null) this.#release(this.#freed.splice(0));
  }

  get isEmpty(): boolean {
    return this.#logs.size === 0;
  }

  /** The number of held-back entries of a log. */
  countOf(origin: ReplicaId): number {
    return this.#logs.get(origin)?.size ?? 0;
  }

  /**
   * Returns the transactions whose part has reached the front of its keys' queues since the last call. These wait only
   * for their other parts.
   */
  takeNewlyUnblocked(): readonly TxnWriteSet[] {
    const unblocked = this.#newlyUnblocked;
    if (unblocked.length > 0) this.#newlyUnblocked = [];
    return unblocked;
  }

  /** All transactions whose part is at the front of its keys' queues. */
  unblockedTransactions(): readonly TxnWriteSet[] {
    return Array.from(this.#byTxnName.values()).flatMap((held) =>
      held.whole !== undefined && this.#isAtFront(held) ? [held.whole] : [],
    );
  }

  /** The log position of this transaction's held-back part, or null. */
  positionOf(name: string): EntryPosition | null {
    return this.#byTxnName.get(name) ?? null;
  }

  /** The write set of a transaction whose part is held back. */
  writeSetOf(name: string): TxnWriteSet | undefined {
    return this.#byTxnName.get(name)?.whole;
  }

  isHeldBack(name: string): boolean {
    return this.#byTxnName.has(name);
  }

  /**
   * The position up to which all entries of the log have been applied. Some later entries may have been applied too.
   */
  appliedUpTo(origin: ReplicaId, received: number): number {
    const next = this.#logs.get(origin)?.keys().next();
    return next === undefined || next.done === true ? received : Math.min(received, next.value - 1);
  }

  /**
   * True if a session that has seen the positions `seen` may have seen an entry that is held back here. Only entries
   * for `key` count, unless it is null.
   */
  holdsBack(key: string | null, seen: readonly EntryPosition[]): boolean {
    if (this.isEmpty) return false;
    return seen.some(({ origin, sequence }) => {
      const held = key === null ? this.#logs.get(origin)?.keys() : this.#queuesByKey.get(queueNameOf(origin, key));
      const [first = Number.POSITIVE_INFINITY] = held ?? [];
      return first <= sequence;
    });
  }

  /** Applies the next entry of a log, or holds it back. */
  receive(at: EntryPosition, bytes: Uint8Array, isEnded: boolean): void {
    const entry = this.#decode(at, bytes);
    const isForced = isEnded && !this.#holdsBackEndedLogs;
    if (isForced && !this.isEmpty) this.releaseAll(at.origin);
    // The rest of the transaction may be lost with its region, and global calls must continue without it (I37).
    const isBlocked = (): boolean =>
      entry.fields?.global?.kind !== 'commit' &&
      entry.effects.some(({ key }) => this.#queuesByKey.has(queueNameOf(at.origin, key)));
    if (isForced || (entry.whole === undefined && (this.isEmpty || !isBlocked())))
      return this.#apply(at, entry, isEnded);
    // The first dots of a new writer ID show which side of a possible fork this region has received (`restarts.ts`).
    if (entry.fields?.writer !== undefined) this.#parts.values.recordSkipped(entry, at.origin);
    this.#parts.store.defer(this.#storageKey(at), bytes.slice());
    this.#holdBack(at, entry);
  }

  /** Applies an entry that this region is about to write, exactly as the other regions will. */
  applyOwn(entry: RegionEntry): void {
    const at = this.#parts.values.own.nextPosition();
    this.#apply(at, this.#ownPart(at, entry), false);
  }

  /**
   * True if this partition has the transaction's write of the key, and no earlier held-back entry blocks it. If the
   * entry is not held back, anti-entropy may have taken its place. So may a later write of a register, and the key's
   * timestamp then decides.
   *
   * With `isLate`, a missing key also satisfies a delete. The caller sets it only after a delay, because until then the
   * deleted value may still be in flight.
   */
  hasWrite(name: string, written: TxnWrite, isLate: boolean): boolean {
    const held = this.#byTxnName.get(name);
    if (held !== undefined) return this.#isAtFront(held);
    const { values, header } = this.#parts;
    if (written.marker !== undefined) return header.context.has(written.marker);
    const current = values.read(written.key)?.value ?? null;
    if (isLate && written.deleted && (current === null || isTombstone(current))) return true;
    if (isLate && current === null && this.#holdsLaterWrite(written)) return true;
    return isAtLeastAsNew(current === null ? header.collected : valueStamp(current), written);
  }

  /**
   * Anti-entropy can skip a write and its delete without fetching a tombstone, if the other region writes the key again meanwhile.
   * That later write then waits here, possibly for a transaction that in turn waits for the skipped one.
   */
  #holdsLaterWrite(written: TxnWrite): boolean {
    if (!isAtLeast(this.#parts.header.clusterVersion, 9)) return false;
    return [...this.#logs.keys()].some((origin) => {
      const sequence = this.#queuesByKey.get(queueNameOf(origin, written.key))?.at(-1);
      const bytes = sequence === undefined ? undefined : this.#parts.store.get(this.#storageKey({ origin, sequence }));
      const effects = bytes === undefined ? [] : decodeRegionEntry(bytes.slice()).effects;
      return effects.some(({ key, op }) => key === written.key && isAtLeastAsNew(op.stamp, written));
    });
  }

  /** Applies this partition's part of a transaction whose parts have all arrived. */
  release(name: string): void {
    const held = this.#byTxnName.get(name);
    if (held !== undefined) this.#release([held]);
  }

  releaseAll(origin: ReplicaId): void {
    for (let next = this.#oldestHeld(origin); next !== undefined; next = this.#oldestHeld(origin))
      this.#release([next]);
  }

  releaseEndedLogs(): void {
    if (this.#holdsBackEndedLogs) return;
    for (const origin of [...this.#logs.keys()]) if (this.#parts.isEnded(origin)) this.releaseAll(origin);
  }

  /** Drops the held-back entries of a log up to `upTo`, because anti-entropy has delivered their writes. */
  drop(origin: ReplicaId, upTo: number): void {
    const freed = new Set<HeldEntry>();
    for (
      let next = this.#oldestHeld(origin);
      next !== undefined && next.sequence <= upTo;
      next = this.#oldestHeld(origin)
    )
      for (const one of this.#remove(next)) freed.add(one);
    this.#release([...freed].filter((one) => this.#unblock(one)));
  }

  /**
   * Moves all held-back entries of a log to the conflict ledger. The dots stay unseen, so anti-entropy can still
   * deliver the writes.
   */
  discard(origin: ReplicaId): void {
    const { store, values } = this.#parts;
    for (let next = this.#oldestHeld(origin); next !== undefined; next = this.#oldestHeld(origin)) {
      const bytes = store.get(this.#storageKey(next));
      const effects = bytes === undefined ? [] : this.#decode(next, bytes.slice()).effects;
      for (const { key, op } of effects)
        values.conflicts.recordLostWrite(op, { key, reason: 'rejected', winnerStamp: op.stamp });
      this.#remove(next);
    }
  }

  clear(): void {
    for (const log of [...this.#logs.values()]) for (const held of [...log.values()]) this.#remove(held);
    this.#newlyUnblocked = [];
  }

  /** Returns the dots (unique write IDs) and keys of the writes that were applied since the last call. */
  takeSettled(): readonly { readonly dot: Dot; readonly key: string }[] {
    const settled = this.#settled;
    if (settled.length > 0) this.#settled = [];
    return settled;
  }

  get #holdsBackEndedLogs(): boolean {
    return this.#parts.header.features.has(safeEvictionFeature);
  }

  #release(ready: HeldEntry[]): void {
    for (let one = ready.shift(); one !== undefined; one = ready.shift()) {
      const bytes = this.#parts.store.get(this.#storageKey(one));
      if (bytes === undefined || this.#logs.get(one.origin)?.get(one.sequence) !== one) continue;
      const freed = this.#remove(one);
      this.#apply(one, this.#decode(one, bytes.slice()), this.#parts.isEnded(one.origin));
      ready.push(...freed.filter((next) => this.#unblock(next)));
    }
  }

  #apply(at: EntryPosition, entry: RegionEntry, isEnded: boolean): void {
    const { header, values } = this.#parts;
    const region = header.origins.get(at.origin)?.region;
    if (region === undefined) return;
    this.applying = { region, entry };
    const settled = usesLegacyMerge(header)
      ? applyByLegacyRule(this.#parts, entry, { at, region, isEnded })
      : values.applyRemote(entry, at, region);
    for (const write of settled) this.#settled.push(write);
    this.applying = null;
  }

  #decode(at: EntryPosition, bytes: Uint8Array): RegionEntry {
    return this.#ownPart(at, decodeRegionEntry(bytes));
  }

  #ownPart(at: EntryPosition, entry: RegionEntry): RegionEntry {
    const { header, owns } = this.#parts;
    return header.split.modulus === 0 ? entry : ownPartOf(entry, at, { owns, header });
  }

  #oldestHeld(origin: ReplicaId): HeldEntry | undefined {
    return this.#logs.get(origin)?.values().next().value;
  }

  #isAtFront({ origin, sequence, keys }: HeldEntry): boolean {
    return keys.every((key) => this.#queuesByKey.get(queueNameOf(origin, key))?.[0] === sequence);
  }

  /**
   * True if the entry can be applied because no earlier entry blocks it. An unblocked transaction part is instead
   * queued for {@link takeNewlyUnblocked}.
   */
  #unblock(held: HeldEntry): boolean {
    if (!this.#isAtFront(held)) return false;
    if (held.whole !== undefined) this.#newlyUnblocked.push(held.whole);
    return held.whole === undefined;
  }

  #holdBack({ origin, sequence }: EntryPosition, { effects, whole: writeSet }: RegionEntry): void {
    const held = { origin, sequence, keys: [...new Set(effects.map(({ key }) => key))], whole: writeSet };
    const log = this.#logs.get(origin) ?? new Map<number, HeldEntry>();
    this.#logs.set(origin, log.set(sequence, held));
    for (const key of held.keys) {
      const queue = this.#queuesByKey.get(queueNameOf(origin, key));
      if (queue === undefined) this.#queuesByKey.set(queueNameOf(origin, key), [sequence]);
      else queue.push(sequence);
    }
    if (writeSet === undefined) return;
    this.#byTxnName.set(writeSet.name, held);
    if (this.#isAtFront(held)) this.#newlyUnblocked.push(writeSet);
  }

  /** Removes a held-back entry, and returns the entries that are next in the queues of its keys. */
  #remove(held: HeldEntry): readonly HeldEntry[] {
    const { origin, sequence, keys, whole: writeSet } = held;
    this.#parts.store.deferDelete(this.#storageKey(held));
    if (writeSet !== undefined) this.#byTxnName.delete(writeSet.name);
    const log = this.#logs.get(origin);
    log?.delete(sequence);
    const freed = new Set<HeldEntry>();
    for (const key of keys) {
      const name = queueNameOf(origin, key);
      const remaining = (this.#queuesByKey.get(name) ?? []).filter((one) => one !== sequence);
      const next = log?.get(remaining[0] ?? -1);
      if (next !== undefined) freed.add(next);
      if (remaining.length === 0) this.#queuesByKey.delete(name);
      else this.#queuesByKey.set(name, remaining);
    }
    if (log?.size === 0) this.#logs.delete(origin);
    return [...freed];
  }

  #storageKey({ origin, sequence }: EntryPosition): string {
    return `${this.#parts.keys.range('w').from}${hex(origin, 12)}/${hex(sequence, 12)}`;
  }
}

function queueNameOf(origin: ReplicaId, key: string): string {
  return `${origin}/${key}`;
}

/**
 * The part of a region-log entry that concerns one partition. Both halves of a split read the entries from before it.
 * Each half applies the effects on its own keys, and records only the dots of the others. An entry that writes to both
 * halves becomes visible atomically, like any cross-partition transaction.
 */
function ownPartOf(
  entry: RegionEntry,
  at: EntryPosition,
  { owns, header }: Pick<MachineParts, 'owns' | 'header'>,
): RegionEntry {
  const effects = entry.effects.filter(({ key }) => owns(key));
  const isParticipant = entry.whole?.writes.some(({ key }) => owns(key)) ?? effects.length > 0;
  if (effects.length === entry.effects.length && (isParticipant || entry.whole === undefined)) return entry;
  const otherDots = entry.effects.flatMap(({ key, op }) => (owns(key) ? [] : [op.dot]));
  return {
    effects,
    fields: entry.fields,
    settled: [...entry.settled, ...otherDots],
    whole: isParticipant
      ? (entry.whole ?? writeSetOfEntry(entry, at, hasRule(header.clusterVersion, 'mergingTransactions')))
      : undefined,
  };
}

function writeSetOfEntry(
  { effects }: RegionEntry,
  { origin, sequence }: EntryPosition,
  hasMarkers: boolean,
): TxnWriteSet {
  const writes: Map<string, TxnWrite> = new Map();
  for (const { key, op } of effects) {
    const marker = hasMarkers && mergesByContent(op) ? op.dot : writes.get(key)?.marker;
    writes.set(key, { key, marker, deleted: op.body.type === 'delete', stamp: op.stamp });
  }
  return { name: `${origin}/${sequence}`, writes: [...writes.values()] };
}
