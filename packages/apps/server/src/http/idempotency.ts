import { createHash } from 'node:crypto';
import { bareVersionOf, type FailedCondition, type Idempotency, type WriteOperation } from '@skerry/protocol';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { mergedTypeOf, readTags } from './entity-tags.ts';
import { callerOf, tokenOf } from './callers.ts';
import { meaningOf, readQuery } from './parameters.ts';
import { HttpError } from './problem.ts';

export interface IdempotencyOptions {
  /** The target of the write, usually its key. */
  readonly target: string;
  readonly keepMs: number;
  /** The parsed body, if the route reads one. */
  readonly content: unknown;
}

/** These parameters change how a write is delivered, not its effect, so a retry may use other values. */
const deliveryParameters: ReadonlySet<string> = new Set([
  'consistent',
  'blocking',
  'timeout',
  'w',
  'regions',
  'skipSchema',
  'bypass',
]);

/**
 * Reads the `Idempotency-Key` header. Returns undefined if it is absent, and throws {@link HttpError} if it is empty.
 */
export function idempotencyOf(reply: FastifyReply, options: IdempotencyOptions): Idempotency | undefined {
  const { request } = reply;
  const header = request.headers['idempotency-key'];
  if (header === undefined) return undefined;
  // The IETF draft quotes the value, and most applications do not.
  const key = String(header).replace(/^"(.*)"$/, '$1');
  if (key === '') throw new HttpError('BAD_REQUEST', 'Idempotency-Key is empty; send a unique value, such as a UUID');
  const { target, keepMs, content } = options;
  reply.header('skerry-idempotency', 'honored');
  const identity = callerOf(request.raw)?.login?.identity;
  // An identity is wrapped, so that no token's text can equal it.
  const name = digest([identity === undefined ? tokenOf(request.headers) : { identity }, target, key]);
  return { name, fingerprint: fingerprintOf(request, content), keepMs, mode: 'write' };
}

/** A transaction that only carries an idempotency key to the partition of `key`, and is never evaluated. */
export function carrierTransaction(key: string): WriteOperation {
  return { kind: 'txn', compares: [], then: [{ kind: 'get', key }], otherwise: [] };
}

/** The region stores the failure's detail, which can quote a long part of the request, so its length is limited. */
const detailLengthMax = 2_048;

/** Returns options that record the failure as the request's result, unless an earlier attempt already has a result. */
export function withFailure(idempotency: Idempotency, { code, detail }: FailedCondition): Idempotency {
  const shortened = detail.slice(0, detailLengthMax).replace(/\p{Surrogate}$/u, '');
  return { ...idempotency, mode: 'fail', failure: { code, detail: shortened } };
}

/** A parameter with its default value says nothing. */
const defaults: Readonly<Record<string, boolean>> = { all: false, dryRun: false, atomic: true };

/** Identifies the parsed request, so that a retry may spell it differently. */
function fingerprintOf(request: FastifyRequest, content: unknown): string {
  const { method, routeOptions, headers } = request;
  const parameters = effectiveParameters(request)
    .map(([name, given]) => [name, meaningOf(name, given)] as const)
    .filter(([name, value]) => value !== defaults[name]);
  const conditions = [headers['if-match'], headers['if-none-match']].map(conditionOf);
  try {
    return digest([method, routeOptions.url, parameters, conditions, JSON.stringify(content, canonical)]);
  } catch (error) {
    // The body is nested too deeply, and its route will say so.
    if (error instanceof RangeError) return textFingerprintOf(request);
    throw error;
  }
}

/** Each representation of a value has its own ETag. That of a merged value has a digest of 20 letters after its type. */
function conditionOf(header: string | undefined): string | undefined {
  const [tag] = readTags(header);
  if (tag === undefined) return header?.trim();
  const [version, type] = [bareVersionOf(tag), mergedTypeOf(tag)];
  return type === undefined ? version : tag.slice(0, `${version}-${type}`.length + 20);
}

/** Sorts the members of objects, also in the fields of a map, and replaces other bytes with their hash. */
function canonical(this: Readonly<Record<string, unknown>>, name: string): unknown {
  const given = this[name];
  if (given instanceof Uint8Array && name !== 'fields') return digest([], given);
  const value = given instanceof Uint8Array ? (JSON.parse(Buffer.from(given).toString()) as unknown) : given;
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}

/** Identifies the request as it is spelled. Release 0.8 stores and compares only this fingerprint. */
export function textFingerprintOf(request: FastifyRequest): string {
  const { method, routeOptions, headers, body } = request;
  const fields = [
    method,
    routeOptions.url,
    effectiveParameters(request),
    headers['if-match'],
    headers['if-none-match'],
  ];
  return digest(fields, Buffer.isBuffer(body) ? body : '');
}

function effectiveParameters({ url }: FastifyRequest): [name: string, value: string][] {
  return Object.entries(readQuery(url))
    .filter(([name]) => !deliveryParameters.has(name))
    .sort(([a], [b]) => (a < b ? -1 : 1));
}

/** 128 bits, in hexadecimal. */
function digest(fields: readonly unknown[], rest: Uint8Array | '' = ''): string {
  return createHash('sha256').update(JSON.stringify(fields)).update(rest).digest('hex').slice(0, 32);
}
