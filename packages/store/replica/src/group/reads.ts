import { Fifo } from '@skerry/base';
import type { LogIndex, Raft } from '@skerry/raft';

/** A read that waits until this node has applied everything that was committed when the read arrived. */
export interface WaitingRead {
  /** Responds from the applied state. */
  readonly serve: () => void;
  readonly isOpen: () => boolean;
}

interface Round {
  readonly context: number;
  reads: WaitingRead[];
}

/** The number of reads served between two checks of the time. The largest values take a millisecond or two each. */
const readsPerTimeCheck = 8;
/** Raft keeps a round until it has a response. Beyond this many, reads wait and share the next one. */
const roundsMax = 1_024;

/**
 * Serves a partition's linearizable reads through ReadIndex (Raft thesis, section 6.4). All reads of a turn share one
 * round.
 */
export class ReadIndexQueue {
  readonly #raft: Raft;
  #queue: WaitingRead[] = [];
  /** The open rounds, usually few, ordered by context. `NumberTable` explains why this is not a Map. */
  #rounds: Round[] = [];
  /** Reads whose index is known and not yet applied, in order of index. */
  #ready: { readonly index: LogIndex; readonly reads: Fifo<WaitingRead> }[] = [];
  #isBehind = false;
  #nextContext = 1;
  /** True after a round has failed. The retry waits for the next tick. */
  #isBackingOff = false;

  constructor(raft: Raft) {
    this.#raft = raft;
  }

  add(read: WaitingRead): void {
    this.#queue.push(read);
  }

  get waitingCount(): number {
    let count = this.#queue.length;
    for (const round of this.#rounds) count += round.reads.length;
    for (const { reads } of this.#ready) count += reads.size;
    return count;
  }

  /** Drops cancelled reads, which would otherwise accumulate while there is no leader. */
  prune(): void {
    this.#queue = this.#queue.filter((read) => read.isOpen());
    for (const round of this.#rounds) round.reads = round.reads.filter((read) => read.isOpen());
  }

  tick(): void {
    this.#isBackingOff = false;
  }

  /** Requeues the open rounds, which may never complete after a leader change. */
  restart(): void {
    for (const { reads } of this.#rounds) this.#queue.push(...reads);
    this.#rounds = [];
    this.#isBackingOff = false;
  }

  /** Requests a read index if reads are waiting and a leader is known. */
  ask(hasLeader: boolean): void {
    if (!hasLeader || this.#isBackingOff || this.#queue.length === 0 || this.#rounds.length >= roundsMax) return;
    const reads = this.#queue.filter((read) => read.isOpen());
    this.#queue = [];
    if (reads.length === 0) return;
    const context = this.#nextContext++;
    this.#rounds.push({ context, reads });
    this.#raft.readIndex(context);
  }

  onReadIndex(context: number, index: LogIndex | null): void {
    const position = this.#rounds.findIndex((each) => each.context === context);
    const [round] = position < 0 ? [] : this.#rounds.splice(position, 1);
    if (round === undefined) return;
    if (index === null) {
      this.#queue.push(...round.reads);
      this.#isBackingOff = true;
      return;
    }
    const reads = new Fifo<WaitingRead>();
    for (const read of round.reads) reads.push(read);
    let at = this.#ready.length;
    while (at > 0 && (this.#ready[at - 1] as { index: number }).index > index) at--;
    this.#ready.splice(at, 0, { index, reads });
  }

  /** True if reads were ready but the turn ran out of time. */
  get isBehind(): boolean {
    return this.#isBehind;
  }

  /** Serves the reads whose read index is at most `index`: at least `readsPerTimeCheck`, and more while there is time. */
  serve(index: number, hasTime: () => boolean): void {
    let served = 0;
    for (let next = this.#ready[0]; next !== undefined && next.index <= index; next = this.#ready[0]) {
      for (let read = next.reads.peek(); read !== undefined; read = next.reads.peek()) {
        this.#isBehind = served === readsPerTimeCheck && !hasTime();
        if (this.#isBehind) return;
        next.reads.shift();
        if (!read.isOpen()) continue;
        served = (served % readsPerTimeCheck) + 1;
        read.serve();
      }
      this.#ready.shift();
    }
    this.#isBehind = false;
  }
}
