import { fromHex, isClientId, toHex, utf8Decode, utf8Encode, type ClientId } from '@skerry/base';
import type { ClientRequest, Operation, WriteId, Compare, TxnOperation } from './operations.ts';
import { bareVersionOf } from './content-version.ts';

/* Global calls: a get, set, delete, swap or small transaction with `regions: 'global'`, which is linearizable across all regions (I37). */

export type GlobalWrite = Extract<Operation, { readonly kind: 'set' | 'delete' | 'swap' | 'txn' }>;

/** Why any other call refuses `regions: 'global'`. */
export const notAGlobalCall =
  "'global' applies only to get, set, delete and swap of one plain value, and to a transaction that is such a swap";

/** Says why the operation cannot be a global call, or returns null if it can. */
export function globalCallProblem(operation: ClientRequest['operation']): string | null {
  const { kind } = operation;
  if (kind === 'txn') return isSwapOfOneKey(operation) ? null : notAGlobalCall;
  if (kind !== 'get' && kind !== 'set' && kind !== 'delete' && kind !== 'swap') return notAGlobalCall;
  if (kind !== 'swap' && !operation.consistent) return "regions: 'global' cannot be combined with consistent: false";
  if ('lease' in operation && operation.lease !== undefined)
    return "regions: 'global' cannot be combined with a lease, which exists in only one region; use a deadline instead";
  if (kind === 'delete' && operation.remoteOnly === true) return "regions: 'global' cannot be combined with remoteOnly";
  return null;
}

/** True for a transaction with conditions on one key, which sets or deletes that plain value, and otherwise at most reads it. */
function isSwapOfOneKey({ compares, then, otherwise }: Extract<Operation, { readonly kind: 'txn' }>): boolean {
  const [write] = then;
  if (write === undefined || then.length > 1 || otherwise.length > 1 || compares.length === 0) return false;
  const isPlainSet = write.kind === 'set' && write.lease === undefined && (write.flags ?? '0') === '0';
  const isOfContent = (one: Compare): boolean =>
    one.kind === 'version' && one.version !== null && one.version !== bareVersionOf(one.version);
  return (
    (isPlainSet || write.kind === 'delete') &&
    !compares.some(isOfContent) &&
    otherwise.every(({ kind }) => kind === 'get') &&
    [...compares, ...otherwise].every(({ key }) => key === write.key)
  );
}

/** The write must have no {@link globalCallProblem}. */
export function keyOfGlobalWrite(write: GlobalWrite): string {
  return write.kind === 'txn' ? (write.then[0] as TxnOperation).key : write.key;
}

/**
 * Identifies a global write in every region. Each write has a client ID of its own, which begins with the wall-clock time of its
 * first attempt. That time decides how long the regions keep the outcome.
 */
export interface GlobalTicket {
  readonly key: string;
  readonly client: ClientId;
  readonly sequence: number;
  /** The name of the write's idempotency key. All attempts with that name are one write. */
  readonly idempotencyName?: string | undefined;
}

/** The ID of an attempt of the global write that has `client` to itself. */
export function globalWriteId(client: ClientId, retry: boolean): WriteId {
  return { client, sequence: 1, answeredBelow: 1, retry };
}

export function globalTicketOf(key: string, id: Pick<WriteId, 'client' | 'sequence' | 'idempotency'>): GlobalTicket {
  return { key, client: id.client, sequence: id.sequence, idempotencyName: id.idempotency?.name };
}

/** Formats the ticket as `global:CLIENT:SEQUENCE:KEY`, with the key in hexadecimal. The name of an idempotency key follows. */
export function globalTicketText({ key, client, sequence, idempotencyName }: GlobalTicket): string {
  const suffix = idempotencyName === undefined ? '' : `:${idempotencyName}`;
  return `global:${client}:${sequence}:${toHex(utf8Encode(key))}${suffix}`;
}

/** Parses the output of {@link globalTicketText}. Returns null for any other text, such as the ticket of a regional write. */
export function parseGlobalTicket(text: string): GlobalTicket | null {
  const match = /^global:([0-9a-f]{32}):([1-9][0-9]{0,14}):([0-9a-f]+)(?::([0-9a-f]{32}))?$/.exec(text);
  const [, client = '', sequence, encodedKey = '', idempotencyName] = match ?? [];
  const bytes = fromHex(encodedKey);
  const key = bytes && utf8Decode(bytes);
  return key === null || !isClientId(client) ? null : { key, client, sequence: Number(sequence), idempotencyName };
}
