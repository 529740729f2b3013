import type { Answer, Outcome } from '@skerry/protocol';
import { SkerryError } from './errors.ts';
import type { CallResult } from './dispatch/call-entry.ts';

export function signalOf({ signal }: { readonly signal?: AbortSignal | undefined }): { readonly signal?: AbortSignal } {
  return signal === undefined ? {} : { signal };
}

/** Narrows a response to the expected kind. Any other kind is a protocol violation, and throws `MALFORMED_FRAME`. */
export function expect<K extends Answer['kind']>(answer: Answer, kind: K): Extract<Answer, { readonly kind: K }> {
  if (answer.kind !== kind)
    throw new SkerryError({
      code: 'MALFORMED_FRAME',
      detail: `expected a response of kind ${kind}, but the node sent ${answer.kind}`,
    });
  return answer as Extract<Answer, { readonly kind: K }>;
}

export function answerOf<K extends Answer['kind']>(
  { settlement }: CallResult,
  kind: K,
): Extract<Answer, { readonly kind: K }> {
  if (settlement.kind === 'expired')
    throw new SkerryError({ code: 'TIMEOUT', detail: kind === 'done' ? 'the change may still take effect' : '' });
  return expect(settlement.answer, kind);
}

export function mustBeApplied({ settlement, ticket }: CallResult, what: string): void {
  const outcome: Outcome | null =
    settlement.kind === 'expired' ? settlement.outcome : expect(settlement.answer, 'lease').outcome;
  if (outcome === 'applied') return;
  throw new SkerryError({
    code: 'TIMEOUT',
    detail: `the outcome of ${what} is ${outcome}`,
    definite: outcome === 'notApplied',
    ...(ticket === null ? {} : { ticket }),
  });
}

/**
 * Turns an exception from `make` into a rejection, so that invalid arguments fail like any other error. An async
 * function would do the same, but would create a second promise for every call.
 */
export function promised<T>(make: () => Promise<T>): Promise<T> {
  try {
    return make();
  } catch (error) {
    return Promise.reject(error as Error);
  }
}
