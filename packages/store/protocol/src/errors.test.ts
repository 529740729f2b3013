import { describe, expect, it } from 'vitest';
import { decodeServerFrame, encodeFrame } from './wire/codec.ts';
import { errorCodes, errorEntry, isErrorCode } from '@skerry/api';
import { ProtocolError } from './wire/protocol-error.ts';

describe('the error table', () => {
  it('has only codes that round-trip through the codec', () => {
    for (const code of errorCodes) {
      const message = {
        kind: 'answer' as const,
        requestId: 1,
        answer: { kind: 'error' as const, code, detail: 'why' },
      };
      expect(decodeServerFrame(encodeFrame([message]))).toEqual([message]);
    }
  });

  it('rejects unknown codes', () => {
    expect(isErrorCode('toString')).toBe(false);
    const unknown = { kind: 'goodbye' as const, code: 'NO_SUCH_CODE' as never, detail: '' };
    expect(() => decodeServerFrame(encodeFrame([unknown]))).toThrow(ProtocolError);
  });

  it('gives every code a full sentence and an HTTP error status', () => {
    for (const code of errorCodes) {
      const { text, httpStatus } = errorEntry(code);
      expect(text).toMatch(/^[A-Z].*\.$/);
      expect(httpStatus).toBeGreaterThanOrEqual(400);
      expect(httpStatus).toBeLessThan(600);
    }
  });

  it('marks errors as indefinite if they can occur after the request was executed', () => {
    for (const code of [
      'CONNECTION_LOST',
      'TIMEOUT',
      'ABORTED',
      'CLOSED',
      'STOPPING',
      'SEQUENCE_ANSWERED',
      'SLOW_CONSUMER',
    ] as const) {
      expect(errorEntry(code).definite).toBe(false);
    }
  });
});
