import { compareText } from '@skerry/base';
import type { HttpViolationsResponse } from '@skerry/protocol';
import type { ListEntry } from '@skerry/replica';
import type { FastifyReply } from 'fastify';
import type { ValidationOptions, CheckOptions, Schemas } from '@skerry/node/delivery';
import { senderOf } from '../../../http/callers.ts';
import type { HttpDispatcher } from '../../../http/dispatcher.ts';
import { expectAnswer, problemOf, requireInTime } from '../../../http/bodies.ts';
import { timeoutMsDefault } from '../../../http/parameters.ts';

export interface StoredQuery {
  readonly dispatcher: HttpDispatcher;
  readonly schemas: Schemas;
  readonly only: CheckOptions['only'];
  /** Sorted, with none containing another. The caller may read every key under them. */
  readonly prefixes: readonly string[];
  readonly after: string;
  readonly consistent: boolean;
}

const keysPerPage = 100;

export function validationOptionsOf(reply: FastifyReply): ValidationOptions {
  return { caller: senderOf(reply.request.raw), isWanted: () => !reply.raw.destroyed };
}

/** Validates the next page of the stored values under the prefixes. */
export async function checkStoredPage(reply: FastifyReply, query: StoredQuery): Promise<HttpViolationsResponse> {
  const { entries, next } = await listPage(reply, query);
  const values = entries.map(({ key, value }) => ({ key, value: value ?? ('otherType' as const) }));
  const results = await query.schemas.check(values, { ...validationOptionsOf(reply), only: query.only });
  if (!Array.isArray(results)) throw problemOf(results);
  return {
    checked: results.filter(({ schemas }) => schemas.length > 0).length,
    violations: entries.flatMap(({ key }, at) => results[at]?.violations.map((one) => ({ key, ...one })) ?? []),
    next,
  };
}

/** Skips the prefixes that have no keys. A page never extends beyond the first prefix that has some. */
async function listPage(
  reply: FastifyReply,
  { dispatcher, prefixes, after, consistent }: StoredQuery,
): Promise<{ readonly entries: readonly ListEntry[]; readonly next: string | null }> {
  const left = prefixes.filter((prefix) => after.startsWith(prefix) || compareText(after, prefix) < 0);
  for (const prefix of left) {
    const start = after.startsWith(prefix) ? after : '';
    const operation = { kind: 'list', prefix, after: start, limit: keysPerPage, keysOnly: false, consistent } as const;
    const page = expectAnswer(await dispatcher.list(reply, operation, timeoutMsDefault), 'list');
    requireInTime(page);
    const last = page.next ?? page.entries.at(-1)?.key;
    if (last === undefined) continue;
    return { entries: page.entries, next: page.next === null && prefix === left.at(-1) ? null : last };
  }
  return { entries: [], next: null };
}
