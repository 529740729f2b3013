import type { ReplicaId } from '@skerry/base';
import type { CausalContext } from '../../context.ts';
import { hasIncrement, noIncrements, totalsBySign, union, type CounterPrefix, type Generation } from './increments.ts';

/**
 * The other side of a join: its state (`known`) of the generation `id` of `replica`, and the dots that it has applied
 * (`seen`).
 */
export interface OtherGeneration {
  readonly replica: ReplicaId;
  readonly id: number;
  readonly known: Generation | undefined;
  readonly seen: CausalContext;
}

/**
 * Resets the increments that the other replica has applied and no longer has. For example, r1 deleted a prefix worth 5
 * and collected the tombstone, while r3 extended the prefix to 7. If r1 stores the two later increments individually,
 * subtracting them gives the 5 that were deleted. Otherwise the deleted part is unknown, and the function returns null.
 */
export function resetCollectedIncrements(generation: Generation, other: OtherGeneration): Generation | null {
  const { replica, known, seen } = other;
  const prefix = collectedPrefix(generation, other);
  if (prefix === null) return null;
  const isCollected = ([sequence]: readonly [number, bigint]): boolean =>
    seen.has({ replica, sequence }) &&
    !hasIncrement(generation.reset, sequence) &&
    (known === undefined || !hasIncrement(known.seen, sequence));
  const beyond = new Map([...generation.seen.beyond].filter(isCollected));
  if (prefix.upTo <= generation.reset.prefix.upTo && beyond.size === 0) return generation;
  return { seen: generation.seen, reset: union(generation.reset, { prefix, beyond }) };
}

function collectedPrefix(
  { seen: { prefix }, reset }: Generation,
  { replica, id, known, seen }: OtherGeneration,
): CounterPrefix | null {
  const hasFirstIncrement = known !== undefined && hasIncrement(known.seen, id);
  if (prefix.upTo <= reset.prefix.upTo || hasFirstIncrement || !seen.has({ replica, sequence: id }))
    return noIncrements.prefix;
  // Everything that the other replica could have deleted is already reset here.
  if (!seen.hasRange(replica, id, Math.max(id, reset.prefix.upTo + 1))) return noIncrements.prefix;
  if (!seen.hasRange(replica, id, prefix.upTo)) return null;
  const later = new Map([...(known?.seen.beyond ?? [])].filter(([sequence]) => sequence <= prefix.upTo));
  const laterTotals = totalsBySign({ prefix: noIncrements.prefix, beyond: later });
  const [plus, minus] = [prefix.plus - laterTotals.plus, prefix.minus - laterTotals.minus];
  // A negative result means that a dot was reused.
  if (plus < 0n || minus < 0n) return null;
  let { upTo } = prefix;
  for (const sequence of later.keys()) upTo = Math.min(upTo, sequence - 1);
  return { upTo, plus, minus };
}
