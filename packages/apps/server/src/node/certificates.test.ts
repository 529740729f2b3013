import type { LiveCertificates } from '@skerry/sockets';
import { afterEach, expect, test, vi } from 'vitest';
import { watchCertificateFiles } from './certificates.ts';
import { capturingLog } from '../../../node/src/testing/logs.ts';

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;

afterEach(() => {
  vi.useRealTimers();
});

test('a node that keeps running warns once a day from 14 days before its certificate expires', () => {
  vi.useFakeTimers({ toFake: ['Date'], now: 0 });
  const lines: string[] = [];
  const watch = vi.fn<LiveCertificates['watch']>();
  const current = { endMs: 365 * dayMs, rejections: { asServer: null, asClient: null } };
  watchCertificateFiles({ current, watch } as never, {} as never, capturingLog(lines));
  const warningsUntil = (day: number): string[] => {
    for (; Date.now() < day * dayMs; vi.setSystemTime(Date.now() + hourMs)) watch.mock.calls[0]?.[0].polled?.();
    return lines.splice(0).filter((line) => line.includes('renew it'));
  };
  expect(warningsUntil(351)).toEqual([]);
  expect(warningsUntil(365)).toHaveLength(14);
  expect(warningsUntil(366)).toEqual([expect.stringContaining('has expired')]);
});
