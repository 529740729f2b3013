import { expect, test } from 'vitest';
import { parseBounds, Scaler } from './scaler.ts';

/** The scaler's decisions over `looks` samples of the same loads. */
function decisions(scaler: Scaler, loads: readonly (number | null)[], looks: number): (string | null)[] {
  return Array.from({ length: looks }, () => scaler.decide(loads)).filter((decision) => decision !== null);
}

test('the scaler adds a node after sustained high load, and waits before it adds another', () => {
  const scaler = new Scaler({ min: 3, max: 5 });
  expect(decisions(scaler, [0.9, 0.8, 0.9], 2)).toEqual([]);
  expect(decisions(scaler, [0.1, 0.1, 0.9], 1)).toEqual([]);
  expect(decisions(scaler, [0.9, 0.8, 0.9], 3)).toEqual(['add']);
  expect(decisions(scaler, [0.9, 0.8, 0.9, 0.9], 5)).toEqual([]);
  expect(decisions(scaler, [0.9, 0.8, 0.9, 0.9], 1)).toEqual(['add']);
  expect(decisions(scaler, [0.9, 0.9, 0.9, 0.9, 0.9], 100)).toEqual([]);
});

test('the scaler removes a node only if the others have ample capacity, and does not add it back', () => {
  const scaler = new Scaler({ min: 3, max: 5 });
  expect(decisions(scaler, [0.31, 0.31, 0.31, 0.31], 100)).toEqual([]);
  expect(decisions(scaler, [0.25, 0.25, 0.25, 0.25], 12)).toEqual(['remove']);
  expect(decisions(scaler, [0.34, 0.34, 0.34], 100)).toEqual([]);
});

test('the scaler changes nothing while a node does not respond', () => {
  const scaler = new Scaler({ min: 1, max: 5 });
  expect(decisions(scaler, [0.9, null, 0.9], 100)).toEqual([]);
  expect(decisions(scaler, [0, null, 0], 100)).toEqual([]);
});

test.each(['3', '0..2', '5..3', '3..10', '3-7', ''])('%j is rejected as a range for --scale', (text) => {
  expect(() => parseBounds(text)).toThrow('3..7');
});
