import { tooStale, type HttpKeyResponse } from '@skerry/protocol';
import type { KeyAnswer } from '@skerry/replica';
import type { FastifyReply } from 'fastify';
import { keyBody, requireInTime } from './bodies.ts';
import type { Representation } from './content-negotiation.ts';
import { readTags, tagOf } from './entity-tags.ts';
import type { Parameters } from './parameters.ts';
import { HttpError, receiptAddress } from './problem.ts';

/**
 * Sets the status and headers for a single-key write, and returns the body. A quorum-less write gets 202 with the URL
 * of its receipt.
 */
export function sendWritten(reply: FastifyReply, answer: KeyAnswer, region: string): HttpKeyResponse {
  requireInTime(answer);
  // The response to a write may lack the value, so its ETag has only the version.
  setKeyHeaders(reply, answer, answer.version);
  // A refusal is a normal response rather than a problem, because the caller needs the current value.
  if (answer.outcome === 'refused') reply.code(409);
  if (answer.receipt !== undefined) reply.code(202).header('location', receiptAddress(answer.receipt));
  return keyBody(answer, region);
}

/** Reports the staleness of a local read, and rejects the read if it exceeds `maxStalenessMs`. */
export function requireFresh(
  reply: FastifyReply,
  { stalenessMs }: Pick<KeyAnswer, 'stalenessMs'>,
  { consistent, maxStalenessMs }: Parameters,
): void {
  if (stalenessMs !== undefined) reply.header('skerry-staleness-ms', stalenessMs);
  const why = consistent === false ? tooStale(stalenessMs, maxStalenessMs) : null;
  if (why !== null) throw new HttpError('TOO_STALE', why);
}

function setKeyHeaders(reply: FastifyReply, { behind, expiresAtMs }: KeyAnswer, tag: string | null): void {
  if (tag !== null) reply.header('etag', `"${tag}"`);
  // A raw response has no JSON body in which to report these fields.
  if (expiresAtMs !== undefined) reply.header('skerry-expires-at-ms', expiresAtMs);
  if (behind !== undefined) reply.header('skerry-behind', 'true');
}

/**
 * Sets the caching headers. Sends 304 and returns true if the client already has this content and the read is not
 * `behind`.
 */
export function sendIfNotModified(reply: FastifyReply, answer: KeyAnswer, form: Representation): boolean {
  const tag = tagOf(answer, form);
  setKeyHeaders(reply, answer, tag);
  // Caches may store the value, but must revalidate it on every use.
  reply.header('cache-control', 'no-cache').header('vary', 'Accept, Origin');
  if (tag === null || answer.behind !== undefined) return false;
  if (!readTags(reply.request.headers['if-none-match']).includes(tag)) return false;
  reply.code(304).send();
  return true;
}
