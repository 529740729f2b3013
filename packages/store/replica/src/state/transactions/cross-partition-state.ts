import { ByteReader, ByteWriter, type PartitionId, type ReplicaId } from '@skerry/base';
import type { StateKeys } from '../../store/keys.ts';
import { hex } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';
import { Locks, type LockSet } from './locks.ts';
import { bytes, list, record, replica, text, type Field } from '../encoding/record.ts';
import {
  ending,
  nameLayout,
  partition,
  preparationFields,
  attemptKey,
  type Ending,
  type Preparation,
  type TxnAttemptName,
} from './cross-partition-txn.ts';
import { isTake } from '@skerry/api';
import { trailingWriteSet, type TxnWriteSet } from '../regions/write-set.ts';

/** This partition's prepared part of a two-phase commit, which holds its locks until the transaction ends. */
export interface PreparedPart {
  /**
   * The message for the next participant, including this partition's vote. Participants prepare one after another, in
   * ascending order of their partition numbers.
   */
  readonly preparation: Preparation;
  /** The keys that are locked for reading and writing. */
  readonly touch: LockSet;
}

/**
 * The outcome of a transaction, stored in its *home* partition: the partition of its first key, which decides. `end` is
 * the branch to apply, and `left` lists the participants that have not confirmed the outcome yet.
 */
export interface Decision {
  readonly name: TxnAttemptName;
  readonly end: Ending;
  readonly left: readonly PartitionId[];
  /** The write set, if other regions must apply the transaction atomically. */
  readonly whole?: TxnWriteSet | undefined;
}

/** A command that waits for a key that is locked, or that earlier commands are waiting for. */
export interface WaitingCommand {
  /** Identifies the command, so that a duplicate is not queued too. */
  readonly name: string;
  readonly command: Uint8Array;
  readonly touch: LockSet;
  /**
   * The `replica` field for the command's timestamps, kept because the command is applied with a later log entry. It is
   * the ID of the leader that proposed the command or, in the format of 0.3, a mark for leased values (see
   * `legacy/lease-mark.ts`).
   */
  readonly speaker: ReplicaId;
}

const lockSetLayout: Field<LockSet> = record<LockSet>({ writes: list(text), reads: list(text) });
const preparedLayout: Field<PreparedPart> = record<PreparedPart>({
  preparation: record<Preparation>(preparationFields),
  touch: lockSetLayout,
});
const decisionLayout: Field<Decision> = record<Decision>({
  name: nameLayout,
  end: ending,
  left: list(partition),
  whole: trailingWriteSet,
});
const waitingLayout: Field<WaitingCommand> = record<WaitingCommand>({
  name: text,
  command: bytes,
  touch: lockSetLayout,
  speaker: replica,
});

/**
 * One partition's replicated state of cross-partition transactions. Each kind of record has a letter in its storage
 * key:
 * - `l`: a prepared part with its locks
 * - `i`: a decision that some participant has not confirmed
 * - `u`: a command that waits for locks
 *
 * The Raft log can rebuild these records, so they are written with `defer`, which saves them later together with the
 * rest of the applied state.
 */
export class CrossPartitionState {
  /** Both maps are keyed by {@link attemptKey}. */
  readonly prepared: Map<string, PreparedPart> = new Map();
  readonly decisions: Map<string, Decision> = new Map();
  readonly #keys: StateKeys;
  readonly #store: StagedStore;
  readonly #heldLocks: Locks = new Locks();
  /** The bounded counters from which a prepared part takes. Its write lock makes it the only such part. */
  readonly #reservedKeys: Set<string> = new Set();
  /** The waiting commands in arrival order. */
  #waiting: { readonly number: number; readonly one: WaitingCommand }[] = [];
  readonly #waitingNames: Set<string> = new Set();
  /** The locks that the waiting commands need. A new command that conflicts with them waits too, to keep the order. */
  #awaitedLocks: Locks = new Locks();
  #hasReleased = false;
  #changeCount = 0;

