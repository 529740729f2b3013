import type { Expiry } from '@skerry/protocol';
import type { FastifyRequest } from 'fastify';
import type { Parameters } from './parameters.ts';
import { HttpError } from './problem.ts';

/** The query parameters that give a value a deadline. */
export const expiryNames = ['expiresIn', 'expiresAt'] as const;

/** The `expiry` field of a write, which is absent if the query gives no deadline. Throws {@link HttpError}. */
export function expiryOf({ expiresIn, expiresAt, ttl, lease }: Parameters): { readonly expiry?: Expiry } {
  const expiry = expiresIn ?? expiresAt;
  if (expiry === undefined) return {};
  if (expiresIn !== undefined && expiresAt !== undefined)
    throw new HttpError('BAD_REQUEST', 'expiresIn: cannot be combined with expiresAt');
  if (ttl !== undefined || lease !== undefined)
    throw new HttpError(
      'BAD_REQUEST',
      'expiresIn and expiresAt cannot be combined with ttl or lease, because a leased key ends with its lease',
    );
  return { expiry };
}

/** Rejects a deadline on a route that ignores its query, because the caller would assume that its write expires. */
export function rejectExpiry({ query }: FastifyRequest): void {
  const name = expiryNames.find((one) => Object.hasOwn(query as object, one));
  if (name !== undefined)
    throw new HttpError('UNKNOWN_FIELD', `unknown query parameter: ${name}; only keys can have a deadline`);
}
