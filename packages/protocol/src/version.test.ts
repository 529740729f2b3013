import { createHash } from 'node:crypto';
import { expect, it } from 'vitest';
import { forEarlierClient } from './later-types.ts';
import * as layouts from './layouts.ts';
import { protocolVersion } from './messages.ts';
import { operandLayout, stepLayout, stepResultLayout } from './program-layouts.ts';
import { clientMessageSchema, jsonSchemaOf, serverMessageSchema } from './schemas.ts';

/**
 * The messages and their layout, by version of the protocol. When this fails: raise `protocolVersion`, add a line here,
 * and say in CHANGELOG and packages/protocol/README.md what changed. The hash of a version that was not released yet may change, and that of a
 * released one where whoever does not know the rest is never sent it (see `later-types.ts`).
 */
const released: Readonly<Record<number, string>> = {
  1: '7c549400fe30773723092cde68dc5549',
  // With UNAUTHENTICATED and FORBIDDEN, which only clusters with access rules say: no client of before is let in there; and with
  // RATE_LIMITED, which such clients are told as OVERLOADED. And with `renewLeases` and `splitPartitions`, whose answers only who
  // asks so is given; nodes of before answer UNKNOWN_OPERATION. And with the fields of `added-fields.ts`, which both sides announce first.
  // And with the messages of admission control, which need the same announcement, and with `regions` and the voter operations.
  // And with `message` and the operations on the history, which a node announces as `history`.
  // And with the operations behind the etcd and Consul APIs, which nodes of before answer with UNKNOWN_OPERATION.
  2: '79ad03a1e918ce011d9dbbed7df887c7',
};

it('changes only with a new protocol version', () => {
  const shape = JSON.stringify([
    jsonSchemaOf(clientMessageSchema),
    jsonSchemaOf(serverMessageSchema),
    [
      layouts.clientControlLayout,
      layouts.operationLayout,
      layouts.valueChangeLayout,
      layouts.compareLayout,
      layouts.txnOperationLayout,
      layouts.serverControlLayout,
      layouts.answerLayout,
      layouts.valueViewLayout,
      stepLayout,
      operandLayout,
      stepResultLayout,
    ].map(({ alternatives }) => alternatives.map(({ kind, tag, fields }) => ({ kind, tag, fields }))),
    layouts.recordLayouts.map(({ name, fields }) => [name, fields]),
  ]);
  const hash = createHash('sha256').update(shape).digest('hex').slice(0, 32);
  expect(hash).toBe(released[protocolVersion]);
});

it('tells clients of before, who are not limited by a token, what they know', () => {
  const limited = {
    kind: 'answer',
    requestId: 1,
    answer: { kind: 'error', code: 'RATE_LIMITED', detail: 'x' },
  } as const;
  expect(forEarlierClient(limited)).toEqual({ ...limited, answer: { ...limited.answer, code: 'OVERLOADED' } });
});