  constructor(keys: StateKeys, store: StagedStore) {
    this.#keys = keys;
    this.#store = store;
    for (const one of this.#readAll('l', preparedLayout)) this.#addPrepared(one.value);
    for (const { value } of this.#readAll('i', decisionLayout)) this.decisions.set(attemptKey(value.name), value);
    for (const { rest, value } of this.#readAll('u', waitingLayout)) this.#enqueue(Number.parseInt(rest, 16), value);
  }

  /** True if no lock is held or awaited, so that commands need no conflict check. */
  get isIdle(): boolean {
    return this.#heldLocks.isEmpty && this.#waiting.length === 0;
  }

  /** True if there is nothing to send to other partitions. */
  get hasNoOpenTxns(): boolean {
    return this.prepared.size === 0 && this.decisions.size === 0;
  }

  /** True if locks were released since the last call of {@link takeUnblocked}. */
  get hasReleased(): boolean {
    return this.#hasReleased;
  }

  /** A counter that rises with each prepare, release and decision. */
  get changeCount(): number {
    return this.#changeCount;
  }

  conflictsWith(wanted: LockSet): boolean {
    return this.#heldLocks.conflictsWith(wanted) || this.#awaitedLocks.conflictsWith(wanted);
  }

  isReserved(key: string): boolean {
    return this.#reservedKeys.has(key);
  }

  /** The keys that are locked or waited for. A write to any of them must wait. */
  lockedKeys(): string[] {
    return [...this.#heldLocks.keys(), ...this.#awaitedLocks.keys()];
  }

  /** The {@link attemptKey} of each prepared transaction that may write a key for which `matches` is true. */
  writersOf(matches: (key: string) => boolean): string[] {
    return Array.from(this.prepared).flatMap(
      ([
        text,
        {
          touch: { writes },
        },
      ]) => (writes.some(matches) ? [text] : []),
    );
  }

  prepare(one: PreparedPart): void {
    this.#changeCount++;
    this.#addPrepared(one);
    this.#store.defer(this.#key('l', attemptKey(one.preparation.txn)), encode(preparedLayout, one));
  }

  /** Drops the prepared part whose {@link attemptKey} is `text`, and releases its locks. */
  release(text: string): void {
    const one = this.prepared.get(text);
    if (one === undefined) return;
    this.prepared.delete(text);
    this.#heldLocks.remove(one.touch);
    for (const key of reservedKeysOf(one)) this.#reservedKeys.delete(key);
    this.#store.deferDelete(this.#key('l', text));
    this.#hasReleased = true;
    this.#changeCount++;
  }

  /** Stores a decision, or deletes it once `left` is empty. */
  decide(decision: Decision): void {
    this.#changeCount++;
    const text = attemptKey(decision.name);
    if (decision.left.length > 0) {
      this.decisions.set(text, decision);
      this.#store.defer(this.#key('i', text), encode(decisionLayout, decision));
    } else if (this.decisions.delete(text)) this.#store.deferDelete(this.#key('i', text));
  }

  wait(one: WaitingCommand): void {
    if (this.#waitingNames.has(one.name)) return;
    const number = (this.#waiting.at(-1)?.number ?? 0) + 1;
    this.#enqueue(number, one);
    this.#store.defer(this.#key('u', hex(number, 12)), encode(waitingLayout, one));
  }

  /**
   * Dequeues the commands that are no longer blocked, in order. The caller must apply each one before it takes the
   * next.
   */
  *takeUnblocked(): Generator<WaitingCommand, void, undefined> {
    this.#hasReleased = false;
    const all = this.#waiting;
    const stillBlocked: typeof all = [];
    const earlierWaiters = new Locks();
    for (const { number, one } of all) {
      if (this.#heldLocks.conflictsWith(one.touch) || earlierWaiters.conflictsWith(one.touch)) {
        earlierWaiters.add(one.touch);
        stillBlocked.push({ number, one });
        continue;
      }
      this.#store.deferDelete(this.#key('u', hex(number, 12)));
      this.#waitingNames.delete(one.name);
      yield one;
    }
    this.#waiting = stillBlocked;
    this.#awaitedLocks = earlierWaiters;
  }

  #addPrepared(one: PreparedPart): void {
    this.prepared.set(attemptKey(one.preparation.txn), one);
    this.#heldLocks.add(one.touch);
    for (const key of reservedKeysOf(one)) this.#reservedKeys.add(key);
  }

  #enqueue(number: number, one: WaitingCommand): void {
    this.#waiting.push({ number, one });
    this.#waitingNames.add(one.name);
    this.#awaitedLocks.add(one.touch);
  }

  #key(letter: string, rest: string): string {
    return `${this.#keys.range(letter).from}${rest}`;
  }

  #readAll<T>(letter: string, layout: Field<T>): { readonly rest: string; readonly value: T }[] {
    const range = this.#keys.range(letter);
    return Array.from(this.#store.scan(range), ({ key, value }) => ({
      rest: key.slice(range.from.length),
      value: layout.read(new ByteReader(value.slice())),
    }));
  }
}

export function reservedKeysOf({ preparation, touch }: PreparedPart): string[] {
  const taken = new Set(preparation.txn.then.filter(isTake).map(({ key }) => key));
  return touch.writes.filter((key) => taken.has(key));
}

function encode<T>(layout: Field<T>, value: T): Uint8Array {
  const writer = new ByteWriter(256);
  layout.write(writer, value);
  return writer.finish();
}
