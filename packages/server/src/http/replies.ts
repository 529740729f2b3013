import { tooStale, type HttpKeyResponse } from '@skerry/protocol';
import type { KeyAnswer } from '@skerry/replica';
import type { FastifyReply } from 'fastify';
import { keyBody, requireInTime } from './bodies.ts';
import type { Form } from './forms.ts';
import type { Parameters } from './parameters.ts';
import { HttpError, receiptAddress } from './problem.ts';

/** What a write of a key came to; 202 with the address of the receipt if it was quorum-less. */
export function sendWritten(reply: FastifyReply, answer: KeyAnswer, region: string): HttpKeyResponse {
  requireInTime(answer);
  tagVersion(reply, answer, 'json');
  // The caller wants to see the current value, so a refusal is a response and not a problem.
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

function tagVersion(reply: FastifyReply, { version, behind }: KeyAnswer, form: Form): void {
  if (version !== null) reply.header('etag', `"${tagOf(version, form)}"`);
  // Who asked for the bytes alone has no other place to see it.
  if (behind !== undefined) reply.header('skerry-behind', 'true');
}

/** True: the reader has this version already, there is nothing else to tell, and it was told so. */
export function sendKnown(reply: FastifyReply, answer: KeyAnswer, form: Form): boolean {
  const { version, behind } = answer;
  tagVersion(reply, answer, form);
  // Caches may keep the value, if they ask each time whether it is still the one.
  reply.header('cache-control', 'no-cache').header('vary', 'Accept, Origin');
  if (version === null || behind !== undefined) return false;
  if (!readTags(reply.request.headers['if-none-match']).includes(tagOf(version, form))) return false;
  reply.code(304).send();
  return true;
}

/** Each form has a tag of its own, or a cache would give one for the other. */
function tagOf(version: string, form: Form): string {
  return form === 'json' ? version : `${version}-${form}`;
}

/** Of the tag of any form, also with what proxies that compress add to it (`-gzip`). */
export function versionOf(tag: string): string {
  return tag.split('-', 1)[0] ?? '';
}

/** The tags of `"a", W/"b"`; none if the header is absent or of another form. */
export function readTags(header: string | undefined): string[] {
  return [...(header ?? '').matchAll(/"([^"]*)"/g)].map(([, tag]) => tag ?? '');
}
