import { ConsulError, unsupported } from './errors.ts';
import { JsonInput } from './json-input.ts';
import type { KvOperation } from './kv-steps.ts';

const operationsMax = 64;

/** Reads the body of `PUT /v1/txn`. */
export function parseTransaction(body: Uint8Array): KvOperation[] {
  const items = JsonInput.parse(body, 'Failed to parse body').items('api.TxnOps');
  if (items.length > operationsMax)
    throw new ConsulError(413, `Transaction contains too many operations (${items.length} > ${operationsMax})`);
  return items.flatMap((item) => {
    const { KV, ...catalog } = item.fields(['KV', 'Node', 'Service', 'Check'], {
      goType: 'api.TxnOp',
      path: 'TxnOp',
      strict: true,
    });
    if (Object.values(catalog).some(({ isNull }) => !isNull)) throw unsupported('catalog operations in a transaction');
    return KV.isNull ? [] : [operationOf(KV)];
  });
}

function operationOf(input: JsonInput): KvOperation {
  const { Verb, Key, Value, Flags, Index, Session, Namespace, Partition } = input.fields(
    ['Verb', 'Key', 'Value', 'Flags', 'Index', 'Session', 'Namespace', 'Partition'],
    { goType: 'api.KVTxnOp', path: 'KVTxnOp.KV', strict: true },
  );
  if (Namespace.string() + Partition.string() !== '') throw unsupported('namespaces or admin partitions');
  return {
    verb: Verb.string('api.KVOp'),
    key: Key.string(),
    value: Value.bytes(),
    flags: Flags.uint64(),
    index: Index.uint64(),
    session: Session.string(),
  };
}
