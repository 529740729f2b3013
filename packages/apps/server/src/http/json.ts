import { isWellFormed, locateJsonError, readText, utf8Encode, utf8Length } from '@skerry/base';
import { checkRequestJson, jsonProblem } from '@skerry/protocol';
import type { FastifyRequest } from 'fastify';
import { parse } from 'lossless-json';
import type { z } from 'zod';
import { expiryNames } from './expiry.ts';
import { HttpError } from './problem.ts';

/** Parses a JSON body and validates it against `schema`. Throws {@link HttpError}. */
export function readJson<T>(contentType: string | undefined, body: unknown, schema: z.ZodType<T>): T {
  return checkJson(parseJsonBody(contentType, body), schema);
}

/** Like {@link readJson}, for a write that takes its deadline from the query. */
export function readWriteJson<T>(contentType: string | undefined, body: unknown, schema: z.ZodType<T>): T {
  const parsed = parseJsonBody(contentType, body);
  const name = ['expiresInMs', 'expiresAtMs', ...expiryNames].find((one) => Object.hasOwn(parsed.json ?? {}, one));
  if (name === undefined) return checkJson(parsed, schema);
  throw new HttpError(
    'UNKNOWN_FIELD',
    `unknown field in the body: ${name}; give a deadline in the query, as ?expiresIn=1h or ?expiresAt=TIME`,
  );
}

/**
 * Rejects a body whose fields a map could not store exactly. It checks the text, because parsing rounds large integers.
 * `outerLevels` counts the objects and arrays that enclose the fields.
 */
export function checkMapJson(body: unknown, outerLevels: number): void {
  const problem = jsonProblem(bodyText(body, ''), outerLevels);
  if (problem !== null) throw new HttpError('BAD_REQUEST', problem);
}

export interface JsonBody {
  readonly text: string;
  readonly json: unknown;
}

export function parseJsonBody(contentType: string | undefined, body: unknown): JsonBody {
  const { mediaType, charset } = readContentType(contentType);
  if (mediaType !== 'application/json')
    throw new HttpError('UNSUPPORTED_MEDIA_TYPE', 'the body must be application/json');
  const text = bodyText(body, charset);
  try {
    return { text, json: JSON.parse(text) };
  } catch {
    throw new HttpError('BAD_REQUEST', `the body is not valid JSON${placeOfError(text)}`);
  }
}

export function checkJson<T>({ text, json }: JsonBody, schema: z.ZodType<T>): T {
  const result = checkRequestJson(text, json, schema);
  if ('data' in result) return result.data;
  throw new HttpError(result.code, result.detail);
}

/** Returns both parts in lower case. A part that the header omits is an empty string. */
export function readContentType(header = ''): { readonly mediaType: string; readonly charset: string } {
  const type = header.toLowerCase();
  const [, charset = ''] = /;\s*charset\s*=\s*"?([^;"\s]*)/.exec(type) ?? [];
  return { mediaType: type.split(';', 1)[0]?.trim() ?? '', charset };
}

/** Whether the charset label is compatible with UTF-8. */
export function isUtf8(charset: string): boolean {
  return ['', 'utf-8', 'utf8', 'us-ascii'].includes(charset);
}

/** Throws {@link HttpError} unless the body is text. */
export function bodyText(body: unknown, charset: string): string {
  let text: string;
  try {
    text = readText(Buffer.isBuffer(body) ? body : Buffer.alloc(0));
  } catch (error) {
    throw new HttpError('BAD_REQUEST', `the body: ${(error as Error).message}`);
  }
  if (!isUtf8(charset) && utf8Length(text) > text.length)
    throw new HttpError('BAD_REQUEST', `the body: its Content-Type specifies ${charset}; send UTF-8`);
  return text;
}

/** Decodes the JSON field `name` to bytes. Throws {@link HttpError}. */
export function bytesOf(name: string, value: string, encoding: 'base64' | 'text' | undefined): Uint8Array {
  if (encoding !== 'base64') {
    if (!isWellFormed(value))
      throw new HttpError('BAD_REQUEST', `${name} is not valid Unicode: it contains a lone surrogate`);
    return utf8Encode(value);
  }
  const bytes = Buffer.from(value, 'base64');
  // Node silently skips invalid base64 characters, which would store a value that the caller did not intend.
  if (bytes.toString('base64').replaceAll('=', '') !== value.replaceAll('=', '')) {
    throw new HttpError('BAD_REQUEST', `${name} is not valid base64`);
  }
  return bytes;
}

/** Omits the parser's reason, which quotes the body. */
function placeOfError(text: string): string {
  try {
    parse(text, null, { parseNumber: Number, onDuplicateKey: () => undefined });
  } catch (error) {
    const found = locateJsonError(error, text);
    if (found !== null) return ` in line ${found.line}, column ${found.column}`;
  }
  return '';
}

/**
 * Rejects a body, because ignoring `{"revision": 41}` or `{"dryRun": true}` would write something that the caller did
 * not intend.
 */
export function requireNoBody({ body }: FastifyRequest): void {
  if (Buffer.isBuffer(body) && !/^\s*(\{\s*\}\s*)?$/.test(body.toString('latin1')))
    throw new HttpError('BAD_REQUEST', 'this request takes no body; pass its options in the query');
}
