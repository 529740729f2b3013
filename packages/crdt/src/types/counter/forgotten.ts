import type { ReplicaId } from '@skerry/base';
import type { CausalContext } from '../../context.ts';
import { holds, noIncrements, sums, union, type CounterPrefix, type Generation } from './increments.ts';

/** What another replica has of the generation `name` of `replica`, and the dots that it has applied. */
export interface OtherGeneration {
  readonly replica: ReplicaId;
  readonly name: number;
  readonly known: Generation | undefined;
  readonly seen: CausalContext;
}

/**
 * The generation, with all reset that the other replica has applied and holds no more. r1 deleted a sum of 5 and forgot that; r3 counted on
 * to 7. Where r1 has the two later increments by themselves, the 5 are known. null: r1 has not, and nobody knows which part of the sum
 * is deleted.
 */
export function withoutForgottenOf(generation: Generation, other: OtherGeneration): Generation | null {
  const { replica, known, seen } = other;
  const prefix = forgottenPrefix(generation, other);
  if (prefix === null) return null;
  const isGone = ([sequence]: readonly [number, bigint]): boolean =>
    seen.has({ replica, sequence }) &&
    !holds(generation.reset, sequence) &&
    (known === undefined || !holds(known.seen, sequence));
  const beyond = new Map([...generation.seen.beyond].filter(isGone));
  if (prefix.upTo <= generation.reset.prefix.upTo && beyond.size === 0) return generation;
  return { seen: generation.seen, reset: union(generation.reset, { prefix, beyond }) };
}

function forgottenPrefix(
  { seen: { prefix }, reset }: Generation,
  { replica, name, known, seen }: OtherGeneration,
): CounterPrefix | null {
  const hasBeginning = known !== undefined && holds(known.seen, name);
  if (prefix.upTo <= reset.prefix.upTo || hasBeginning || !seen.has({ replica, sequence: name }))
    return noIncrements.prefix;
  // All that the other replica can have deleted is reset here.
  if (!seen.hasRange(replica, name, Math.max(name, reset.prefix.upTo + 1))) return noIncrements.prefix;
  if (!seen.hasRange(replica, name, prefix.upTo)) return null;
  const later = new Map([...(known?.seen.beyond ?? [])].filter(([sequence]) => sequence <= prefix.upTo));
  const left = sums({ prefix: noIncrements.prefix, beyond: later });
  const [plus, minus] = [prefix.plus - left.plus, prefix.minus - left.minus];
  // A dot was used twice.
  if (plus < 0n || minus < 0n) return null;
  let { upTo } = prefix;
  for (const sequence of later.keys()) upTo = Math.min(upTo, sequence - 1);
  return { upTo, plus, minus };
}
