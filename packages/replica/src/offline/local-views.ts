import { applyOperation, type Value } from '@skerry/crdt';
import type { Held, PendingWrites } from './pending.ts';
import type { ReadAhead } from './read-ahead.ts';
import { nameOf } from '../state/promotion/copies.ts';
import type { StateMachine } from '../state/state-machine.ts';

interface Parts {
  readonly pending: PendingWrites;
  readonly readAhead: ReadAhead;
  /** Another one after a snapshot. */
  readonly state: StateMachine;
}

/** A view that was made, and of what. */
interface Made {
  /** What was read ahead; undefined: nothing. */
  readonly ahead: Value | null | undefined;
  readonly held: Held[];
  view: Value | null;
  /** Of the writes in `held`. */
  readonly names: Set<string>;
}

/** Views that are kept at once. */
const keptMax = 64;

/**
 * The committed value merged with the pending writes held here; null: nothing is known. Who writes a key
 * without a quorum over and over asks each time: so views are kept until something is applied, and what was written since is
 * added to them.
 */
export class LocalViews {
  readonly #parts: Parts;
  readonly #kept: Map<string, Made> = new Map();
  /** The state that they are of, and how far it had applied. */
  #keptOf: { readonly state: StateMachine; readonly applied: number } | null = null;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Of everything. */
  local(key: string): Value | null {
    const { pending, readAhead, state } = this.#parts;
    if (this.#keptOf?.state !== state || this.#keptOf.applied !== state.applied) {
      this.#kept.clear();
      this.#keptOf = { state, applied: state.applied };
    }
    const held = pending.ofKey(key);
    const made = this.#kept.get(key);
    const isOfSame = made !== undefined && made.ahead === readAhead.find(key, state.applied);
    return isOfSame && this.#extend(made, held) ? made.view : this.#made(key, held, true);
  }

  /** Of what a crash would not undo: a context that named the dot of such a write would name another one after the restart. */
  shown(key: string): Value | null {
    const held = this.#parts.pending.ofKey(key);
    return this.#made(key, held.length === 0 ? held : held.filter(({ durable }) => durable), false);
  }

  #made(key: string, held: readonly Held[], keep: boolean): Value | null {
    const { readAhead, state, pending } = this.#parts;
    const ahead = readAhead.find(key, state.applied);
    const committed = ahead === undefined ? (state.read(key)?.value ?? null) : ahead;
    const last = held.at(-1);
    if (last === undefined) return committed;
    const { context } = state.header;
    if (pending.isLastOnly(key) && state.copies.isAsWritten(last) && isRegisterOnly(committed))
      return applyOperation(committed, last.write.op, context).state;
    let view = committed;
    for (const op of state.copies.distinct(held, committed)) view = applyOperation(view, op, context).state;
    if (keep) {
      if (this.#kept.size >= keptMax) this.#kept.clear();
      this.#kept.set(key, { ahead, held: [...held], view, names: new Set(held.map(nameOf)) });
    }
    return view;
  }

  /** Adds what is held since; false: something else has changed. */
  #extend(made: Made, held: readonly Held[]): boolean {
    const { copies, header } = this.#parts.state;
    const known = made.held.length;
    if (held.length < known || held[0] !== made.held[0] || held[known - 1] !== made.held.at(-1)) return false;
    for (let at = known; at < held.length; at++) {
      const one = held[at] as Held;
      // A copy of another one counts as that.
      if (made.names.has(nameOf(one)) || !copies.isAsWritten(one)) return false;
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
