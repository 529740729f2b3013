import { describe, expect, test } from 'vitest';
import { checkLimits, defaultNatsLinkLimits, partBytesOf } from './limits.ts';
import type { NatsConnection } from '@nats-io/transport-node';

describe('the limits of a NATS link', () => {
  test('are valid by default', () => {
    expect(() => checkLimits(defaultNatsLinkLimits)).not.toThrow();
  });

  test.each([{ streamBytesMax: 0 }, { publishWindowMax: 1.5 }, { bytesMax: 10 }, { publishQueueBytesMax: 10 }])(
    'are refused with %j',
    (wrong) => {
      expect(() => checkLimits({ ...defaultNatsLinkLimits, ...wrong })).toThrow();
    },
  );

  test("keep each part of a split message small enough to fit in the server's max_payload with its headers", () => {
    const on = (payloadBytesMax: number): number =>
      partBytesOf({ info: { max_payload: payloadBytesMax } } as NatsConnection, defaultNatsLinkLimits);
    expect(on(8 * 1024 * 1024)).toBe(defaultNatsLinkLimits.partBytesMax);
    expect(on(10_000)).toBeLessThan(8000);
    expect(on(100)).toBe(1);
  });
});
