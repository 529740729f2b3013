import { hashText, randomChance, type ReplicaId, type SeededRandom } from '@skerry/base';
import type { Client } from '@skerry/client';
import { isTombstone } from '@skerry/crdt';
import { membersOf, replicasIn, type Replica } from '../age/replicas.ts';
import type { Transfer } from './plan.ts';
import { partitionCountIn } from '../splits.ts';
import { partitionsOf } from '../topologies/judge.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';

const call = { failover: false, catchUpMs: 0 } as const;
/** These keys reach all regions before the far one goes offline, and are deleted afterwards. */
const earlyKeys = ['early1', 'early2', 'early3', 'zearly1', 'zearly2', 'zearly3'].map((name) => `far/${name}`);
/** The digests of a partition, and a request that names all of their buckets. */
const exchangeBytes = 40 * 1_024;
/** A value's timestamp and dot, its digest, and the lengths of the fields. */
const bytesPerKey = 64;

/** The data of a {@link Transfer}: writes it, and checks that the other regions have exactly that data. */
export class Payload {
  readonly #transfer: Transfer;
  readonly #writer: World;
  /** Whether each key exists in the end. */
  readonly #keys: Map<string, boolean> = new Map();
  /** For each partition, the writer's log and its length after the last write. */
  #heads: readonly { readonly origin: ReplicaId; readonly sequence: number }[] = [];
  readonly #checked: WeakSet<Replica> = new WeakSet();

  constructor(transfer: Transfer, writer: World, random: SeededRandom) {
    this.#transfer = transfer;
    this.#writer = writer;
    for (let at = 0; at < transfer.count; at++) {
      if (transfer.kind === 'largeValues') this.#keys.set(`far/large${at}`, true);
      else this.#keys.set(`far/key${at}`.padEnd(transfer.keyBytes, '.'), !randomChance(random, transfer.deletedShare));
    }
  }

  /**
   * The bytes that one copy needs on an undisturbed line. Anti-entropy sends a key three times: in a listing, in a request,
   * and with its value or tombstone.
   */
  get neededBytes(): number {
    const transfer = this.#transfer;
    const valueBytes = [...this.#keys.values()].filter((exists) => exists).length * transfer.valueBytes;
    if (transfer.kind === 'largeValues') return valueBytes;
    const keyBytes = transfer.count * (3 * transfer.keyBytes + bytesPerKey);
    return valueBytes + keyBytes + partitionCountIn(this.#writer) * exchangeBytes;
  }

  async writeEarlyKeys(db: Client): Promise<void> {
    await Promise.all(earlyKeys.map((key) => db.set(key, 'v', call)));
  }

  async write(db: Client): Promise<void> {
    const value = new Uint8Array(this.#transfer.valueBytes);
    const writeKey = async ([key, exists]: readonly [string, boolean]): Promise<void> => {
      await db.set(key, exists ? value : 'v', call);
      if (!exists) await db.delete(key, call);
    };
    await Promise.all([...[...this.#keys].map(writeKey), ...earlyKeys.map((key) => db.delete(key, call))]);
  }

  /** Call it when the writer's first node has applied all writes. */
  recordHeads(): void {
    this.#heads = partitionsOf(this.#writer).map(({ state: { header, regions } }) => ({
      origin: header.origin,
      sequence: regions.applied(header.origin),
    }));
  }

  /** Names a replica that has not reached the last write, or returns null. */
  laggardIn(worlds: readonly World[]): string | null {
    const stopped = membersOf(worlds).find(({ isUp }) => !isUp);
    return stopped?.name ?? replicasIn(worlds).find(({ replica }) => !this.#hasReached(replica))?.name ?? null;
  }

  /**
   * Checks each replica as soon as its position includes the last write. Later, a comparison of digests would hide that
   * anti-entropy has adopted positions without their data.
   */
  violationIn(worlds: readonly World[]): RunViolation | null {
    for (const { name, replica } of replicasIn(worlds)) {
      if (this.#checked.has(replica) || !this.#hasReached(replica)) continue;
      this.#checked.add(replica);
      for (const [key, exists] of [...this.#keys, ...earlyKeys.map((early) => [early, false] as const)]) {
        if (hashText(key) % this.#heads.length !== replica.id) continue;
        const record = replica.state.read(key);
        if (exists === (record !== null && !isTombstone(record.value))) continue;
        const message = `${name} has reached the last write, but ${exists ? 'lacks' : 'has the deleted'} ${key.slice(0, 14)}`;
        return { invariant: exists ? 'I9' : 'I11', message };
      }
    }
    return null;
  }

  #hasReached({ id, state }: Replica): boolean {
    const head = this.#heads[id];
    return head !== undefined && state.regions.applied(head.origin) >= head.sequence;
  }
}
