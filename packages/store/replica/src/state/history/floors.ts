import { compareText } from '@skerry/base';
import type { StagedStore } from '../../store/staged-store.ts';
import type { MachineParts } from '../machine-parts.ts';
import { count, decoded, encoded, record, text } from '../encoding/record.ts';
import type { HistoryMeta } from './meta.ts';
import { commonPrefixLength } from './removals.ts';

/** The oldest revision that can be read, and its wall-clock time. The log has every later change of the keys in question. */
export type Floor = Readonly<Pick<HistoryMeta, 'oldestRevision' | 'oldestMs'>>;

export interface PrefixFloor extends Floor {
  /** The chunks up to this name hold no change under the prefix. Later ones may still hold changes below the floor. */
  readonly sweptTo: string;
}

const layout = record<PrefixFloor>({ oldestRevision: count, oldestMs: count, sweptTo: text });

export const floorsMax = 128;

/**
 * How far the history of each prefix reaches back. A key's floor is the highest one among its prefixes. The header has the highest floor
 * of all, so code that ignores this table never reads a trimmed change.
 *
 * The table is empty while all keys have the same floor, as they do before cluster version 0.8. Otherwise it includes the prefix ''.
 */
export class Floors {
  /** Counts the changes since this state was opened, so that the leader can tell that trimming makes progress. */
  changeCount = 0;
  readonly #store: StagedStore;
  readonly #meta: HistoryMeta;
  readonly #namePrefix: string;
  readonly #byPrefix: Map<string, PrefixFloor> = new Map();

  constructor({ store, keys, header }: MachineParts) {
    const range = keys.range('Hf');
    this.#store = store;
    this.#meta = header.history;
    this.#namePrefix = range.from;
    for (const { key, value } of this.#meta.generation === 0 ? [] : store.scan(range))
      this.#byPrefix.set(key.slice(range.from.length), decoded(layout, value));
  }

  /** The prefixes in the table, in order. */
  get prefixes(): string[] {
    return [...this.#byPrefix.keys()].sort(compareText);
  }

  /** The floor of a key, or with `isPrefix` the point from which all keys under it are complete. */
  of(key: string, isPrefix: boolean): Floor {
    let { oldestRevision, oldestMs } = this.#byPrefix.get('') ?? this.#meta;
    for (const [prefix, floor] of this.#byPrefix) {
      if (!key.startsWith(prefix) && !(isPrefix && prefix.startsWith(key))) continue;
      oldestRevision = Math.max(oldestRevision, floor.oldestRevision);
      oldestMs = Math.max(oldestMs, floor.oldestMs);
    }
    return { oldestRevision, oldestMs };
  }

  /** The point from which all keys under these prefixes are complete. Without a prefix, it is the lowest floor. */
  under(prefixes: readonly string[]): Floor {
    const floors = prefixes.map((prefix) => this.of(prefix, true));
    return floors.reduce((a, b) => (b.oldestRevision > a.oldestRevision ? b : a), this.of('', false));
  }

  /** True if the key's change in this revision may be gone. */
  hides(key: string, revision: number): boolean {
    return revision <= this.#meta.oldestRevision && revision <= this.of(key, false).oldestRevision;
  }

  /** The name of the chunk after which the stored changes under the prefix begin, or '' if they may be in any chunk. */
  sweptTo(key: string): string {
    let name = '';
    for (const [prefix, { sweptTo }] of this.#byPrefix) if (sweptTo > name && key.startsWith(prefix)) name = sweptTo;
    return name;
  }

  /** Records that the changes under the prefix are gone up to `floor`. A floor never falls. */
  raise(prefix: string, floor: PrefixFloor): void {
    const meta = this.#meta;
    const { oldestRevision, oldestMs } = meta;
    if (prefix !== '' && this.#byPrefix.size === 0) this.#set('', { oldestRevision, oldestMs, sweptTo: '' });
    if (floor.oldestRevision > oldestRevision) {
      meta.oldestRevision = floor.oldestRevision;
      meta.oldestMs = floor.oldestMs;
    }
    if (this.#byPrefix.size === 0) return;
    const raised = higherOf(this.#byPrefix.get(prefix) ?? floor, floor);
    this.#set(prefix, raised);
    for (const longer of this.#prefixesUnder(prefix)) {
      const other = this.#byPrefix.get(longer) as PrefixFloor;
      if (other.oldestRevision <= raised.oldestRevision && other.sweptTo <= raised.sweptTo) this.#delete(longer);
    }
    if (this.#byPrefix.size > floorsMax) this.#mergeClosest();
    if (this.#byPrefix.size === 1) this.clear();
  }

  /** Gives all keys the floor in the header. */
  clear(): void {
    for (const prefix of this.prefixes) this.#delete(prefix);
  }

  /** Replaces the entries that have the longest common prefix with one entry, which has the highest of their floors. */
  #mergeClosest(): void {
    const { prefixes } = this;
    let common = '';
    for (const [at, prefix] of prefixes.entries()) {
      const length = commonPrefixLength(prefix, prefixes[at + 1] ?? '');
      if (length > common.length) common = prefix.slice(0, length);
    }
    // The other keys under the common prefix still have their old changes in the log.
    this.#set(common, { ...this.of(common, true), sweptTo: this.sweptTo(common) });
    for (const longer of this.#prefixesUnder(common)) this.#delete(longer);
  }

  #prefixesUnder(prefix: string): string[] {
    return [...this.#byPrefix.keys()].filter((one) => one !== prefix && one.startsWith(prefix)).sort(compareText);
  }

  #set(prefix: string, floor: PrefixFloor): void {
    this.changeCount++;
    this.#byPrefix.set(prefix, floor);
    this.#store.defer(this.#namePrefix + prefix, encoded(layout, floor));
  }

  #delete(prefix: string): void {
    this.#byPrefix.delete(prefix);
    this.#store.deferDelete(this.#namePrefix + prefix);
  }
}

function higherOf(a: PrefixFloor, b: PrefixFloor): PrefixFloor {
  const { oldestRevision, oldestMs } = b.oldestRevision > a.oldestRevision ? b : a;
  return { oldestRevision, oldestMs, sweptTo: b.sweptTo > a.sweptTo ? b.sweptTo : a.sweptTo };
}
