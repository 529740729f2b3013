import { ByteReader, ByteWriter, type ClientId, type NodeId, type PartitionId, type ReplicaId } from '@skerry/base';
import { compareDots, compareStamps, type Dot } from '@skerry/crdt';
import { BySequence } from '../turn/by-sequence.ts';
import { pendingKeys, type PendingKeys } from '../store/keys.ts';
import { commandIdOf, type CommandId } from '../state/command-id.ts';
import { encodeCommand, type Command } from '../state/command.ts';
import { copyOfPending, decodePending, type PendingWrite } from '../state/promotion/pending-write.ts';
import type { Promotion } from '../state/promotion/promotion.ts';
import type { Turn } from '../turn/turn.ts';
import type { Asking } from '../turn/asking.ts';
import type { Answer, Idempotency } from '@skerry/api';

/** What one turn brought: one record, which goes with the last of its writes. */
interface Pack {
  readonly key: string;
  /** The record; empty until the turn is over. */
  bytes: Uint8Array;
  /** Writes of it that are not settled. */
  left: number;
}

/** The pack of the turn at hand. */
interface OpenPack {
  readonly pack: Pack;
  readonly writer: ByteWriter;
  readonly writes: Held[];
  readonly acknowledgements: Acknowledgement[];
}

/** A client waits for its write to be durable here, and at `copies` nodes in all. */
export interface WriteHeld {
  readonly kind: 'writeHeld';
  readonly held: Held;
  readonly copies: number;
  readonly timeoutMs: number | null;
  readonly asking: Asking;
  /** The answer, if it had to be made when the write was accepted. */
  readonly early: Extract<Answer, { kind: 'key' }> | null;
}

/** A client has retried a write that is committed, and waits for it to be durable at `copies` replicas. */
export interface WriteSettled extends Pick<WriteHeld, 'copies' | 'timeoutMs' | 'asking'> {
  readonly kind: 'writeSettled';
  readonly answer: Answer;
  /** null: the first attempt was not a quorum-less write, or was rejected. */
  readonly dot: Dot | null;
}

/** What tells somebody that a write without a quorum is safe here. */
export type Acknowledgement =
  | WriteHeld
  | WriteSettled
  | { readonly kind: 'pushHeld' | 'commitHeld'; readonly from: NodeId; readonly dots: readonly Dot[] }
  | { readonly kind: 'repairHeld'; readonly done: () => void };

/** A pack is in the batch, with who waits for it. */
export interface PackWritten {
  readonly kind: 'packWritten';
  readonly writes: readonly Held[];
  readonly acknowledgements: readonly Acknowledgement[];
}

type AfterDisk = (effect: PackWritten | Acknowledgement) => void;

export class Held implements PendingWrite {
  readonly write: Promotion;
  readonly client: ClientId;
  readonly sequence: number;
  readonly idempotency: Idempotency | undefined;
  readonly origin: NodeId;
  /** When this node got it; monotonic clock, 0 after a restart. */
  readonly heldSinceMs: number;
  readonly pack: Pack;
  /** Where in the pack the command stands. */
  readonly start: number;
  readonly end: number;
  /**
   * False while the write is not on this node's disk: nobody may learn of it here yet. After a crash the dot of one that this
   * node accepted would name another write.
   */
  durable: boolean;
  /** It is settled; this node holds it no more. */
  released = false;
  /** When it was last handed to a leader; null: not since the leader changed. */
  promotionSentMs: number | null = null;
  /** Nodes that said they hold it durably; null: none. */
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

  /** Once the turn that brought it is over. */
  get command(): Uint8Array {
    return this.pack.bytes.subarray(this.start, this.end);
  }

  /** Of the write in memory and in a message, about. */
  get bytes(): number {
    return 192 + this.write.key.length + this.end - this.start;
  }

  /** How many other nodes hold it, as far as is known. */
  get holderCount(): number {
    return this.#holders?.size ?? 0;
  }

  isHeldBy(node: NodeId): boolean {
    return this.#holders?.has(node) === true;
  }

  addHolder(node: NodeId): void {
    this.#holders ??= new Set();
    this.#holders.add(node);
  }
}

interface OfKey {
  /** In order of stamp. */
  readonly held: Held[];
  /** How many of them write something else than a register. */
  typed: number;
  /** How many were accepted by other nodes. */
  foreign: number;
}

/** A pack is cut here: what is settled of it stays on the disk until all of it is. */
const packBytesMax = 256 * 1_024;
const noneHeld: readonly Held[] = [];

