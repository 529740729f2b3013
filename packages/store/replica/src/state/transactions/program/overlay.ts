import { inInterval, type KeyInterval, type KeyState } from '@skerry/api';
import { assert, compareText } from '@skerry/base';
import {
  registerFlags,
  registerValue,
  valueType,
  deadlineOf,
  valueAsOf,
  type Stamp,
  type ValueType,
} from '@skerry/crdt';
import { registerCountsIn } from '../../history/block-reads.ts';
import { currentState, scanInOrder, type KeyStateScan, type OrderedScan } from '../../history/interval-reader.ts';
import { putRegister, type LeaseAttachment } from '../../leases/holding.ts';
import { deleteKey, type Machine } from '../../machine.ts';
import type { Budget } from './budget.ts';

/** The parts of a key's state that a write depends on. */
export interface Contents extends LeaseAttachment {
  /** Null if the key does not exist. */
  readonly type: ValueType | null;
  /** Null unless the key holds a register. */
  readonly value: Uint8Array | null;
  readonly flags: bigint;
  readonly expiresAtMs?: number | undefined;
}

/** A put, or a delete if `value` is null. */
export interface Write extends Contents {
  readonly key: string;
  /** True if the key did not exist at some point since the program began. */
  readonly isNew: boolean;
  /** The lease that the step named. `lease` can also be one that the key keeps. */
  readonly namedLease: string | null;
  /** The timestamps of a native transaction get their lease mark from the log entry, not from the write. */
  readonly isNative: boolean;
  /** The timestamp of a put, once it is committed. */
  stamp: Stamp | null;
}

export interface Put {
  readonly value: Uint8Array;
  readonly flags: bigint;
  readonly expiresAtMs?: number | undefined;
  readonly attachment: LeaseAttachment;
  readonly namedLease: string | null;
  readonly isNative: boolean;
}

const missing: Contents = { type: null, value: null, flags: 0n, lease: null, lockIndex: 0 };

/**
 * The uncommitted writes of one transaction on top of the committed state, which stays unchanged until {@link commit}.
 */
export class Overlay {
  /** The expired values to delete. Readers see no change, so they take no revision. */
  readonly hiddenDeletes: string[] = [];
  readonly #machine: Machine;
  readonly #budget: Budget;
  readonly #writes: Write[] = [];
  /** The latest write of each key among the first `#indexedCount` writes. It is built on demand, so a single put never needs it. */
  #latest: Map<string, Write> | null = null;
  #indexedCount = 0;

  constructor(machine: Machine, budget: Budget) {
    this.#budget = budget;
    this.#machine = machine;
  }

  /** The partition's revision after the commit. */
  get revision(): number {
    return this.#machine.header.history.revision + Math.min(1, this.#writes.length);
  }

  writeOf(key: string): Write | null {
    return this.#writes.length === 0 ? null : (this.#latestWrites().get(key) ?? null);
  }

