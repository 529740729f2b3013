import { expect, test } from 'vitest';
import { Batcher, type BatchPolicy } from './batcher.ts';

function afterBatch(batching: BatchPolicy): Batcher {
  const batcher = new Batcher(batching);
  batcher.recordSend(100);
  return batcher;
}

test('the first batch goes at once, and so does one after a pause', () => {
  expect(new Batcher({ waitMsMax: 5 }).shouldWait(0, { count: 1 })).toBe(false);
  const batcher = afterBatch({ waitMsMax: 5 });
  expect([104, 105].map((nowMs) => batcher.shouldWait(nowMs, { count: 1 }))).toEqual([true, false]);
});

test('a batch that is full by its number or by its bytes does not wait', () => {
  const batcher = afterBatch({ waitMsMax: 5, countMax: 10, bytesMax: 1_000 });
  expect(batcher.shouldWait(100, { count: 9, bytes: 999 })).toBe(true);
  expect(batcher.shouldWait(100, { count: 10, bytes: 999 })).toBe(false);
  expect(batcher.shouldWait(100, { count: 9, bytes: 1_000 })).toBe(false);
});

test('few callers never wait for each other, and many until three quarters are there', () => {
  const batcher = afterBatch({ waitMsMax: 5, openMin: 8 });
  expect(batcher.shouldWait(100, { count: 1, openCount: 7 })).toBe(false);
  expect(batcher.shouldWait(100, { count: 5, openCount: 8 })).toBe(true);
  expect(batcher.shouldWait(100, { count: 6, openCount: 8 })).toBe(false);
});

test('its owner may shorten the wait, and cannot make it longer', () => {
  const batcher = afterBatch({ waitMsMax: 5 });
  expect(batcher.shouldWait(102, { count: 1, waitMs: 2 })).toBe(false);
  expect(batcher.shouldWait(105, { count: 1, waitMs: 50 })).toBe(false);
});
