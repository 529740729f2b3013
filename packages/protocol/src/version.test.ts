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
  // Version 2 grows by operations, which an older node answers with UNKNOWN_OPERATION, and by messages and fields that are sent only
  // after the other side has announced them (`added-fields.ts`).
  2: '24d2875139beb24d4b364c04e509381a',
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
