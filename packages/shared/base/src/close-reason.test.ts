import { expect, test, vi } from 'vitest';
import { closeReason } from './close-reason.ts';

test('a long detail is cut to 123 bytes without encoding it again for each character', () => {
  const encode = vi.spyOn(TextEncoder.prototype, 'encode');
  const reason = closeReason('WRONG_CLUSTER', 'é'.repeat(2_000));
  const encodings = encode.mock.calls.length;
  encode.mockRestore();
  expect(reason).toBe(`WRONG_CLUSTER: ${'é'.repeat(54)}`);
  expect(encodings).toBeLessThan(124);
});
