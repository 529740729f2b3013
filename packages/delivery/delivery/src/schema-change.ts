import { equalBytes } from '@skerry/base';
import type { CallOptions } from '@skerry/client';
import { decodeSchemaRecord, encodeSchemaRecord, schemaKeys, type PrefixSchema } from '@skerry/delivery-records';
import { DeliveryError } from './errors.ts';
import type { KeyChange, SchemaChange } from './plan-types.ts';
import { inTime, type Store } from './store.ts';

/** Compares the wanted schemas of a prefix with the stored ones. Resolves to null if they are equal. */
export async function readSchemaChange(
  db: Store,
  prefix: string,
  { wanted, call }: { readonly wanted: readonly PrefixSchema[]; readonly call: CallOptions },
): Promise<SchemaChange | null> {
  const response = await db.get(schemaKeys(prefix).current, { ...call, as: 'bytes' });
  const { value, version } = inTime(response, prefix, call);
  const stored = value === null ? [] : decodeSchemaRecord(value)?.schemas;
  if (stored === undefined)
    throw new DeliveryError(
      'BAD_RECORD',
      `the schemas of ${prefix} were written by a later release. Upgrade this program`,
    );
  return haveSameSchemas(stored, wanted) ? null : { stored, version, wanted };
}

export function haveSameSchemas(a: readonly PrefixSchema[], b: readonly PrefixSchema[]): boolean {
  return equalBytes(encodeSchemaRecord({ schemas: a }), encodeSchemaRecord({ schemas: b }));
}

/** The record that puts these schemas in force, or null if there are none. */
export function schemaValue(schemas: readonly PrefixSchema[]): Uint8Array | null {
  return schemas.length === 0 ? null : encodeSchemaRecord({ schemas });
}

export function schemaWrite(prefix: string, { wanted, version }: Pick<SchemaChange, 'wanted' | 'version'>): KeyChange {
  return { key: schemaKeys(prefix).current, value: schemaValue(wanted), version };
}
