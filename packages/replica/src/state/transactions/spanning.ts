import { ByteReader, ByteWriter, type PartitionId, type ReplicaId } from '@skerry/base';
import type { StateKeys } from '../../store/keys.ts';
import { hex } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';
import { Locks, type Touch } from './locks.ts';
import { bytes, list, record, replica, text, type Field } from '../record.ts';
import {
  ending,
  nameLayout,
  partition,
  preparationFields,
  textOfName,
  type Ending,
  type Preparation,
  type SpanningName,
} from './spanning-txn.ts';
import { lastWhole, type Whole } from '../regions/whole.ts';

/** A part that holds its keys until the transaction has ended. */
export interface Prepared {
  /** What goes to the next partition, this one's vote included. */
  readonly preparation: Preparation;
  readonly touch: Touch;
}

/** How a transaction ended whose home this is, and which partitions have not said that they know. */
export interface Decision {
  readonly name: SpanningName;
  readonly end: Ending;
  readonly left: readonly PartitionId[];
  /** Where there are other regions: what it wrote. */
  readonly whole?: Whole | undefined;
}

/** A command that needs a key which is held, or for which others wait already. */
export interface Waiting {
  /** A second copy of it need not wait as well. */
  readonly name: string;
  readonly command: Uint8Array;
  readonly touch: Touch;
  /** By which the leader spoke for it; see `lease-marks.ts`. */
  readonly speaker: ReplicaId;
}

const touch: Field<Touch> = record<Touch>({ writes: list(text), reads: list(text) });
export const preparedLayout: Field<Prepared> = record<Prepared>({
  preparation: record<Preparation>(preparationFields),
  touch,
});
export const decisionLayout: Field<Decision> = record<Decision>({
  name: nameLayout,
  end: ending,
  left: list(partition),
  whole: lastWhole,
});
export const waitingLayout: Field<Waiting> = record<Waiting>({ name: text, command: bytes, touch, speaker: replica });

/** What one partition knows of transactions over several partitions: parts that are prepared, who waits for them, what was decided. */
export class Spanning {
  /** By {@link textOfName}. */
  readonly prepared: Map<string, Prepared> = new Map();
  readonly decisions: Map<string, Decision> = new Map();
  readonly #keys: StateKeys;
  readonly #store: StagedStore;
  readonly #held: Locks = new Locks();
  /** In order of their numbers. */
  #waiting: { readonly number: number; readonly one: Waiting }[] = [];
  readonly #waitingNames: Set<string> = new Set();
  #waitedFor: Locks = new Locks();
  #hasReleased = false;
  #changes = 0;

  constructor(keys: StateKeys, store: StagedStore) {
    this.#keys = keys;
    this.#store = store;
    for (const one of this.#stored('l', preparedLayout)) this.#hold(one.value);
    for (const { value } of this.#stored('i', decisionLayout)) this.decisions.set(textOfName(value.name), value);
    for (const { rest, value } of this.#stored('u', waitingLayout)) this.#enqueue(Number.parseInt(rest, 16), value);
  }

  /** Nobody holds anything: no command has to be looked at. */
  get isIdle(): boolean {
    return this.#held.isEmpty && this.#waiting.length === 0;
  }

  /** Nothing has to be said to other partitions. */
  get isSettled(): boolean {
    return this.prepared.size === 0 && this.decisions.size === 0;
  }

  /** Keys were released since those that wait were looked at. */
  get hasReleased(): boolean {
    return this.#hasReleased;
  }

  /** Counts what was prepared, released and decided. */
  get changes(): number {
    return this.#changes;
  }

  keepsOut(wanted: Touch): boolean {
    return this.#held.keepsOut(wanted) || this.#waitedFor.keepsOut(wanted);
  }

  /** The keys that are held or waited for. A write of any of them is kept out. */
  lockedKeys(): string[] {
    return [...this.#held.keys(), ...this.#waitedFor.keys()];
  }

  /** The transactions that may be about to change a key that `isMeant`. */
  writersOf(isMeant: (key: string) => boolean): string[] {
    return Array.from(this.prepared).flatMap(
      ([
        text,
        {
          touch: { writes },
        },
      ]) => (writes.some(isMeant) ? [text] : []),
    );
  }

  prepare(one: Prepared): void {
    this.#changes++;
    this.#hold(one);
    this.#store.defer(this.#key('l', textOfName(one.preparation.txn)), encode(preparedLayout, one));
  }

  release(text: string): void {
    const one = this.prepared.get(text);
    if (one === undefined) return;
    this.prepared.delete(text);
    this.#held.remove(one.touch);
    this.#store.deferDelete(this.#key('l', text));
    this.#hasReleased = true;
    this.#changes++;
  }

  /** Until `left` is empty. */
  decide(decision: Decision): void {
    this.#changes++;
    const text = textOfName(decision.name);
    if (decision.left.length > 0) {
      this.decisions.set(text, decision);
      this.#store.defer(this.#key('i', text), encode(decisionLayout, decision));
    } else if (this.decisions.delete(text)) this.#store.deferDelete(this.#key('i', text));
  }

  wait(one: Waiting): void {
    if (this.#waitingNames.has(one.name)) return;
    const number = (this.#waiting.at(-1)?.number ?? 0) + 1;
    this.#enqueue(number, one);
    this.#store.defer(this.#key('u', hex(number, 12)), encode(waitingLayout, one));
  }

  /** Those that nobody keeps out any more, in their order. Each is carried out before the next one is asked for. */
  *ready(): Generator<Waiting, void, undefined> {
    this.#hasReleased = false;
    const all = this.#waiting;
    const still: typeof all = [];
    const ahead = new Locks();
    for (const { number, one } of all) {
      if (this.#held.keepsOut(one.touch) || ahead.keepsOut(one.touch)) {
        ahead.add(one.touch);
        still.push({ number, one });
        continue;
      }
      this.#store.deferDelete(this.#key('u', hex(number, 12)));
      this.#waitingNames.delete(one.name);
      yield one;
    }
    this.#waiting = still;
    this.#waitedFor = ahead;
  }

  #hold(one: Prepared): void {
    this.prepared.set(textOfName(one.preparation.txn), one);
    this.#held.add(one.touch);
  }

  #enqueue(number: number, one: Waiting): void {
    this.#waiting.push({ number, one });
    this.#waitingNames.add(one.name);
    this.#waitedFor.add(one.touch);
  }

  #key(letter: string, rest: string): string {
    return `${this.#keys.range(letter).from}${rest}`;
  }

  #stored<T>(letter: string, layout: Field<T>): { readonly rest: string; readonly value: T }[] {
    const range = this.#keys.range(letter);
    return Array.from(this.#store.scan(range), ({ key, value }) => ({
      rest: key.slice(range.from.length),
      value: layout.read(new ByteReader(value.slice())),
    }));
  }
}

function encode<T>(layout: Field<T>, value: T): Uint8Array {
  const writer = new ByteWriter(256);
  layout.write(writer, value);
  return writer.finish();
}
