import type { SkippedKey } from '@skerry/api';
import { z } from 'zod';

/** One committed change of a register. */
export interface HttpChange {
  readonly key: string;
  readonly revision: number;
  readonly partition: number;
  /** When this region committed the change, in RFC 3339. */
  readonly time: string;
  /** Where the write was made. */
  readonly region: string | null;
  readonly author: string | null;
  readonly message: string | null;
  /** Null if the key was deleted. Absent if the value was purged. */
  readonly value?: string | null;
  readonly encoding?: 'base64';
  readonly version: string;
  /** The value's deadline, in milliseconds since the Unix epoch. Absent if it has none. */
  readonly expiresAtMs?: number;
  readonly deleted: boolean;
  /** Set on a deletion if the value has reached its deadline. */
  readonly expired?: true;
  readonly purged: boolean;
  /** The value was written before the oldest change that is kept, so its author and message are unknown. */
  readonly baseline: boolean;
}

export interface HttpHistoryResponse {
  readonly entries: readonly HttpChange[];
  /** Pass it as `before` for older changes. Null after the last page. */
  readonly next: string | null;
  /** The conflict ledger has writes to this key that lost a merge. */
  readonly conflicts: boolean;
  readonly behind?: true;
  readonly region: string;
}

export interface HttpRollbackResponse {
  /** `planned` is the outcome of a dry run. */
  readonly outcome: 'applied' | 'planned';
  readonly atomic: boolean;
  /** The number of keys that were written. */
  readonly applied: number;
  /** `from` is the value before the rollback, with its `version`. Null means that the key does not exist. */
  readonly changes: readonly {
    readonly key: string;
    readonly from: string | null;
    readonly to: string | null;
    readonly encoding?: 'base64';
    readonly version: string | null;
    readonly fromExpiresAtMs?: number;
    readonly toExpiresAtMs?: number;
  }[];
  /** The keys under the prefix that differ but were left unchanged. */
  readonly skipped: readonly SkippedKey[];
  /** The keys that were left unchanged because the deadline of their past value has passed. */
  readonly expired?: readonly string[];
  readonly region: string;
}

const textOrNull = z.string().nullable();
const encoding = z.literal('base64').exactOptional();

export const httpHistoryResponseSchema: z.ZodType<HttpHistoryResponse> = z.strictObject({
  entries: z.array(
    z.strictObject({
      key: z.string(),
      revision: z.int(),
      partition: z.int(),
      time: z.iso.datetime(),
      region: textOrNull,
      author: textOrNull,
      message: textOrNull,
      value: textOrNull.exactOptional(),
      encoding,
      version: z.string(),
      expiresAtMs: z.int().exactOptional(),
      deleted: z.boolean(),
      expired: z.literal(true).exactOptional(),
      purged: z.boolean(),
      baseline: z.boolean(),
    }),
  ),
  next: textOrNull,
  conflicts: z.boolean(),
  behind: z.literal(true).exactOptional(),
  region: z.string(),
});

export const httpRollbackResponseSchema: z.ZodType<HttpRollbackResponse> = z.strictObject({
  outcome: z.enum(['applied', 'planned']),
  atomic: z.boolean(),
  applied: z.int(),
  changes: z.array(
    z.strictObject({
      key: z.string(),
      from: textOrNull,
      to: textOrNull,
      encoding,
      version: textOrNull,
      fromExpiresAtMs: z.int().exactOptional(),
      toExpiresAtMs: z.int().exactOptional(),
    }),
  ),
  skipped: z.array(z.strictObject({ key: z.string(), reason: z.enum(['lock', 'leased', 'otherType']) })),
  expired: z.array(z.string()).exactOptional(),
  region: z.string(),
});
