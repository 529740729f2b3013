import type { z } from 'zod';
import { httpHistoryResponseSchema, httpRollbackResponseSchema } from '../http/history.ts';
import { httpPurgeResponseSchema } from '../http/http.ts';
import {
  blocking,
  bypass,
  consistent,
  count,
  flag,
  idempotencyKey,
  ifMatch,
  ifNoneMatch,
  json,
  keyAnswer,
  keyParameter,
  operation,
  query,
  regions,
  session,
  skipSchema,
  text,
  timeout,
  type JsonObject,
} from './parts.ts';

export const historySchemas: Readonly<Record<string, z.ZodType>> = {
  HistoryResponse: httpHistoryResponseSchema,
  PurgeResponse: httpPurgeResponseSchema,
  RollbackResponse: httpRollbackResponseSchema,
};

const revisionNumber: JsonObject = { type: 'integer', minimum: 1, maximum: 999_999_999_999_999 };
const timeForms = 'an RFC 3339 timestamp, or a duration before now such as 2h or 1h30m';

export const revision: JsonObject = query(
  'revision',
  revisionNumber,
  'Read the value that the key had at this revision of this region.',
);
export const message: JsonObject = query(
  'message',
  { ...text, maxLength: 1_024 },
  'A note for the history, of at most 1024 bytes.',
);

const listing = [
  query('since', text, `List only the changes since this time: ${timeForms}.`),
  query('limit', { ...count, default: 100 }),
  query('before', text, 'The value of next in the previous page.'),
  consistent,
  blocking,
  timeout,
  session,
];
const page = {
  200: {
    description: 'A page of changes, newest first. A page can be short or empty although next is set.',
    content: json('HistoryResponse'),
  },
};
const rollback = [
  query('revision', revisionNumber, 'Restore the state at this revision of this region.'),
  query('time', text, `Restore the state at this time: ${timeForms}. Cannot be combined with revision.`),
  query('dryRun', flag, 'Return the changes without writing them.'),
  message,
  skipSchema,
  bypass,
  blocking,
  timeout,
  regions,
  idempotencyKey,
  session,
];
const rolledBack = {
  200: { description: 'The changes that were written or planned.', content: json('RollbackResponse') },
};

export const historyPaths: JsonObject = {
  '/v1/history/{key}': {
    parameters: [keyParameter],
    get: operation('getHistory', 'List the committed changes of a register.', listing, page),
  },
  '/v1/history': {
    get: operation(
      'listHistory',
      'List the committed changes of the registers under a prefix.',
      [query('prefix', text), ...listing],
      page,
    ),
  },
  '/v1/rollback/{key}': {
    parameters: [keyParameter],
    post: operation(
      'rollBackKey',
      'Restore an earlier value of a register, by default the last different one. Fails with 412 if the key changes meanwhile.',
      [...rollback, ifMatch, ifNoneMatch],
      rolledBack,
    ),
  },
  '/v1/rollback': {
    post: operation(
      'rollBackKeys',
      'Restore the registers under a prefix to a time or revision, and delete those created since. Fails with 412 if one changes meanwhile.',
      [
        { ...query('prefix', text), required: true },
        query('all', flag, 'Must be true if the prefix is empty, which rolls back every key.'),
        query(
          'atomic',
          { ...flag, default: true },
          'If false, changes that exceed one transaction are written in several, instead of failing with TXN_TOO_LARGE.',
        ),
        ...rollback,
      ],
      rolledBack,
    ),
  },
  '/v1/purge/{key}': {
    parameters: [keyParameter],
    post: operation(
      'purgeKey',
      "Remove a key's old values from the history and the conflict ledger of all regions. The current value stays; version is null if there is none. conflicts is true if the conflict ledger still has writes of the key.",
      [blocking, timeout, regions, idempotencyKey, session],
      { 200: { ...keyAnswer, content: json('PurgeResponse') } },
    ),
  },
};
