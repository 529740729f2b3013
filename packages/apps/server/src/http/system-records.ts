import { utf8Encode } from '@skerry/base';
import type { FastifyReply } from 'fastify';
import type { HttpDispatcher, WriteOptions } from './dispatcher.ts';
import { expectAnswer, requireInTime } from './bodies.ts';

const timeoutMs = 10_000;

/**
 * Stores a record as JSON, or deletes it if it is null. The request must already run with the node's own privileges
 * (`setCaller` with null).
 */
export async function writeSystemRecord(
  dispatcher: HttpDispatcher,
  reply: FastifyReply,
  { key, record, author }: Pick<WriteOptions, 'key' | 'author'> & { readonly record: object | null },
): Promise<void> {
  const operation =
    record === null
      ? ({ kind: 'delete', key, consistent: true } as const)
      : ({ kind: 'set', key, value: utf8Encode(JSON.stringify(record)), consistent: true } as const);
  requireInTime(expectAnswer(await dispatcher.write(reply, operation, { key, timeoutMs, author }), 'key'));
}
