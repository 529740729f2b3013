import { applyOperation, type Value } from '@skerry/crdt';
import type { HeldWrite, PendingWrites } from './pending.ts';
import type { ReadAhead } from './read-ahead.ts';
import { nameOf } from '../state/promotion/duplicate-writes.ts';
import type { StateMachine } from '../state/state-machine.ts';

interface Parts {
  readonly pending: PendingWrites;
  readonly readAhead: ReadAhead;
  /** Replaced when a snapshot is installed. */
  readonly state: StateMachine;
}

/** A cached view, with the inputs from which it was computed. */
interface CachedView {
  /** The value from `ReadAhead`, or undefined if it had none. */
  readonly ahead: Value | null | undefined;
  /** The pending writes that are merged into `view`. */
  readonly held: HeldWrite[];
  view: Value | null;
  /** The deduplication keys of `held`. */
  readonly names: Set<string>;
}

/** The maximum number of cached views. */
const keptMax = 64;

/**
 * Computes a key's local view: the committed value merged with this node's pending writes, or null if there is neither.
 * Every quorum-less write needs the view, so views are cached until an entry is applied, and later writes are merged
 * into them incrementally.
 */
export class LocalViews {
  readonly #parts: Parts;
  readonly #cache: Map<string, CachedView> = new Map();
  /** The state and applied index for which the cache is valid. */
  #keptOf: { readonly state: StateMachine; readonly applied: number } | null = null;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** The view with all pending writes, including those that are not durable yet. */
  local(key: string): Value | null {
    const { pending, readAhead, state } = this.#parts;
    if (this.#keptOf?.state !== state || this.#keptOf.applied !== state.applied) {
      this.#cache.clear();
      this.#keptOf = { state, applied: state.applied };
    }
    const held = pending.ofKey(key);
    const made = this.#cache.get(key);
    const isOfSame = made !== undefined && made.ahead === readAhead.find(key, state.applied);
    return isOfSame && this.#extend(made, held) ? made.view : this.#compute(key, held, true);
  }

  /**
   * The view for clients, with durable writes only. After a crash, the dot of a lost write is reused, so a causal
   * context that contained it would refer to a different write.
   */
  durable(key: string): Value | null {
    const held = this.#parts.pending.ofKey(key);
    return this.#compute(key, held.length === 0 ? held : held.filter(({ durable }) => durable), false);
  }

  #compute(key: string, held: readonly HeldWrite[], keep: boolean): Value | null {
    const { readAhead, state, pending } = this.#parts;
    const ahead = readAhead.find(key, state.applied);
    const committed = ahead === undefined ? (state.read(key)?.value ?? null) : ahead;
    const last = held.at(-1);
    if (last === undefined) return committed;
    const { context } = state.header;
    if (pending.isLastOnly(key) && state.copies.needsNoRewrite(last) && isRegisterOnly(committed))
      return applyOperation(committed, last.write.op, context).state;
    let view = committed;
    for (const op of state.copies.distinct(held, committed)) view = applyOperation(view, op, context).state;
    if (keep) {
      if (this.#cache.size >= keptMax) this.#cache.clear();
      this.#cache.set(key, { ahead, held: [...held], view, names: new Set(held.map(nameOf)) });
    }
    return view;
  }

  /** Merges newly added pending writes into a cached view. Returns false if the view must be recomputed. */
  #extend(made: CachedView, held: readonly HeldWrite[]): boolean {
    const { copies, header } = this.#parts.state;
    const known = made.held.length;
    if (held.length < known || held[0] !== made.held[0] || held[known - 1] !== made.held.at(-1)) return false;
    for (let at = known; at < held.length; at++) {
      const one = held[at] as HeldWrite;
      // A duplicate must count as the original write, which needs a full recomputation.
      if (made.names.has(nameOf(one)) || !copies.needsNoRewrite(one)) return false;
      made.view = applyOperation(made.view, one.write.op, header.context).state;
      made.names.add(nameOf(one));
      made.held.push(one);
    }
    return true;
  }
}

function isRegisterOnly(value: Value | null): boolean {
  return value === null || (value.parts.length === 1 && value.parts[0]?.type === 'register');
}
