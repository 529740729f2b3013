import { nearest } from './nearest.ts';

export type OptionNames = ReadonlySet<string>;

/** An application that passes its data as options must not get all of it back in a message. */
const nameLengthMax = 64;

/**
 * Throws a `TypeError` if `given` has an option that is not in `known`, unless its value is undefined (I39). `place` is the subject
 * of the message, such as `set()`.
 */
export function checkOptions(place: string, given: unknown, known: OptionNames | readonly string[]): void {
  const names = 'has' in known ? known : new Set(known);
  const name = unknownOptionOf(given, names);
  if (name !== null) throw unknownOptionError(place, name, adviceOnOption(name, names));
}

/** The first option of `given` that is defined and not in `known`, or null. */
export function unknownOptionOf(given: unknown, known: OptionNames): string | null {
  if (typeof given !== 'object') return null;
  for (const name in given)
    if (!known.has(name) && given[name as keyof object] !== undefined) return name.slice(0, nameLengthMax);
  return null;
}

export function unknownOptionError(place: string, name: string, advice: string): TypeError {
  return new TypeError(`${place} has no option ${JSON.stringify(name)}. ${advice}`);
}

/** Suggests a known option with a similar name, or else lists them all. */
export function adviceOnOption(name: string, known: OptionNames): string {
  const similar = nearest(name, known);
  if (similar !== null) return `Did you mean "${similar}"?`;
  return known.size === 0 ? 'It has no options.' : `It accepts ${[...known].join(', ')}.`;
}

/**
 * The options of a client's call that waits without a limit, like `blocking: true`, but returns an undecided write instead of throwing it.
 * They are for callers that handle that outcome.
 */
export const unlimitedWait: { readonly blocking: false; readonly timeoutMs: number } = {
  blocking: false,
  timeoutMs: Number.POSITIVE_INFINITY,
};
