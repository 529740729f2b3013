import { applyOperation, deadlineOf, valueAsOf, type CausalContext, type Operation, type Value } from '@skerry/crdt';
import type { HeldWrite, PendingWrites } from './pending.ts';
import type { NewerRemoteValues } from './newer-remote-values.ts';
import { deduplicationKey } from '../state/offline/duplicate-writes.ts';
import type { StateMachine } from '../state/state-machine.ts';
import type { NodeContext } from '../node/node-context.ts';

interface Parts {
  readonly nodeContext: NodeContext;
  readonly pending: PendingWrites;
  readonly newerRemoteValues: NewerRemoteValues;
  /** Replaced when a snapshot is installed. */
  readonly state: StateMachine;
}

/** A cached view, with the inputs from which it was computed. */
interface CachedView {
  /** The value from `NewerRemoteValues`, or undefined if it had none. */
  readonly remoteValue: Value | null | undefined;
  /** The pending writes that are merged into `view`. */
  readonly held: HeldWrite[];
  view: Value | null;
  /** The deduplication keys of `held`. */
  readonly dedupKeys: Set<string>;
}

/** The maximum number of cached views. */
const cachedViewsMax = 64;

/**
 * Computes a key's local view: the committed value merged with this node's pending writes, or null if there is neither.
 * Every quorum-less write and local watch needs the view, so views are cached until an entry is applied, and later writes are merged
 * into them incrementally.
 */
export class LocalViews {
  readonly #parts: Parts;
  readonly #latest: Map<string, CachedView> = new Map();
  readonly #durable: Map<string, CachedView> = new Map();
  /** The state and applied index for which the caches are valid. */
  #validFor: { readonly state: StateMachine; readonly applied: number } | null = null;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** The time at which local calls see values. They need no quorum to find a value expired (I34). */
  get timeMs(): number {
    const { state, nodeContext } = this.#parts;
    return Math.max(state.values.expiry.timeMs, nodeContext.clocks.wallMs());
  }

  /** The value for a local call, to which an expired value is a tombstone. */
  shown(value: Value | null): Value | null {
    return deadlineOf(value) === undefined ? value : valueAsOf(value, this.timeMs);
  }

  /** The view with all pending writes, including those that are not durable yet. */
  latestView(key: string): Value | null {
    return this.#view(key, this.#parts.pending.ofKey(key), this.#latest);
  }

  /**
   * The view for clients, with durable writes only. After a crash, the dot of a lost write is reused, so a causal
   * context that contained it would refer to a different write.
   */
  durableView(key: string): Value | null {
    const held = this.#parts.pending.ofKey(key);
    if (held.length === 0) return this.#compute(key, held, this.#durable);
    return this.#view(
      key,
      held.filter(({ durable }) => durable),
      this.#durable,
    );
  }

  #view(key: string, held: readonly HeldWrite[], cache: Map<string, CachedView>): Value | null {
    const { newerRemoteValues, state } = this.#parts;
    if (this.#validFor?.state !== state || this.#validFor.applied !== state.applied) {
      this.#latest.clear();
      this.#durable.clear();
      this.#validFor = { state, applied: state.applied };
    }
    const cached = cache.get(key);
    const hasSameBase = cached !== undefined && cached.remoteValue === newerRemoteValues.find(key, state.applied);
    return hasSameBase && this.#extend(cached, held) ? cached.view : this.#compute(key, held, cache);
  }

  #compute(key: string, held: readonly HeldWrite[], cache: Map<string, CachedView>): Value | null {
    const { newerRemoteValues, state, pending } = this.#parts;
    const remoteValue = newerRemoteValues.find(key, state.applied);
    const committed = remoteValue === undefined ? (state.read(key)?.value ?? null) : remoteValue;
    const last = held.at(-1);
    if (last === undefined) return committed;
    const { context } = state.header;
    if (pending.isLastWriteSufficient(key) && state.duplicates.needsNoRewrite(last) && isRegisterOnly(committed))
      return withPendingWrite(committed, last.write.op, context);
    let view = committed;
    for (const op of state.duplicates.distinctOperations(held, committed)) view = withPendingWrite(view, op, context);
    if (cache.size >= cachedViewsMax) cache.clear();
    cache.set(key, { remoteValue, held: [...held], view, dedupKeys: new Set(held.map(deduplicationKey)) });
    return view;
  }

  /** Merges newly added pending writes into a cached view. Returns false if the view must be recomputed. */
  #extend(cached: CachedView, held: readonly HeldWrite[]): boolean {
    const { duplicates: copies, header } = this.#parts.state;
    const mergedCount = cached.held.length;
    if (held.length < mergedCount || held[0] !== cached.held[0] || held[mergedCount - 1] !== cached.held.at(-1))
      return false;
    for (let at = mergedCount; at < held.length; at++) {
      const one = held[at] as HeldWrite;
      // A duplicate must count as the original write, which needs a full recomputation.
      if (cached.dedupKeys.has(deduplicationKey(one)) || !copies.needsNoRewrite(one)) return false;
      cached.view = withPendingWrite(cached.view, one.write.op, header.context);
      cached.dedupKeys.add(deduplicationKey(one));
      cached.held.push(one);
    }
    return true;
  }
}

/**
 * Leaves out a pending write that cannot be applied. Its promotion halts the partition and names it (I35). The write is durable,
 * so an exception here would end the process at each read of the key, also after a restart.
 */
export function withPendingWrite(view: Value | null, op: Operation, context: CausalContext): Value | null {
  try {
    return applyOperation(view, op, context).state;
  } catch {
    return view;
  }
}

function isRegisterOnly(value: Value | null): boolean {
  return value === null || (value.parts.length === 1 && value.parts[0]?.type === 'register');
}