/** The pending writes of one partition: durable records, all of them indexed in memory (their number is limited). */
export class PendingWrites {
  readonly #keys: PendingKeys;
  readonly #partition: PartitionId;
  readonly #turn: Turn;
  readonly #afterDisk: AfterDisk;
  /** By replica and sequence; of each replica in the order in which they came. */
  readonly #byDot: Map<ReplicaId, Map<number, Held>> = new Map();
  readonly #byKey: Map<string, OfKey> = new Map();
  readonly #byWrite: BySequence<Held> = new BySequence();
  /** By the name of the idempotency key. Of several attempts, the first that arrived. */
  readonly #byIdempotency: Map<string, Held> = new Map();
  /** Accepted by other nodes. */
  readonly #foreign: Set<Held> = new Set();
  /** Two copies of one write were held at once, since there was last nothing. */
  #hasCopies = false;
  #count = 0;
  #bytes = 0;
  #open: OpenPack | null = null;
  #nextPack = 1;
  #packBytes = 0;

  constructor(partition: PartitionId, turn: Turn, afterDisk: AfterDisk) {
    this.#keys = pendingKeys(partition);
    this.#partition = partition;
    this.#turn = turn;
    this.#afterDisk = afterDisk;
    const found: Held[] = [];
    for (const { key, value } of turn.store.scan({ from: this.#keys.from, to: this.#keys.to })) {
      this.#nextPack = this.#keys.numberOf(key) + 1;
      found.push(...heldOf({ key, bytes: value.slice(), left: 0 }));
    }
    found.sort((a, b) => compareDots(a.write.op.dot, b.write.op.dot));
    for (const held of found) if (this.find(held.write.op.dot) === null) this.#index(held);
    for (const { pack } of found) if (pack.left === 0) turn.store.deferDelete(pack.key);
  }

  get count(): number {
    return this.#count;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** No more can be held. */
  isFull(limits: { readonly pendingCountMax: number; readonly pendingBytesMax: number }): boolean {
    return this.#count >= limits.pendingCountMax || this.#bytes >= limits.pendingBytesMax;
  }

  /** In no particular order across origins; in dot order for each. */
  *all(): Generator<Held, void, undefined> {
    for (const ofReplica of this.#byDot.values()) yield* ofReplica.values();
  }

  /** Those that other nodes accepted. */
  foreign(): ReadonlySet<Held> {
    return this.#foreign;
  }

  /** In order of stamp. */
  ofKey(key: string): readonly Held[] {
    return this.#byKey.get(key)?.held ?? noneHeld;
  }

  ofKeys(keys: readonly string[]): readonly Held[] {
    return keys.flatMap((key) => this.ofKey(key));
  }

  /** True if one of the key was accepted by another node. */
  isForeign(key: string): boolean {
    return (this.#byKey.get(key)?.foreign ?? 0) > 0;
  }

  /** True if the last of the key is all that counts of them: they write registers, each another one. */
  isLastOnly(key: string): boolean {
    return !this.#hasCopies && this.#byKey.get(key)?.typed === 0;
  }

  keysWith(prefix: string): string[] {
    return Array.from(this.#byKey.keys()).filter((key) => key.startsWith(prefix));
  }

  find({ replica, sequence }: Dot): Held | null {
    return this.#byDot.get(replica)?.get(sequence) ?? null;
  }

  /** The copy of a retried write, if this node accepted it before. */
  findWrite(client: ClientId, sequence: number): Held | null {
    return this.#byWrite.get({ client, sequence }) ?? null;
  }

  /** An earlier attempt with this idempotency key, which any node may have accepted. */
  findAttempt({ name }: Idempotency): Held | null {
    return this.#byIdempotency.get(name) ?? null;
  }

  /** Holds a write of this node, whose dot is new, from now on; its record enters the next batch. */
  hold(pending: Omit<PendingWrite, 'command'> & CommandId): Held {
    return this.#hold(pending, { kind: 'promote', id: commandIdOf(pending), write: pending.write });
  }

  /** The same for one that another node sent; the message it came in is not kept. */
  holdReceived(received: PendingWrite): Held {
    const known = this.find(received.write.op.dot);
    if (known !== null) return known;
    const pending = copyOfPending(received);
    return this.#hold(pending, pending.command);
  }

  /** Both halves of a split hold all that the whole held. What is on the disk there counts as being so here: a crash undoes the split, too. */
  inherit(whole: PendingWrites): void {
    whole.flush();
    for (const held of whole.all()) this.holdReceived(held).durable = held.durable;
    this.flush();
  }

  /** It is given once all that is held is durable. */
  acknowledge(acknowledgement: Acknowledgement): void {
    if (this.#open === null) this.#afterDisk(acknowledgement);
    else this.#open.acknowledgements.push(acknowledgement);
  }

  /** Puts what the turn brought into its batch. */
  flush(): void {
    const open = this.#open;
    if (open === null) return;
    this.#open = null;
    const { pack, writes, acknowledgements } = open;
    pack.bytes = open.writer.finish();
    this.#packBytes = pack.bytes.length;
    // What is settled by now need not be kept; those who wait for it wait for the rest of the batch.
    if (pack.left > 0) this.#turn.store.put(pack.key, pack.bytes);
    this.#afterDisk({ kind: 'packWritten', writes, acknowledgements });
  }

  /** Lets go of a settled write. The record goes with the applied state that settled the last of its pack, not before. */
  release(dot: Dot): Held | null {
    const ofReplica = this.#byDot.get(dot.replica);
    const held = ofReplica?.get(dot.sequence);
    if (ofReplica === undefined || held === undefined) return null;
    ofReplica.delete(dot.sequence);
    if (ofReplica.size === 0) this.#byDot.delete(dot.replica);
    held.released = true;
    this.#count--;
    this.#bytes -= held.bytes;
    this.#releaseOfKey(held);
    if (this.#byWrite.get(held) === held) this.#byWrite.delete(held);
    if (held.idempotency !== undefined && this.findAttempt(held.idempotency) === held)
      this.#byIdempotency.delete(held.idempotency.name);
    this.#foreign.delete(held);
    if (this.#count === 0) this.#hasCopies = false;
    held.pack.left--;
    if (held.pack.left === 0 && held.pack.bytes.length > 0) this.#turn.store.deferDelete(held.pack.key);
    return held;
  }

  #hold(pending: Omit<PendingWrite, 'command'>, command: Command | Uint8Array): Held {
    if (this.#open !== null && this.#open.writer.length >= packBytesMax) this.flush();
    const { pack, writer, writes } = (this.#open ??= {
      pack: { key: this.#keys.pack(this.#nextPack++), bytes: new Uint8Array(0), left: 0 },
      writer: new ByteWriter(this.#packBytes),
      writes: [],
      acknowledgements: [],
    });
    writer.text(pending.origin);
    const start = writer.length;
    if (command instanceof Uint8Array) writer.raw(command);
    else encodeCommand(writer, command);
    const heldSinceMs = this.#turn.now.monoMs;
    const held = new Held(pending, { pack, start, end: writer.length, durable: false, heldSinceMs });
    writes.push(held);
    this.#turn.schedule.wake(this.#partition);
    this.#index(held);
    return held;
  }

  #index(held: Held): void {
    const { key, op } = held.write;
    held.pack.left++;
    this.#count++;
    this.#bytes += held.bytes;
    let ofReplica = this.#byDot.get(op.dot.replica);
    if (ofReplica === undefined) this.#byDot.set(op.dot.replica, (ofReplica = new Map()));
    ofReplica.set(op.dot.sequence, held);
    let ofKey = this.#byKey.get(key);
    if (ofKey === undefined) this.#byKey.set(key, (ofKey = { held: [held], typed: 0, foreign: 0 }));
    else {
      let at = ofKey.held.length;
      while (at > 0 && compareStamps((ofKey.held[at - 1] as Held).write.op.stamp, op.stamp) > 0) at--;
      ofKey.held.splice(at, 0, held);
    }
    if (op.body.type !== 'register') ofKey.typed++;
    if (held.origin !== this.#turn.options.node) {
      ofKey.foreign++;
      this.#foreign.add(held);
    }
    if (this.#byWrite.get(held) !== undefined) this.#hasCopies = true;
    this.#byWrite.set(held, held);
    if (held.idempotency === undefined) return;
    if (this.findAttempt(held.idempotency) === null) this.#byIdempotency.set(held.idempotency.name, held);
    else this.#hasCopies = true;
  }

  #releaseOfKey(held: Held): void {
    const { key, op } = held.write;
    const ofKey = this.#byKey.get(key);
    if (ofKey === undefined) return;
    if (ofKey.held.length === 1) {
      this.#byKey.delete(key);
      return;
    }
    if (ofKey.held[0] === held) ofKey.held.shift();
    else ofKey.held.splice(ofKey.held.indexOf(held), 1);
    if (op.body.type !== 'register') ofKey.typed--;
    if (held.origin !== this.#turn.options.node) ofKey.foreign--;
  }
}

/** What stands in a record. */
function heldOf(pack: Pack): Held[] {
  const reader = new ByteReader(pack.bytes);
  const held: Held[] = [];
  while (reader.remaining > 0) {
    const pending = decodePending(reader);
    const end = reader.offset;
    held.push(new Held(pending, { pack, start: end - pending.command.length, end, durable: true, heldSinceMs: 0 }));
  }
  return held;
}
