import type { Txn, TxnAction, TxnCompare } from '@skerry/client';
import { decodeSchemaRecord, encodeSchemaRecord, schemaKeys, type PrefixSchema } from '@skerry/delivery-records';
import type { SchemaChange } from '../../plan-types.ts';
import { hashOf } from '../../record.ts';
import { schemaValue } from '../../schema-change.ts';
import type { StartRecord, UndoEntry } from '../records/formats.ts';
import type { Obstacle } from '../decisions/obstacles.ts';
import { RolloutRefusal } from '../records/reasons.ts';
import type { RolloutStore } from '../records/store.ts';

/* A rollout can replace the schemas of its prefix. They change in the transactions of its promotion and its undo, and at no other time. */

/** Stores the schemas with the start, so that the node validates the candidate against them. */
export function candidateWrite(prefix: string, id: string, { wanted }: SchemaChange): TxnAction {
  return { set: schemaKeys(prefix).candidate, value: encodeSchemaRecord({ schemas: wanted, rollout: id }) };
}

/** Returns the undo entry for the schema record. Unlike the other entries, its key is outside the prefix. */
export function undoEntry(prefix: string, { wanted, version }: SchemaChange): UndoEntry {
  const value = schemaValue(wanted);
  return { key: schemaKeys(prefix).current, hash: value && hashOf(value), existed: version !== null };
}

/** The schemas that a key holds for this rollout, or null if it holds those of another one. */
async function readFor(store: RolloutStore, key: string, id: string): Promise<readonly PrefixSchema[] | null> {
  const value = (await store.get(key))?.value;
  const record = value == null ? null : decodeSchemaRecord(value);
  return record?.rollout === id ? record.schemas : null;
}

export function readCandidateSchemas(store: RolloutStore, id: string): Promise<readonly PrefixSchema[] | null> {
  return readFor(store, schemaKeys(store.prefix).candidate, id);
}

function putInForce(prefix: string, schemas: readonly PrefixSchema[]): TxnAction {
  const [key, value] = [schemaKeys(prefix).current, schemaValue(schemas)];
  return value === null ? { delete: key } : { set: key, value };
}

export interface SchemaSteps extends Txn {
  readonly if: TxnCompare[];
  readonly then: TxnAction[];
}

/** The conditions and writes that a promotion adds for the schemas. */
export async function promotionSteps(
  store: RolloutStore,
  { id, schemas }: StartRecord,
): Promise<SchemaSteps | Obstacle> {
  if (schemas === undefined) return { if: [], then: [] };
  const keys = schemaKeys(store.prefix);
  const [current, wanted] = await Promise.all([store.get(keys.current), readCandidateSchemas(store, id)]);
  const version = current?.version ?? null;
  if (version !== schemas.replaces)
    return { kind: (version ?? '') > (schemas.replaces ?? '') ? 'hotfix' : 'lag', key: keys.current };
  if (wanted === null) return { kind: 'lag', key: keys.current };
  const replaced = (current?.value && decodeSchemaRecord(current.value)?.schemas) ?? [];
  return {
    if: [{ key: keys.current, version }],
    then: [
      putInForce(store.prefix, wanted),
      { set: keys.replaced, value: encodeSchemaRecord({ schemas: replaced, rollout: id }) },
      { delete: keys.candidate },
    ],
  };
}

/** The conditions and writes that an undo adds for the schemas. It refuses if they have changed since the promotion. */
export async function undoSteps(store: RolloutStore, id: string, { key, hash }: UndoEntry): Promise<SchemaSteps> {
  const [current, replaced] = await Promise.all([
    store.get(key),
    readFor(store, schemaKeys(store.prefix).replaced, id),
  ]);
  if (replaced === null || (current?.value == null ? null : hashOf(current.value)) !== hash)
    throw new RolloutRefusal(
      'changed',
      `the schemas of ${store.prefix} have changed since the promotion, so nothing was undone; revert the commit instead`,
    );
  return { if: [{ key, version: current?.version ?? null }], then: [putInForce(store.prefix, replaced)] };
}
