import type { Value } from '@skerry/crdt';
import { encoded, keyValue } from '../state/encoding/record.ts';
import type { Positions } from '../state/regions/region-record.ts';
import { laterPositions } from '../state/values/tombstones.ts';
import type { ReplicaValue } from '../messages/peer-message.ts';

interface SizedValue extends ReplicaValue {
  readonly bytes: number;
}

/**
 * Beyond these limits the oldest values are dropped. Local reads of their keys may then return older values until the
 * node catches up.
 */
const countMax = 16_384;
const bytesMax = 16 * 1_024 * 1_024;

/**
 * Values from replicas that are ahead of this one, which local reads return until this replica has caught up. They come
 * from read repair, and from consistent reads that the leader served for this node (I13). All replicas apply the same
 * log, so such a value supersedes the local value.
 */
export class NewerRemoteValues {
  /** Differs between processes, because a restart loses the values. */
  readonly instanceId: string;
  /** The highest log positions among all the values. */
  positions: Positions = new Map();
  readonly #byKey: Map<string, SizedValue> = new Map();
  readonly #onRecorded: (key: string) => void;
  #bytes = 0;
  #appliedMax = 0;

  constructor(name: string, onRecorded: (key: string) => void) {
    this.instanceId = name;
    this.#onRecorded = onRecorded;
  }

  record(key: string, { value, applied, positions }: ReplicaValue): void {
    const known = this.#byKey.get(key);
    if (known !== undefined && known.applied >= applied) return;
    this.#forget(key);
    const bytes = key.length + (value === null ? 0 : encoded(keyValue, value, 256).length);
    this.#byKey.set(key, { value, applied, positions, bytes });
    this.positions = laterPositions(this.positions, positions);
    this.#bytes += bytes;
    this.#appliedMax = Math.max(this.#appliedMax, applied);
    this.#onRecorded(key);
    for (const oldest of this.#byKey.keys()) {
      if (this.#byKey.size <= countMax && this.#bytes <= bytesMax) break;
      this.#forget(oldest);
    }
  }

  /** The value to read instead of the local value, or undefined if the local state is at least as new. */
  find(key: string, applied: number): Value | null | undefined {
    return this.replicaValueOf(key, applied)?.value;
  }

  replicaValueOf(key: string, applied: number): ReplicaValue | undefined {
    if (this.#byKey.size === 0) return undefined;
    const known = this.#byKey.get(key);
    return known === undefined || known.applied <= applied ? undefined : known;
  }

  keysWithPrefix(prefix: string): string[] {
    return Array.from(this.#byKey.keys()).filter((key) => key.startsWith(prefix));
  }

  /** Drops all values once the local applied index has reached the newest of them. */
  clearIfCaughtUp(applied: number): void {
    if (this.#appliedMax === 0 || applied < this.#appliedMax) return;
    this.#appliedMax = 0;
    this.positions = new Map();
    this.#byKey.clear();
    this.#bytes = 0;
  }

  #forget(key: string): void {
    this.#bytes -= this.#byKey.get(key)?.bytes ?? 0;
    this.#byKey.delete(key);
  }
}
