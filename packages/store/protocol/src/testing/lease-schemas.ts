import type { Answer, ControlOperation, Operation, Outcome } from '@skerry/api';
import { z } from 'zod';

type Of<T, Kind> = z.ZodType<Extract<T, { readonly kind: Kind }>> & z.core.$ZodTypeDiscriminable;
type Asked<Kind> = Of<Operation | ControlOperation, Kind>;

/** Fields that `message-schemas.ts` defines for all messages. */
interface Common {
  readonly text: z.ZodString;
  readonly key: z.ZodString;
  readonly lease: z.ZodString;
  readonly outcome: z.ZodType<Outcome>;
}

const uint = z.int().min(0);
const sessionShape = { behavior: z.enum(['release', 'delete']), lockDelayMs: uint };

export function leaseOperationSchemas({
  text,
  key,
  lease,
}: Omit<Common, 'outcome'>): readonly [
  Asked<'leaseGrant'>,
  Asked<'leases'>,
  Asked<'leaseKeepAlive'>,
  Asked<'leaseRevoke'>,
  Asked<'renewLeases'>,
] {
  const session = z.strictObject({ ...sessionShape, description: text });
  return [
    z.strictObject({ kind: z.literal('leaseGrant'), lease, ttlMs: uint.min(1), key, session: session.exactOptional() }),
    z.strictObject({
      kind: z.literal('leases'),
      name: text,
      prefix: z.boolean(),
      after: key,
      limit: uint,
      consistent: z.boolean(),
      waitAbove: uint.exactOptional(),
    }),
    z.strictObject({ kind: z.literal('leaseKeepAlive'), lease, key }),
    z.strictObject({ kind: z.literal('leaseRevoke'), lease, key }),
    z.strictObject({ kind: z.literal('renewLeases'), leases: z.array(lease), key }),
  ];
}

export function leaseAnswerSchemas({
  text,
  lease,
  outcome,
}: Omit<Common, 'key'>): readonly [Of<Answer, 'renewed'>, Of<Answer, 'lease'>, Of<Answer, 'leases'>] {
  const leaseInfo = z.strictObject({
    lease: text,
    ttlMs: uint,
    remainingMs: uint,
    session: z.strictObject({ ...sessionShape, description: text, createIndex: uint }).exactOptional(),
    keys: z.array(text).exactOptional(),
  });
  return [
    z.strictObject({ kind: z.literal('renewed'), ended: z.array(lease), timeout: z.boolean() }),
    z.strictObject({
      kind: z.literal('lease'),
      timeout: z.boolean(),
      outcome,
      ttlMs: uint,
      ticket: text.exactOptional(),
      revision: uint.exactOptional(),
    }),
    z.strictObject({
      kind: z.literal('leases'),
      entries: z.array(leaseInfo),
      next: text.nullable(),
      revision: uint,
      sessionIndex: uint,
      timeout: z.boolean(),
    }),
  ];
}
