import type { CausalContext } from './context.ts';
import type { Lifetime } from './lifetime.ts';
import { compareStamps, type Stamp } from './stamp.ts';
import { crdtOf, type Part } from './types/registry.ts';
import { isLiving, partOf, type Value } from './value.ts';

/** The local replica's state of a key for which it receives another replica's value. */
interface LocalState {
  /** The local value; null if the replica never had the key, or has collected its tombstone. */
  readonly mine: Value | null;
  /** The dots (write IDs) of all writes that the replica has applied, to any key. */
  readonly seen: CausalContext;
  /** The highest timestamp of a tombstone that the replica has collected. */
  readonly collected: Stamp;
}

/**
 * Removes from another replica's `value` the writes that the local replica has deleted: those that it has applied and
 * no longer has, even if the key's own context does not record them (node-wide clocks, Gonçalves et al. 2015). If
 * nothing remains, and the key was last written no later than `collected`, the result is a tombstone, from which the
 * other replica learns of the delete. Registers are unchanged, because they merge by timestamp.
 */
export function withoutSeen(value: Value, local: LocalState): Value {
  const parts = value.parts.map((part) => partWithoutSeen(part, local));
  return parts.every((part, index) => part === value.parts[index]) ? value : { parts };
}

function partWithoutSeen(part: Part, { mine, seen, collected }: LocalState): Part {
  const remaining = crdtOf(part).withoutSeen(part, partOf(mine, part.type), seen);
  if (remaining === part || mine !== null || remaining.type === 'register') return remaining;
  const tombstone = { ...remaining, deletedAt: remaining.writtenAt };
  return isLiving(tombstone) || !mayBeCollected(remaining, collected) ? remaining : tombstone;
}

/** True if the last write is old enough that a collected tombstone may have deleted it. */
function mayBeCollected({ writtenAt }: Lifetime, collected: Stamp): boolean {
  return writtenAt !== null && compareStamps(writtenAt, collected) <= 0;
}
