import { nearest } from '@skerry/base';
import {
  DeliveryError,
  RolloutRefusal,
  rolloutPrefixes,
  type RolloutOptions,
  type RolloutStatus,
} from '@skerry/delivery';
import { hasTrouble } from '@skerry/delivery-records';
import { isTypedError } from '../../../shared/base/typed-error.ts';
import { visible } from '../../../shared/output/format.ts';
import type { Invocation } from '../../../shared/invocation/command.ts';
import { namesText } from '../../shared/rollout/outcome-text.ts';

/** True if nothing shows that the prefix was ever used, which is how a mistyped one looks. */
export function looksUnused(status: RolloutStatus): boolean {
  const { summaries, headcount } = status;
  return summaries.length + headcount.registered + headcount.expected === 0 && !hasTrouble(status);
}

/** True for the errors that a command on a mistyped prefix ends with. */
export function mayBeMistyped(error: unknown): boolean {
  if (error instanceof RolloutRefusal) return error.reason === 'not-open' || error.reason === 'invalid';
  if (error instanceof DeliveryError) return error.code === 'BAD_PREFIX';
  return isTypedError(error) && error.code === 'FORBIDDEN';
}

/** Suggests the prefixes that were probably meant, on standard error. It prints nothing if the prefix exists. */
export async function suggestPrefix(
  { db, terminal }: Invocation,
  { prefix, options }: { readonly prefix: string; readonly options: RolloutOptions },
): Promise<void> {
  try {
    const { author: _a, bypass: _b, confirmMs: _c, skipSchema: _s, wallClock: _w, ...wait } = options;
    const known = await rolloutPrefixes(db, { ...wait, withApplied: true });
    if (known.includes(prefix)) return;
    const directory = prefix.endsWith('/') ? prefix : `${prefix}/`;
    // A name that only lacks segments, or has too many, is no misspelling.
    const related = known.filter(
      (other) => other.startsWith(directory) || directory.startsWith(other) || other.endsWith(`/${directory}`),
    );
    const meant = related.length > 0 ? related : [nearest(directory, known) ?? []].flat();
    if (meant.length > 0) terminal.err(`Did you mean ${namesText(meant)} instead of ${visible(prefix)}?\n`);
  } catch (error) {
    // A failed search must not replace the command's own result.
    if (!isTypedError(error)) throw error;
  }
}
