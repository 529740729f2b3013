import { z } from 'zod';
import { httpDocumentResponseSchema } from '../http/http.ts';
import {
  blocking,
  bypass,
  consistent,
  copies,
  deadline,
  flag,
  idempotencyKey,
  ifMatch,
  keyAnswer,
  maxStaleness,
  notModified,
  operation,
  query,
  reference,
  regions,
  session,
  timeout,
  writeAnswers,
  type JsonObject,
} from './parts.ts';

const pointer = z.string().regex(/^(\/([^~/]|~[01])*)*$/);

export const documentSchemas: Readonly<Record<string, z.ZodType>> = {
  DocumentResponse: httpDocumentResponseSchema,
  DocumentContent: z.looseObject({}),
  JsonPatch: z.array(
    z.union([
      z.looseObject({ op: z.enum(['add', 'replace', 'test']), path: pointer, value: z.unknown() }),
      z.looseObject({ op: z.enum(['move', 'copy']), path: pointer, from: pointer }),
      z.looseObject({ op: z.literal('remove'), path: pointer }),
    ]),
  ),
};

const raw = query('raw', flag, 'Return only the content. A missing key then returns 404.');
const conflicts = query('conflicts', flag, 'Also return the values that lost concurrent assignments.');
const writeParameters = [
  consistent,
  blocking,
  timeout,
  regions,
  copies('w'),
  ...deadline,
  bypass,
  idempotencyKey,
  session,
];

/**
 * The operations that read and edit a document as JSON. The one that writes Automerge chunks is defined with the other
 * value types.
 */
export const documentOperations: JsonObject = {
  get: operation(
    'getDocument',
    'Read a document as JSON, how full its history is, and its Automerge chunks. Fails with WRONG_TYPE if the key holds a different type.',
    [consistent, blocking, timeout, regions, copies('r'), maxStaleness, raw, conflicts, session],
    {
      200: {
        ...keyAnswer,
        content: {
          'application/json': { schema: { anyOf: [reference('DocumentResponse'), reference('DocumentContent')] } },
        },
      },
      304: notModified,
    },
  ),
  put: {
    ...operation(
      'saveDocument',
      'Make a document equal to the body, or create it. Only the differences are written, and they merge with concurrent edits. With the ETag of a read in If-Match, the request fails if the document has changed since.',
      [...writeParameters, ifMatch],
      writeAnswers,
    ),
    requestBody: { required: true, content: { 'application/json': { schema: reference('DocumentContent') } } },
  },
  patch: {
    ...operation(
      'patchDocument',
      'Edit or create a document with JSON Merge Patch (RFC 7396) or JSON Patch (RFC 6902). The edit merges with concurrent edits.',
      writeParameters,
      writeAnswers,
    ),
    requestBody: {
      required: true,
      content: {
        'application/merge-patch+json': { schema: reference('DocumentContent') },
        'application/json-patch+json': { schema: reference('JsonPatch') },
      },
    },
  },
};
