import type { ClientRequest, RequestHandle } from '@skerry/replica';
import { keysNamedBy } from '../callers/named-keys.ts';

interface HeldWrite {
  readonly handle: RequestHandle;
  readonly keys: readonly string[];
  /** Null until the write's check has finished. See {@link HeldWrites.whenFirst}. */
  decide: (() => (() => void) | null) | null;
}

/**
 * The writes of one connection that are held back until a check (authorization or schema validation) has finished.
 * Later writes of the same keys wait behind them, because a client may send several writes of one key without waiting,
 * and relies on their order.
 */
export class HeldWrites {
  readonly #writes = new Map<RequestHandle, HeldWrite>();
  readonly #byKey = new Map<string, Set<HeldWrite>>();
  readonly #holdsQuorumless: boolean;

  /** A quorum-less write must not wait behind a check that needs a quorum. */
  constructor({ needsQuorum }: { readonly needsQuorum: boolean }) {
    this.#holdsQuorumless = !needsQuorum;
  }

  /** True if an earlier write of one of the request's keys is held. */
  blocks(request: ClientRequest): boolean {
    return this.#writes.size > 0 && this.#orderedKeys(request).some((key) => this.#byKey.has(key));
  }

  has(handle: RequestHandle): boolean {
    return this.#writes.has(handle);
  }

  hold(handle: RequestHandle, request: ClientRequest): void {
    const write = { handle, keys: this.#orderedKeys(request), decide: null };
    this.#writes.set(handle, write);
    for (const key of write.keys) this.#byKey.set(key, (this.#byKey.get(key) ?? new Set()).add(write));
  }

  /** Calls `send` once no earlier write of the same keys is held. */
  release(handle: RequestHandle, send: () => void): void {
    this.whenFirst(handle, () => send);
  }

  /**
   * Calls `decide` once no earlier write of the same keys is held. It returns the function that sends the write, or null to hold the write
   * until its {@link release}.
   */
  whenFirst(handle: RequestHandle, decide: () => (() => void) | null): void {
    const write = this.#writes.get(handle);
    if (write === undefined) return;
    write.decide = decide;
    this.#sendUnblocked([write]);
  }

  /** The write stays held, but neither waits for other writes nor delays them. */
  removeFromOrder(handle: RequestHandle): void {
    if (this.drop(handle)) this.#writes.set(handle, { handle, keys: [], decide: null });
  }

  /** Returns false if the write is not held. */
  drop(handle: RequestHandle): boolean {
    const write = this.#writes.get(handle);
    if (write !== undefined) this.#sendUnblocked(this.#remove(write));
    return write !== undefined;
  }

  #sendUnblocked(candidates: HeldWrite[]): void {
    for (const write of candidates) {
      const { handle, keys, decide } = write;
      if (decide === null || !this.#writes.has(handle) || keys.some((key) => this.#first(key) !== write)) continue;
      write.decide = null;
      const send = decide();
      if (send === null) continue;
      candidates.push(...this.#remove(write));
      send();
    }
  }

  /** Returns the writes that are now first for its keys. */
  #remove(write: HeldWrite): HeldWrite[] {
    this.#writes.delete(write.handle);
    return write.keys.flatMap((key) => {
      this.#byKey.get(key)?.delete(write);
      const next = this.#first(key);
      if (next === undefined) this.#byKey.delete(key);
      return next ?? [];
    });
  }

  #first(key: string): HeldWrite | undefined {
    const [first] = this.#byKey.get(key) ?? [];
    return first;
  }

  #orderedKeys({ operation, id }: ClientRequest): readonly string[] {
    const isQuorumless = 'consistent' in operation && !operation.consistent;
    return id === undefined || (isQuorumless && !this.#holdsQuorumless) ? [] : keysNamedBy(operation);
  }
}
