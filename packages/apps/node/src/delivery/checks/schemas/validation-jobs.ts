import { createHash } from 'node:crypto';
import { formatOfKey } from '@skerry/protocol';
import type { JobValue, ValidateJob } from '@skerry/schemas';
import type { Candidate, Schema } from './schema.ts';

/* Translates a node's values and schemas for the `JobRunner`, in whichever process that runs. */

export function schemaTextsOf(schemas: readonly Schema[]): ValidateJob['texts'] {
  return new Map(schemas.flatMap((each) => (each.schema === null ? [] : [[idOf(each), each.schema]])));
}

export function jobValueOf({ key, value, schemas, secret }: Candidate): JobValue {
  const checks = schemas.map((each) => ({
    name: each.name,
    format: each.format ?? formatOfKey(key),
    schemaId: each.schema === null ? null : idOf(each),
  }));
  return { key, bytes: value, checks, secret: secret || schemas.some((each) => each.secret) };
}

const ids = new WeakMap<Schema, string>();

function idOf(schema: Schema): string {
  const id =
    ids.get(schema) ??
    createHash('sha256')
      .update(schema.schema ?? '', 'utf16le')
      .digest('base64');
  ids.set(schema, id);
  return id;
}
