import type { Answer } from '@skerry/api';
import { isWellFormed, type NodeId } from '@skerry/base';
import { z } from 'zod';

const uint = z.int().min(0);
const node = z
  .string()
  .regex(/^[A-Za-z0-9](?:[A-Za-z0-9._-]{0,62}[A-Za-z0-9])?$/)
  .transform((value) => value as NodeId);

const partition = z.strictObject({
  partition: uint,
  role: z.string().refine(isWellFormed),
  term: uint,
  leader: node.nullable(),
  commit: uint,
  applied: uint,
  firstIndex: uint,
  lastIndex: uint,
  pending: uint,
  voters: z.array(node),
  learners: z.array(node),
  quorum: z.boolean(),
});

/** The response to `GET /v1/status`, for the OpenAPI document. */
export const statusAnswerSchema: z.ZodType<Extract<Answer, { kind: 'status' }>> = z.strictObject({
  kind: z.literal('status'),
  status: z.strictObject({
    node,
    partitions: z.array(partition),
    storageFull: z.boolean(),
    peers: z.array(node),
    timeMs: uint.exactOptional(),
    acceptsDeadlines: z.literal(true).exactOptional(),
  }),
});
