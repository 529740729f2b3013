import type { z } from 'zod';
import {
  httpLeaseBodySchema,
  httpLeaseResponseSchema,
  httpTxnBodySchema,
  httpTxnResponseSchema,
  leaseHandlePattern,
} from '../http/transactions.ts';
import {
  blocking,
  bypass,
  conditionErrors,
  deadlinePassed,
  idempotencyKey,
  json,
  operation,
  path,
  regionsOrGlobal,
  scope,
  session,
  skipSchema,
  text,
  timeout,
  type JsonObject,
} from './parts.ts';

export const transactionSchemas: Readonly<Record<string, z.ZodType>> = {
  TxnBody: httpTxnBodySchema,
  TxnResponse: httpTxnResponseSchema,
  LeaseBody: httpLeaseBodySchema,
  LeaseResponse: httpLeaseResponseSchema,
};

const handle: JsonObject = {
  ...path('lease', 'The lease, as the grant returned it.'),
  schema: { ...text, pattern: leaseHandlePattern.source },
};

function leaseOperation(operationId: string, summary: string): JsonObject {
  return operation(operationId, summary, [blocking, timeout, idempotencyKey], {
    200: { description: 'The lease and its TTL, which is 0 after a revocation.', content: json('LeaseResponse') },
  });
}

export const transactionPaths: JsonObject = {
  '/v1/txn': {
    post: {
      ...operation(
        'runTransaction',
        'Atomically run the steps in then if all conditions hold and the shares cover their takes, and otherwise those in else.',
        [blocking, timeout, regionsOrGlobal, scope, skipSchema, bypass, idempotencyKey, session],
        {
          ...conditionErrors,
          200: { description: 'The branch that ran, and its results.', content: json('TxnResponse') },
          409: deadlinePassed,
        },
      ),
      requestBody: { required: true, content: json('TxnBody') },
    },
  },
  '/v1/leases': {
    post: {
      ...leaseOperation('grantLease', 'Grant a lease. It can hold keys of the same partition as key.'),
      requestBody: { required: true, content: json('LeaseBody') },
    },
  },
  '/v1/leases/{lease}': {
    parameters: [handle],
    delete: leaseOperation('revokeLease', 'Revoke a lease and delete its keys.'),
  },
  '/v1/leases/{lease}/renew': {
    parameters: [handle],
    post: leaseOperation('renewLease', 'Restart the TTL of a lease.'),
  },
};
