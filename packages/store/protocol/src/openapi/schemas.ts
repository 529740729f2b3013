import type { z } from 'zod';
import {
  httpSchemaBodySchema,
  httpSchemaResponseSchema,
  httpSchemasResponseSchema,
  httpValidationResponseSchema,
  httpViolationsResponseSchema,
} from '../http/schemas.ts';
import { bytes, consistent, flag, json, keyParameter, operation, path, query, text, type JsonObject } from './parts.ts';

export const schemaSchemas: Readonly<Record<string, z.ZodType>> = {
  SchemaBody: httpSchemaBodySchema,
  SchemaResponse: httpSchemaResponseSchema,
  SchemasResponse: httpSchemasResponseSchema,
  ValidationResponse: httpValidationResponseSchema,
  ViolationsResponse: httpViolationsResponseSchema,
};

const schema = { 200: { description: 'The schema.', content: json('SchemaResponse') } };

export const schemaPaths: JsonObject = {
  '/v1/schemas': {
    get: operation(
      'listSchemas',
      'List the schemas that can apply to keys which the caller may read.',
      [query('prefixes', flag, 'Include the schemas that manifests gave to the prefixes which the caller may read.')],
      {
        200: { description: 'The schemas that this node knows, by name.', content: json('SchemasResponse') },
      },
    ),
  },
  '/v1/schemas/{name}': {
    parameters: [
      path(
        'name',
        'The name of the schema: 1 to 64 characters from A-Z a-z 0-9 . _ -. The name of a schema from a manifest is its prefix and pattern, and such a schema can only be read.',
      ),
    ],
    get: operation('getSchema', 'Read a schema.', [], schema),
    put: {
      ...operation(
        'setSchema',
        'Create or replace a schema. In keys, * matches within one segment and ** matches anything. Requires the right to operate.',
        [
          query(
            'allowExisting',
            flag,
            'Set the schema although stored values violate it, instead of failing with 422.',
          ),
        ],
        schema,
      ),
      requestBody: { required: true, content: json('SchemaBody') },
    },
    delete: operation('deleteSchema', 'Delete a schema and return it. Requires the right to operate.', [], schema),
  },
  '/v1/violations': {
    get: operation(
      'listViolations',
      'Validate one page of the stored values that the caller may read.',
      [
        query('schema', text, 'The name of one schema. By default, all schemas apply.'),
        query('after', text, 'The value of next in the previous page.'),
        consistent,
      ],
      {
        200: {
          description: 'The violations of one page. It can be empty although next is set.',
          content: json('ViolationsResponse'),
        },
      },
    ),
  },
  '/v1/validate/{key}': {
    parameters: [keyParameter],
    post: {
      ...operation('validateValue', 'Validate a value without writing it. Requires the right to read the key.', [], {
        200: { description: 'The result, also for an invalid value.', content: json('ValidationResponse') },
      }),
      requestBody: {
        required: false,
        description: 'The value, which may be empty. Any content type is accepted.',
        content: { 'application/octet-stream': { schema: bytes } },
      },
    },
  },
};