  contentsOf(key: string): Contents | Write {
    const write = this.writeOf(key);
    if (write !== null) return write;
    const record = this.#machine.values.read(key);
    const type = valueType(valueAsOf(record?.value ?? null, this.#machine.values.expiry.timeMs));
    if (record === null || type === null) return missing;
    const { value, lease, lockIndex = 0 } = record;
    return {
      type,
      value: registerValue(value),
      flags: registerFlags(value),
      lease,
      lockIndex,
      expiresAtMs: deadlineOf(value),
    };
  }

  stateOf(key: string): KeyState | null {
    const write = this.writeOf(key);
    return write === null ? currentState(this.#machine, key) : this.#stateAfter(write);
  }

  /** The registers of the interval in key order. The caller skips items that are undefined. */
  *statesIn(interval: KeyInterval, scan: Omit<OrderedScan, 'revision'> = {}): KeyStateScan {
    if (interval.end === undefined) return yield this.stateOf(interval.key) ?? undefined;
    const sign = scan.descending === true ? -1 : 1;
    const written = this.#writesIn(interval)
      .sort((a, b) => sign * compareText(a.key, b.key))
      .map((write) => ({ key: write.key, state: this.#stateAfter(write) ?? undefined }));
    const { revision } = this.#machine.header.history;
    let position = 0;
    for (const state of scanInOrder(this.#machine, interval, { ...scan, revision })) {
      if (state === undefined) continue;
      let isReplaced = false;
      for (
        let next = written[position];
        next !== undefined && sign * compareText(next.key, state.key) <= 0;
        next = written[++position]
      ) {
        isReplaced = next.key === state.key;
        yield next.state;
      }
      if (!isReplaced) yield state;
    }
    for (const { state } of written.slice(position)) yield state;
  }

  /** The number of registers in the interval. */
  countIn(interval: Required<KeyInterval>): number {
    let total = 0;
    for (const { count, isScanned } of registerCountsIn(this.#machine, interval)) {
      if (isScanned) this.#budget.chargeScan(count);
      else this.#budget.chargeSkipped(count);
      total += count;
    }
    for (const { key, value } of this.#writesIn(interval))
      total += Number(value !== null) - Number(currentState(this.#machine, key) !== null);
    return total;
  }

  /** `before` is the result of {@link contentsOf}. */
  put(
    key: string,
    before: Contents | Write,
    { value, flags, attachment, namedLease, isNative, expiresAtMs }: Put,
  ): Write {
    const { lease, lockIndex } = attachment;
    const isNew = before.type === null || ('isNew' in before && before.isNew);
    const write: Write = {
      key,
      type: 'register',
      value,
      flags,
      lease,
      lockIndex,
      isNew,
      namedLease,
      isNative,
      expiresAtMs,
      stamp: null,
    };
    this.#writes.push(write);
    return write;
  }

  delete(key: string): void {
    this.#writes.push({ key, ...missing, isNew: true, namedLease: null, isNative: false, stamp: null });
  }

  /**
   * Applies every write in order, even one that a later write replaces, because logs of earlier versions were applied
   * that way.
   */
  commit(): void {
    const machine = this.#machine;
    for (const key of this.hiddenDeletes) deleteKey(machine, key);
    for (const write of this.#writes) {
      const { key, value, flags, lease, lockIndex, expiresAtMs } = write;
      if (value === null) deleteKey(machine, key);
      else if (!write.isNative)
        write.stamp = putRegister(machine, key, { value, flags, lease, lockIndex, expiresAtMs });
      else {
        const end = machine.values.write(key, { type: 'register', value, flags, expiresAtMs }, write.namedLease);
        assert('stamp' in end, 'a checked write of a register cannot fail', { key });
        write.stamp = end.stamp;
      }
    }
  }

  #writesIn(interval: KeyInterval): Write[] {
    this.#budget.chargeScan(this.#latestWrites().size);
    return [...this.#latestWrites().values()].filter(({ key }) => inInterval(key, interval));
  }

  #latestWrites(): Map<string, Write> {
    this.#latest ??= new Map();
    for (; this.#indexedCount < this.#writes.length; this.#indexedCount++) {
      const write = this.#writes[this.#indexedCount] as Write;
      this.#latest.set(write.key, write);
    }
    return this.#latest;
  }

  /** Predicts the revisions that `History` assigns at the commit. */
  #stateAfter({ key, value, flags, lease, lockIndex, isNew }: Write): KeyState | null {
    if (value === null) return null;
    const initial = currentState(this.#machine, key);
    const modRevision = this.#machine.header.history.revision + 1;
    return {
      key,
      value,
      createRevision: isNew || initial === null ? modRevision : initial.createRevision,
      modRevision,
      changeCount: (initial?.changeCount ?? 0) + 1,
      ...(lease !== null && { lease }),
      ...(flags !== 0n && { flags: String(flags) }),
      ...(lockIndex !== 0 && { lockIndex }),
    };
  }
}
