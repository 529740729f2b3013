import { ByteReader, ByteWriter, type ClientId, type NodeId, type PartitionId, type ReplicaId } from '@skerry/base';
import { compareDots, compareStamps, type Dot } from '@skerry/crdt';
import { ClientSequenceMap } from '../node/client-sequence-map.ts';
import { pendingKeys, type PendingKeys } from '../store/keys.ts';
import { commandIdOf, type CommandId } from '../state/retries/command-id.ts';
import { encodeCommand, type Command } from '../state/command.ts';
import { copyOfPending, decodePending, type PendingWrite } from '../state/offline/pending-write.ts';
import type { Promotion } from '../state/offline/promotion.ts';
import type { NodeContext } from '../node/node-context.ts';
import type { Responder } from '../node/responder.ts';
import type { Answer, Idempotency } from '@skerry/api';

/** One storage record with the pending writes of one turn. It is deleted when the last of them is settled. */
interface Pack {
  readonly key: string;
  /** The encoded record, which is empty until the turn ends. */
  bytes: Uint8Array;
  /** The number of its writes that are not settled. */
  unsettledCount: number;
}

/** The pack that the current turn is filling. */
interface OpenPack {
  readonly pack: Pack;
  readonly writer: ByteWriter;
  readonly writes: HeldWrite[];
  readonly acknowledgements: Acknowledgement[];
}

/** A client waits for its write to be durable on this node, and on `copies` replicas in total. */
export interface WriteHeld {
  readonly kind: 'writeHeld';
  readonly held: HeldWrite;
  readonly copies: number;
  readonly timeoutMs: number | null;
  readonly responder: Responder;
  /** The response, if it had to be computed when the write was accepted. */
  readonly early: Extract<Answer, { kind: 'key' }> | null;
}

/** A client has retried a write that is committed, and waits for it to be durable at `copies` replicas. */
export interface WriteSettled extends Pick<WriteHeld, 'copies' | 'timeoutMs' | 'responder'> {
  readonly kind: 'writeSettled';
  readonly answer: Answer;
  /** The write's dot, or null if the first attempt was rejected or was not a quorum-less write. */
  readonly dot: Dot | null;
}

/** A confirmation to a client or peer that a quorum-less write is durable on this node. */
export type Acknowledgement =
  | WriteHeld
  | WriteSettled
  | { readonly kind: 'pushHeld' | 'commitHeld'; readonly from: NodeId; readonly dots: readonly Dot[] }
  | { readonly kind: 'repairHeld'; readonly done: () => void };

/** A pack is durable, so the acknowledgements that waited for it can be sent. */
export interface PackWritten {
  readonly kind: 'packWritten';
  readonly writes: readonly HeldWrite[];
  readonly acknowledgements: readonly Acknowledgement[];
}

type AfterDisk = (effect: PackWritten | Acknowledgement) => void;

/** A pending write that this node stores (*holds*), with its progress toward replication and promotion. */
export class HeldWrite implements PendingWrite {
  readonly write: Promotion;
  readonly client: ClientId;
  readonly sequence: number;
  readonly idempotency: Idempotency | undefined;
  readonly origin: NodeId;
  /** The monotonic time at which this node received the write, or 0 after a restart. */
  readonly heldSinceMs: number;
  readonly pack: Pack;
  /** The byte range of the command within the pack. */
  readonly start: number;
  readonly end: number;
  /**
   * False until the write is on this node's disk. It must stay invisible until then, because after a crash this node
   * could reuse its dot for a different write.
   */
  durable: boolean;
  /** True once the write is settled and no longer stored here. */
  released = false;
  /** When the write was last sent to a leader, or null if it has not been sent to the current leader. */
  promotionSentMs: number | null = null;
  /** The nodes that have confirmed storing the write durably, or null if there are none. */
  #holders: Set<NodeId> | null = null;

