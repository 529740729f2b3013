import { randomHex, replicaId, type ClientId, type ReplicaId } from '@skerry/base';
import { prepareOperation, stampAfter, valueStamp, type Value } from '@skerry/crdt';
import { ownClient } from './own-client.ts';
import type { PartitionCore } from '../group/core.ts';
import { commandBytes } from '../state/command.ts';
import { bytesToDecode, viewKeyRecord } from '../state/key-record.ts';
import { leasedBy } from '../state/lease-marks.ts';

/** Records that one tick looks at, and keys that it ends: a few milliseconds at most. */
const looksMax = 512;
const endsMax = 64;

/** Who ends keys: a client of its own, and writes of a replica that nobody else is. */
interface Ender {
  readonly client: ClientId;
  readonly replica: ReplicaId;
  sequence: number;
}

/**
 * Leader: deletes what hung on leases of a region that is out. An eviction alone says that a region is gone: one that is silent may
 * have holders who live.
 *
 * Each delete takes away that one write and nothing later, as its stamp is the lowest that follows the write's. So two regions may
 * both delete a lock, and whoever took it in between keeps it.
 */
export class LostLeases {
  readonly #partition: PartitionCore;
  #ender: Ender | null = null;
  /** Of which logs all keys were looked at, or are being. */
  #looked = '';
  /** Where to go on looking; null: nowhere. */
  #from: string | null = null;

  constructor(partition: PartitionCore) {
    this.#partition = partition;
  }

  get isLooking(): boolean {
    return this.#from !== null;
  }

  /** What an earlier leader was about to end is not known. */
  elected(): void {
    this.#looked = '';
    this.#from = null;
    this.#ender = null;
  }

  tick(): void {
    const { state } = this.#partition;
    const { header, keys } = state;
    // Nothing takes effect while the state is being replaced.
    if (header.reseeding !== null) return;
    const lost = this.#lostLogs();
    const looked = Array.from(lost, ([origin, isOut]) => `${origin}${isOut ? ' out' : ''}`).join();
    if (looked !== this.#looked) {
      this.#looked = looked;
      this.#from = lost.size === 0 ? null : keys.userFrom;
    }
    if (this.#from === null) return;
    let ends = 0;
    let looks = 0;
    for (const { key: place, value: record } of state.keyRecords({
      from: this.#from,
      to: keys.userTo,
      limit: looksMax,
    })) {
      // Registers alone hang on leases; to decode 512 large sets would take longer than an election.
      if (bytesToDecode(record) === 0) {
        const { value } = viewKeyRecord(record);
        const key = place.slice(keys.userFrom.length);
        const origin = leasedBy(key, value);
        if (origin !== null && lost.has(origin) && (ends++ === endsMax || !this.#end(key, value))) return;
      }
      this.#from = `${place}\0`;
      looks++;
    }
    if (looks < looksMax) this.#from = null;
  }

  /** Logs that their regions write no more, and whether these are out still: then more of them may come. */
  #lostLogs(): Map<ReplicaId, boolean> {
    const { header, regions } = this.#partition.state;
    const { region: own } = this.#partition.turn.options;
    const lost: Map<ReplicaId, boolean> = new Map();
    for (const [origin, { region, ended, endedAt }] of header.origins) {
      if (origin === header.origin) continue;
      const isOut = regions.isOut(region);
      if (isOut || ended || endedAt !== null || region === own) lost.set(origin, isOut);
    }
    return lost;
  }

  /** False: the log takes nothing now. */
  #end(key: string, value: Value): boolean {
    const { turn, proposals } = this.#partition;
    this.#ender ??= {
      client: ownClient(turn),
      replica: replicaId(Number.parseInt(randomHex(turn.options.random, 6), 16)),
      sequence: 0,
    };
    const { client, replica } = this.#ender;
    const sequence = this.#ender.sequence + 1;
    const base = valueStamp(value);
    const stamp = stampAfter(base, 0, replicaId(0));
    const op = prepareOperation(value, { type: 'delete' }, { dot: { replica, sequence }, stamp });
    if (op === null) return true;
    const id = { client, sequence, answeredBelow: sequence };
    if (!proposals.add(commandBytes({ kind: 'promote', id, write: { key, op, base } }), null)) return false;
    this.#ender.sequence = sequence;
    return true;
  }
}
