import { describe, expect, test } from 'vitest';
import { directLinkLimits } from './limits.ts';

describe('inconsistent link limits', () => {
  test.each([
    [{ frameBytesMax: 1_000, unsentBytesMax: 1_999 }, 'unsentBytesMax must be at least twice frameBytesMax'],
    [{ pingMs: 600 }, 'deadMs must be at least twice pingMs'],
    [{ redialMsMin: 501 }, 'redialMsMax must be at least redialMsMin'],
  ])('%j are refused', (changes, message) => {
    expect(() => directLinkLimits(changes)).toThrow(message);
  });
});
