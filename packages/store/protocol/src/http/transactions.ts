import { z } from 'zod';
import {
  encoding,
  expiring,
  key,
  stepProblem,
  typedSteps,
  type Encoded,
  type Expiring,
  type HttpTypedStep,
} from './txn-steps.ts';
import { httpViewSchema, type HttpView } from './values.ts';

/* Bodies of transactions and leases over HTTP. Conditions and operations have the shapes that the client library takes. */

export type HttpCondition =
  | ({ readonly key: string; readonly value: string | null } & Encoded)
  | { readonly key: string; readonly version: string | null; readonly relation?: '<' | '=' | '>' };

export type HttpTxnOperation =
  | { readonly get: string }
  | ({ readonly set: string; readonly value: string; readonly lease?: string } & Encoded & Expiring)
  | { readonly delete: string }
  | HttpTypedStep;

export interface HttpTxnBody {
  readonly if?: readonly HttpCondition[];
  readonly then?: readonly HttpTxnOperation[];
  readonly else?: readonly HttpTxnOperation[];
  /** A note for the history. */
  readonly message?: string;
}

export interface HttpTxnResult {
  readonly key: string;
  readonly value?: string | null;
  readonly encoding?: 'base64';
  readonly version: string | null;
  /** The value that a `read` step found, or that an update left in a counter, a bounded counter or a flag. */
  readonly view?: HttpView;
  /** The value's deadline, in milliseconds since the Unix epoch. Absent if it has none. */
  readonly expiresAtMs?: number;
}

export interface HttpTxnResponse {
  /** True if all conditions held and `then` ran, false if `else` ran. */
  readonly succeeded: boolean;
  /** One for each operation of the branch that ran. */
  readonly results: readonly HttpTxnResult[];
  /** Present if `else` ran because this region's share of these bounded counters did not cover the takes. */
  readonly short?: readonly string[];
  readonly behind?: true;
  readonly replicatedTo?: readonly string[];
  readonly region: string;
}

export interface HttpLeaseBody {
  readonly key: string;
  readonly ttlMs: number;
}

export interface HttpLeaseResponse {
  /** The handle that the other requests take. */
  readonly lease: string;
  /** 0 after a revocation. */
  readonly ttlMs: number;
  readonly region: string;
}

/**
 * A lease handle consists of the lease ID, `~`, and the base64url form of the key that the lease was granted with.
 * Every request about a lease needs that key.
 */
export const leaseHandlePattern: RegExp = /^([A-Za-z0-9._-]{1,64})~([A-Za-z0-9_-]+)$/;
export const leaseTtlMsMax: number = 366 * 24 * 3_600_000;

const lease = z.string().regex(leaseHandlePattern, 'must be the lease that POST /v1/leases returned');
const condition = z.union(
  [
    z.strictObject({ key, value: z.string().nullable(), encoding }),
    z.strictObject({ key, version: z.string().nullable(), relation: z.enum(['<', '=', '>']).exactOptional() }),
  ],
  { error: 'must be {"key": key, "value": text or null} or {"key": key, "version": version or null}' },
);
const operation = z.union(
  [
    z.strictObject({ get: key }),
    z.strictObject({
      set: key,
      value: z.string(),
      encoding,
      lease: lease.exactOptional(),
      ...expiring,
    }),
    z.strictObject({ delete: key }),
    ...typedSteps,
  ],
  { error: ({ input }) => stepProblem(input) },
);

export const httpTxnBodySchema: z.ZodType<HttpTxnBody> = z.strictObject({
  if: z.array(condition).exactOptional(),
  then: z.array(operation).exactOptional(),
  else: z.array(operation).exactOptional(),
  message: z.string().exactOptional(),
});
export const httpTxnResultSchema: z.ZodType<HttpTxnResult> = z.strictObject({
  key: z.string(),
  value: z.string().nullable().exactOptional(),
  encoding: z.literal('base64').exactOptional(),
  version: z.string().nullable(),
  view: httpViewSchema.exactOptional(),
  expiresAtMs: z.int().exactOptional(),
});
export const httpTxnResponseSchema: z.ZodType<HttpTxnResponse> = z.strictObject({
  succeeded: z.boolean(),
  results: z.array(httpTxnResultSchema),
  short: z.array(z.string()).exactOptional(),
  behind: z.literal(true).exactOptional(),
  replicatedTo: z.array(z.string()).exactOptional(),
  region: z.string(),
});
export const httpLeaseBodySchema: z.ZodType<HttpLeaseBody> = z.strictObject({
  key,
  ttlMs: z.int().min(1).max(leaseTtlMsMax),
});
export const httpLeaseResponseSchema: z.ZodType<HttpLeaseResponse> = z.strictObject({
  lease,
  ttlMs: z.int().min(0),
  region: z.string(),
});
