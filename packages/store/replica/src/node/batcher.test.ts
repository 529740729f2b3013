import { expect, test } from 'vitest';
import { Batcher, type BatchPolicy } from './batcher.ts';

function afterBatch(batching: BatchPolicy): Batcher {
  const batcher = new Batcher(batching);
  batcher.recordSend(100);
  return batcher;
}

test('the first batch is sent immediately, and so is one after a pause', () => {
  expect(new Batcher({ waitMsMax: 5 }).shouldWait(0, { count: 1 })).toBe(false);
  const batcher = afterBatch({ waitMsMax: 5 });
  expect([104, 105].map((nowMs) => batcher.shouldWait(nowMs, { count: 1 }))).toEqual([true, false]);
});

test('a batch that has reached its count or byte limit does not wait', () => {
  const batcher = afterBatch({ waitMsMax: 5, countMax: 10, bytesMax: 1_000 });
  expect(batcher.shouldWait(100, { count: 9, bytes: 999 })).toBe(true);
  expect(batcher.shouldWait(100, { count: 10, bytes: 999 })).toBe(false);
  expect(batcher.shouldWait(100, { count: 9, bytes: 1_000 })).toBe(false);
});

test('a batch is sent immediately if few calls are in progress, and otherwise waits until it holds three quarters of them', () => {
  const batcher = afterBatch({ waitMsMax: 5, openMin: 8 });
  expect(batcher.shouldWait(100, { count: 1, openCount: 7 })).toBe(false);
  expect(batcher.shouldWait(100, { count: 5, openCount: 8 })).toBe(true);
  expect(batcher.shouldWait(100, { count: 6, openCount: 8 })).toBe(false);
});

test("the caller can shorten a batch's wait, but cannot extend it", () => {
  const batcher = afterBatch({ waitMsMax: 5 });
  expect(batcher.shouldWait(102, { count: 1, waitMs: 2 })).toBe(false);
  expect(batcher.shouldWait(105, { count: 1, waitMs: 50 })).toBe(false);
});
