import { ConsulError, unsupported } from './errors.ts';
import { JsonInput } from './json-input.ts';
import type { KvOperation } from './kv-steps.ts';

export const operationsMax = 64;

/** Reads the body of `PUT /v1/txn`. */
export function parseTransaction(body: Uint8Array): KvOperation[] {
  const items = JsonInput.parse(body, 'Failed to parse body').items('api.TxnOps');
  if (items.length > operationsMax)
    throw new ConsulError(413, `Transaction contains too many operations (${items.length} > ${operationsMax})`);
  return items.flatMap((item) => {
    const readers = { KV: operationOf, Node: refuseCatalog, Service: refuseCatalog, Check: refuseCatalog };
    return item.fields(readers, { goType: 'api.TxnOp', path: 'TxnOp', strict: true }).KV ?? [];
  });
}

function operationOf(input: JsonInput): KvOperation | null {
  if (input.isNull) return null;
  const { Verb, Key, Value, Flags, Index, Session } = input.fields(
    {
      Verb: (field) => field.string('api.KVOp'),
      Key: (field) => field.string(),
      Value: (field) => field.bytes(),
      Flags: (field) => field.uint64(),
      Index: (field) => field.uint64(),
      Session: (field) => field.string(),
      Namespace: refuseScope,
      Partition: refuseScope,
    },
    { goType: 'api.KVTxnOp', path: 'KVTxnOp.KV', strict: true },
  );
  return { verb: Verb, key: Key, value: Value, flags: Flags, index: Index, session: Session };
}

function refuseCatalog(field: JsonInput): void {
  if (!field.isNull) throw unsupported('catalog operations in a transaction');
}

function refuseScope(field: JsonInput): void {
  if (field.string() !== '') throw unsupported('namespaces or admin partitions');
}
