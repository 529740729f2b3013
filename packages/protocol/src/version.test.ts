import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { forEarlierClient } from './later-types.ts';
import { protocolVersion } from './messages.ts';
import { clientMessageSchema, jsonSchemaOf, serverMessageSchema } from './schemas.ts';
import { describeLayouts } from './testing/describe.ts';

/**
 * The messages and their layout, by version of the protocol. When this fails: raise `protocolVersion`, add a line here,
 * and say in CHANGELOG and docs/protocol.md what changed. The hash of a version that was not released yet may change, and that of a
 * released one where whoever does not know the rest is never sent it (see `later-types.ts`).
 */
const released: Readonly<Record<number, string>> = {
  1: '7c549400fe30773723092cde68dc5549',
  // With UNAUTHENTICATED and FORBIDDEN, which only clusters with access rules say: no client of before is let in there; and with
  // RATE_LIMITED, which such clients are told as OVERLOADED. And with `renewLeases` and `splitPartitions`, whose answers only who
  // asks so is given; nodes of before answer UNKNOWN_OPERATION.
  2: '9285e3027f305d3e671eb59441d89217',
};

it('changes only with a new protocol version', () => {
  const shape = JSON.stringify([
    jsonSchemaOf(clientMessageSchema),
    jsonSchemaOf(serverMessageSchema),
    describeLayouts(),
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

it('is what docs/protocol.md says', () => {
  const page = new URL('../../../docs/protocol.md', import.meta.url);
  const marker = /(<!-- made from packages\/protocol\/src\/layouts\.ts -->\n)[^]*(<!-- end -->)/;
  const text = readFileSync(page, 'utf8');
  const made = text.replace(marker, (_, start: string, end: string) => `${start}\n${describeLayouts()}\n${end}`);
  if (process.env['SKERRY_WRITE_DOCS'] === '1') writeFileSync(page, made);
  expect(text).toMatch(marker);
  expect(readFileSync(page, 'utf8')).toBe(made);
  expect(text).toContain(`Version ${protocolVersion}.`);
});