  constructor(
    { write, client, sequence, idempotency, origin }: Omit<PendingWrite, 'command'>,
    place: { pack: Pack; start: number; end: number; durable: boolean; heldSinceMs: number },
  ) {
    this.write = write;
    this.client = client;
    this.sequence = sequence;
    this.idempotency = idempotency;
    this.origin = origin;
    this.heldSinceMs = place.heldSinceMs;
    this.pack = place.pack;
    this.start = place.start;
    this.end = place.end;
    this.durable = place.durable;
  }

  /** The encoded command. It is available once the pack has been flushed. */
  get command(): Uint8Array {
    return this.pack.bytes.subarray(this.start, this.end);
  }

  /** The approximate size of the write in memory and in a message. */
  get bytes(): number {
    return 192 + this.write.key.length + this.end - this.start;
  }

  isHeldBy(node: NodeId): boolean {
    return this.#holders?.has(node) === true;
  }

  addHolder(node: NodeId): void {
    this.#holders ??= new Set();
    this.#holders.add(node);
  }
}

interface KeyPendingWrites {
  /** Ordered by timestamp. */
  readonly held: HeldWrite[];
  /** The number of these writes that are not register writes. */
  nonRegisterCount: number;
  /** The number of these writes that other nodes accepted. */
  foreignCount: number;
}

/** A new pack starts at this size, because settled writes stay on disk until their whole pack is settled. */
const packBytesMax = 256 * 1_024;
const noneHeld: readonly HeldWrite[] = [];

/**
 * The pending writes of one partition: quorum-less writes that are not in the Raft log yet. Each is identified by a
 * *dot* (writer ID and sequence number). *Promotion* proposes a write to the log, and the write is *settled* once this
 * replica has applied the outcome. Pending writes are stored durably, and are all indexed in memory, because their
 * number is limited.
 */
export class PendingWrites {
  readonly #keys: PendingKeys;
  readonly #partition: PartitionId;
  readonly #nodeContext: NodeContext;
  readonly #afterDisk: AfterDisk;
  /** By writer ID and sequence number. Each writer's writes are in arrival order. */
  readonly #byDot: Map<ReplicaId, Map<number, HeldWrite>> = new Map();
  readonly #byKey: Map<string, KeyPendingWrites> = new Map();
  readonly #byClientSequence: ClientSequenceMap<HeldWrite> = new ClientSequenceMap();
  /** The first attempt that arrived for each idempotency key. */
  readonly #byIdempotency: Map<string, HeldWrite> = new Map();
  /** The writes that other nodes accepted. */
  readonly #foreign: Set<HeldWrite> = new Set();
  /** True if duplicates of one write have been stored together since the set was last empty. */
  #hasDuplicates = false;
  #count = 0;
  #bytes = 0;
  #openPack: OpenPack | null = null;
  #nextPack = 1;
  #lastPackBytes = 0;

