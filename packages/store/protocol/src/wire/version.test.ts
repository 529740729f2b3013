import { createHash } from 'node:crypto';
import { expect, it } from 'vitest';
import { protocolVersion } from './messages.ts';
import { thisBuild } from '../testing/arbitraries.ts';
import { messageShape, senders } from '../testing/shapes.ts';

/**
 * The hash of the messages and their layout, by protocol version. If this test fails, raise `protocolVersion`, add a
 * line here, and describe the change in CHANGELOG and packages/store/protocol/README.md. The hash of an unreleased version
 * may change. The hash of a released version may change only if the additions are never sent to a peer that does not
 * know them (see `features.ts`).
 */
const released: Readonly<Record<number, string>> = {
  1: '7c549400fe30773723092cde68dc5549',
  // Version 2 may gain operations, which an older node rejects with UNKNOWN_OPERATION. It may also gain messages and
  // fields that are sent only after the other side has announced them (`features.ts`).
  2: 'dfdefcfb973574ad87e4eaf338daf95f',
};

it('the message layouts match the recorded hash of this protocol version', () => {
  const shape = JSON.stringify(senders.map((sender) => messageShape(thisBuild, sender)));
  const hash = createHash('sha256').update(shape).digest('hex').slice(0, 32);
  expect(hash).toBe(released[protocolVersion]);
});
