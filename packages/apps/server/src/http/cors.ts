import type { FastifyReply } from 'fastify';
import { foreignOriginMessage, type OriginKind } from '../network/origins.ts';
import { HttpError } from './problem.ts';

/** The response headers that cross-origin pages may read. */
const exposedHeaders =
  'Allow, ETag, Location, Skerry-Behind, Skerry-Expires-At-Ms, Skerry-Idempotency, Skerry-Region, Skerry-Session, Skerry-Staleness-Ms';
const preflightSecondsMax = '600';

/**
 * Adds the CORS headers for an allowed origin. Throws {@link HttpError} for any other foreign origin, because its page
 * could write even without reading the response.
 */
export function applyCors(reply: FastifyReply, originKind: OriginKind): void {
  const { origin } = reply.request.headers;
  reply.header('vary', 'Origin');
  if (originKind === 'foreign') throw new HttpError('BAD_REQUEST', foreignOriginMessage(reply.request));
  if (originKind !== 'listed' || origin === undefined) return;
  reply.header('access-control-allow-origin', origin).header('access-control-expose-headers', exposedHeaders);
}

/** Responds to a CORS preflight (`OPTIONS`) request. */
export function answerPreflight(reply: FastifyReply, methods: readonly string[]): FastifyReply {
  const allow = methods.join(', ');
  reply.header('allow', allow);
  const requestedHeaders = reply.request.headers['access-control-request-headers'];
  if (reply.hasHeader('access-control-allow-origin')) {
    reply.header('access-control-allow-methods', allow).header('access-control-max-age', preflightSecondsMax);
    if (requestedHeaders !== undefined) reply.header('access-control-allow-headers', requestedHeaders);
  }
  return reply.code(204).send();
}