  constructor(partition: PartitionId, nodeContext: NodeContext, afterDisk: AfterDisk) {
    this.#keys = pendingKeys(partition);
    this.#partition = partition;
    this.#nodeContext = nodeContext;
    this.#afterDisk = afterDisk;
    const found: HeldWrite[] = [];
    for (const { key, value } of nodeContext.store.scan({ from: this.#keys.from, to: this.#keys.to })) {
      this.#nextPack = this.#keys.numberOf(key) + 1;
      found.push(...decodePack({ key, bytes: value.slice(), unsettledCount: 0 }));
    }
    found.sort((a, b) => compareDots(a.write.op.dot, b.write.op.dot));
    for (const held of found) if (this.find(held.write.op.dot) === null) this.#index(held);
    for (const { pack } of found) if (pack.unsettledCount === 0) nodeContext.store.deferDelete(pack.key);
  }

  get count(): number {
    return this.#count;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** True if no more pending writes can be accepted. */
  isFull(limits: { readonly pendingCountMax: number; readonly pendingBytesMax: number }): boolean {
    return this.#count >= limits.pendingCountMax || this.#bytes >= limits.pendingBytesMax;
  }

  /** Yields each writer's writes in dot order. The order across writers is unspecified. */
  *all(): Generator<HeldWrite, void, undefined> {
    for (const ofWriter of this.#byDot.values()) yield* ofWriter.values();
  }

  /** The writes that other nodes accepted. */
  foreign(): ReadonlySet<HeldWrite> {
    return this.#foreign;
  }

  /** The key's pending writes, ordered by timestamp. */
  ofKey(key: string): readonly HeldWrite[] {
    return this.#byKey.get(key)?.held ?? noneHeld;
  }

  ofKeys(keys: readonly string[]): readonly HeldWrite[] {
    return keys.flatMap((key) => this.ofKey(key));
  }

  /** True if another node accepted one of the key's pending writes. */
  hasForeignWrite(key: string): boolean {
    return (this.#byKey.get(key)?.foreignCount ?? 0) > 0;
  }

  /** True if only the key's last pending write matters, because all are register writes and none is a duplicate. */
  isLastWriteSufficient(key: string): boolean {
    return !this.#hasDuplicates && this.#byKey.get(key)?.nonRegisterCount === 0;
  }

  keysWithPrefix(prefix: string): string[] {
    return Array.from(this.#byKey.keys()).filter((key) => key.startsWith(prefix));
  }

  find({ replica, sequence }: Dot): HeldWrite | null {
    return this.#byDot.get(replica)?.get(sequence) ?? null;
  }

  /** The highest sequence number among a writer's pending writes, or 0. */
  lastOf(replica: ReplicaId): number {
    let last = 0;
    for (const sequence of this.#byDot.get(replica)?.keys() ?? []) last = Math.max(last, sequence);
    return last;
  }

  /** The earlier attempt of a retried write, if this node has it. */
  findWrite(client: ClientId, sequence: number): HeldWrite | null {
    return this.#byClientSequence.get({ client, sequence }) ?? null;
  }

  /** An earlier attempt with this idempotency key, which any node may have accepted. */
  findByIdempotencyKey({ name }: Idempotency): HeldWrite | null {
    return this.#byIdempotency.get(name) ?? null;
  }

  /** Adds a write that this node accepted, which must have a new dot. Its record joins the next storage batch. */
  hold(pending: Omit<PendingWrite, 'command'> & CommandId): HeldWrite {
    return this.#hold(pending, { kind: 'promote', id: commandIdOf(pending), write: pending.write });
  }

  /** Adds a write that another node sent. The write is copied, so that its message can be freed. */
  holdReceived(received: PendingWrite): HeldWrite {
    const known = this.find(received.write.op.dot);
    if (known !== null) return known;
    const pending = copyOfPending(received);
    return this.#hold(pending, pending.command);
  }

  /**
   * Copies the pending writes of the partition that split, so that both halves have them all. Durable writes stay
   * durable, because a crash would undo the split too.
   */
  inherit(parent: PendingWrites): void {
    parent.flush();
    for (const held of parent.all()) this.holdReceived(held).durable = held.durable;
    this.flush();
  }

  /** Sends the acknowledgement once all current pending writes are durable. */
  acknowledgeWhenDurable(acknowledgement: Acknowledgement): void {
    if (this.#openPack === null) this.#afterDisk(acknowledgement);
    else this.#openPack.acknowledgements.push(acknowledgement);
  }

  /** Adds the open pack to the turn's storage batch. */
  flush(): void {
    const open = this.#openPack;
    if (open === null) return;
    this.#openPack = null;
    const { pack, writes, acknowledgements } = open;
    pack.bytes = open.writer.finish();
    this.#lastPackBytes = pack.bytes.length;
    // A pack that is already settled need not be stored. Its acknowledgements still wait for the rest of the batch.
    if (pack.unsettledCount > 0) this.#nodeContext.store.put(pack.key, pack.bytes);
    this.#afterDisk({ kind: 'packWritten', writes, acknowledgements });
  }

  /**
   * Removes a settled write. A pack's record is deleted only together with the applied state that settled its last
   * write.
   */
  release(dot: Dot): HeldWrite | null {
    const ofWriter = this.#byDot.get(dot.replica);
    const held = ofWriter?.get(dot.sequence);
    if (ofWriter === undefined || held === undefined) return null;
    ofWriter.delete(dot.sequence);
    if (ofWriter.size === 0) this.#byDot.delete(dot.replica);
    held.released = true;
    this.#count--;
    this.#bytes -= held.bytes;
    this.#releaseOfKey(held);
    if (this.#byClientSequence.get(held) === held) this.#byClientSequence.delete(held);
    if (held.idempotency !== undefined && this.findByIdempotencyKey(held.idempotency) === held)
      this.#byIdempotency.delete(held.idempotency.name);
    this.#foreign.delete(held);
    if (this.#count === 0) this.#hasDuplicates = false;
    held.pack.unsettledCount--;
    if (held.pack.unsettledCount === 0 && held.pack.bytes.length > 0)
      this.#nodeContext.store.deferDelete(held.pack.key);
    return held;
  }

  #hold(pending: Omit<PendingWrite, 'command'>, command: Command | Uint8Array): HeldWrite {
    if (this.#openPack !== null && this.#openPack.writer.length >= packBytesMax) this.flush();
    const { pack, writer, writes } = (this.#openPack ??= {
      pack: { key: this.#keys.pack(this.#nextPack++), bytes: new Uint8Array(0), unsettledCount: 0 },
      writer: new ByteWriter(this.#lastPackBytes),
      writes: [],
      acknowledgements: [],
    });
    writer.text(pending.origin);
    const start = writer.length;
    if (command instanceof Uint8Array) writer.raw(command);
    else encodeCommand(writer, command);
    const heldSinceMs = this.#nodeContext.now.monoMs;
    const held = new HeldWrite(pending, { pack, start, end: writer.length, durable: false, heldSinceMs });
    writes.push(held);
    this.#nodeContext.schedule.markBusy(this.#partition);
    this.#index(held);
    return held;
  }

  #index(held: HeldWrite): void {
    const { key, op } = held.write;
    held.pack.unsettledCount++;
    this.#count++;
    this.#bytes += held.bytes;
    let ofWriter = this.#byDot.get(op.dot.replica);
    if (ofWriter === undefined) this.#byDot.set(op.dot.replica, (ofWriter = new Map()));
    ofWriter.set(op.dot.sequence, held);
    let ofKey = this.#byKey.get(key);
    if (ofKey === undefined) this.#byKey.set(key, (ofKey = { held: [held], nonRegisterCount: 0, foreignCount: 0 }));
    else {
      let at = ofKey.held.length;
      while (at > 0 && compareStamps((ofKey.held[at - 1] as HeldWrite).write.op.stamp, op.stamp) > 0) at--;
      ofKey.held.splice(at, 0, held);
    }
    if (op.body.type !== 'register') ofKey.nonRegisterCount++;
    if (held.origin !== this.#nodeContext.options.node) {
      ofKey.foreignCount++;
      this.#foreign.add(held);
    }
    if (this.#byClientSequence.get(held) !== undefined) this.#hasDuplicates = true;
    this.#byClientSequence.set(held, held);
    if (held.idempotency === undefined) return;
    if (this.findByIdempotencyKey(held.idempotency) === null) this.#byIdempotency.set(held.idempotency.name, held);
    else this.#hasDuplicates = true;
  }

  #releaseOfKey(held: HeldWrite): void {
    const { key, op } = held.write;
    const ofKey = this.#byKey.get(key);
    if (ofKey === undefined) return;
    if (ofKey.held.length === 1) {
      this.#byKey.delete(key);
      return;
    }
    if (ofKey.held[0] === held) ofKey.held.shift();
    else ofKey.held.splice(ofKey.held.indexOf(held), 1);
    if (op.body.type !== 'register') ofKey.nonRegisterCount--;
    if (held.origin !== this.#nodeContext.options.node) ofKey.foreignCount--;
  }
}

/** Decodes the writes of a stored pack. */
function decodePack(pack: Pack): HeldWrite[] {
  const reader = new ByteReader(pack.bytes);
  const held: HeldWrite[] = [];
  while (reader.remaining > 0) {
    const pending = decodePending(reader);
    const end = reader.offset;
    held.push(
      new HeldWrite(pending, { pack, start: end - pending.command.length, end, durable: true, heldSinceMs: 0 }),
    );
  }
  return held;
}
