import { ClientSequenceMap } from '../node/client-sequence-map.ts';
import type { Command, CommandId } from '../state/command.ts';
import type { CommandResult } from '../state/result.ts';

/** A consistent write that a client waits for on this node, until this node applies it or gives up. */
export interface WaitingWrite {
  readonly id: CommandId;
  /** The command, encoded for the log. For a ticket that is being resolved, this is its fence. */
  readonly command: Uint8Array;
  readonly keys: readonly string[];
  readonly isRenewal: boolean;
  /** The monotonic time at which the write was submitted. */
  readonly sinceMs: number;
  readonly needsSpace: boolean;
  readonly waiters: WriteWaiter[];
  /** True while the write waits for the pending writes of its keys to be promoted, or for an open global write. */
  awaitsPromotion: boolean;
  /**
   * How many times the write was proposed or sent to a leader without being rejected. If 0, it has reached no log
   * through this node.
   */
  sends: number;
  /** True if another node may already have put the write in a log. */
  retry: boolean;
  lastSentMs: number;
  /** The number of the last `forward` message that carried the write, or 0 if there was none or it was rejected. */
  lastForward: number;
  /** True while the write counts toward the bytes in flight to the leader. */
  inFlight: boolean;
  /**
   * True once a fence for the write has been requested. A fence is a command that makes the write fail unless the write
   * was applied first.
   */
  isFencing: boolean;
  /** True if one of the waiters resolves the write's ticket, and therefore needs a final outcome. */
  isResolving: boolean;
  /** Why this node has fenced the write before its deadline. The callers get this in place of `notApplied`. */
  refusal?: WriteOutcome;
}

export interface WriteRequest {
  readonly command: Extract<Command, { id: CommandId }>;
  /** Keys whose pending writes this node promotes first. */
  readonly keys: readonly string[];
  readonly retry: boolean;
  readonly timeoutMs: number | null;
  readonly waiter: WriteWaiter;
  /** If true, the write fails when the partition's disks fill up before it is sent. */
  readonly needsSpace?: boolean;
}

/** A caller that waits for the outcome of a write. */
export interface WriteWaiter {
  /** Receives the outcome of the write. It is called at most once, and only while `open` is true. */
  tell: (outcome: WriteOutcome) => void;
  open: boolean;
}

/** Delivers the outcome to a caller. Only the first outcome is delivered. */
export function tell(waiter: WriteWaiter, outcome: WriteOutcome): void {
  if (!waiter.open) return;
  waiter.open = false;
  waiter.tell(outcome);
}

/** The outcome of a write, as reported to its callers. */
export type WriteOutcome =
  | CommandResult
  /** The write never reached a log, and never will. */
  | { readonly kind: 'timedOut' }
  /** The write may be in a log, but its outcome cannot be determined now. */
  | { readonly kind: 'undecided' }
  /** This attempt would have cleared a hidden value, and has changed nothing. Another attempt may still be applied. */
  | { readonly kind: 'hidden' }
  /** The log had no room for the write, so it definitely has no effect. */
  | { readonly kind: 'overloaded' }
  /** The write depends on a global write that cannot be decided, and definitely has no effect. */
  | { readonly kind: 'noMajority'; readonly detail: string }
  /** The disks filled up before the write reached a log, so it definitely has no effect. */
  | { readonly kind: 'storageFull' };

/** Open writes of one partition, by (client, sequence). */
export class WaitingWrites {
  readonly #byId: ClientSequenceMap<WaitingWrite> = new ClientSequenceMap();
  /** The writes that are ready to be sent, in order. Writes that wait for a promotion are not included. */
  #queue: WaitingWrite[] = [];
  #bytesInFlight = 0;
  /** The writes that are renewals, oldest first. */
  readonly renewals: Set<WaitingWrite> = new Set();

  get size(): number {
    return this.#byId.size;
  }

  /** The number of writes that are ready to be sent to the leader. */
  get queuedCount(): number {
    return this.#queue.length;
  }

  /** The size of the writes that were sent to the leader and have no outcome yet. */
  get bytesInFlight(): number {
    return this.#bytesInFlight;
  }

  find(id: Pick<CommandId, 'client' | 'sequence'>): WaitingWrite | null {
    return this.#byId.get(id) ?? null;
  }

  add(write: WaitingWrite): void {
    this.#byId.set(write.id, write);
    if (write.isRenewal) this.renewals.add(write);
  }

  enqueue(write: WaitingWrite): void {
    this.#queue.push(write);
  }

  takeQueue(): WaitingWrite[] {
    const queue = this.#queue;
    this.#queue = [];
    return queue.filter((write) => this.#byId.get(write.id) === write);
  }

  /** Removes the write, and returns its callers so that they can be notified. */
  end(write: WaitingWrite): readonly WriteWaiter[] {
    this.remove(write);
    return write.waiters;
  }

  remove(write: WaitingWrite): void {
    this.clearInFlight(write);
    if (this.#byId.get(write.id) !== write) return;
    this.#byId.delete(write.id);
    if (write.isRenewal) this.renewals.delete(write);
  }

  /**
   * Marks the write as in flight. Returns false if that would take the bytes in flight above `bytesMax`; a sole write
   * is always allowed.
   */
  tryMarkInFlight(write: WaitingWrite, bytesMax: number): boolean {
    if (write.inFlight) return true;
    if (this.#bytesInFlight > 0 && this.#bytesInFlight + write.command.length > bytesMax) return false;
    write.inFlight = true;
    this.#bytesInFlight += write.command.length;
    return true;
  }

  clearInFlight(write: WaitingWrite): void {
    if (!write.inFlight) return;
    write.inFlight = false;
    this.#bytesInFlight -= write.command.length;
  }

  all(): Iterable<WaitingWrite> {
    return this.#byId.values();
  }
}
