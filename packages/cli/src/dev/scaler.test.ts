import { expect, test } from 'vitest';
import { parseBounds, Scaler } from './scaler.ts';

/** The scaler's decisions over `looks` samples of the same loads. */
function decisions(scaler: Scaler, loads: readonly (number | null)[], looks: number): (string | null)[] {
  return Array.from({ length: looks }, () => scaler.decide(loads)).filter((decision) => decision !== null);
}

test('a region that is busy for a while gets a node, and time to make use of it', () => {
  const scaler = new Scaler({ min: 3, max: 5 });
  expect(decisions(scaler, [0.9, 0.8, 0.9], 2)).toEqual([]);
  expect(decisions(scaler, [0.1, 0.1, 0.9], 1)).toEqual([]);
  expect(decisions(scaler, [0.9, 0.8, 0.9], 3)).toEqual(['add']);
  expect(decisions(scaler, [0.9, 0.8, 0.9, 0.9], 5)).toEqual([]);
  expect(decisions(scaler, [0.9, 0.8, 0.9, 0.9], 1)).toEqual(['add']);
  expect(decisions(scaler, [0.9, 0.9, 0.9, 0.9, 0.9], 100)).toEqual([]);
});

test('a node goes once the others can do its work with ease, and none comes back for that', () => {
  const scaler = new Scaler({ min: 3, max: 5 });
  expect(decisions(scaler, [0.31, 0.31, 0.31, 0.31], 100)).toEqual([]);
  expect(decisions(scaler, [0.25, 0.25, 0.25, 0.25], 12)).toEqual(['remove']);
  expect(decisions(scaler, [0.34, 0.34, 0.34], 100)).toEqual([]);
});

test('nothing changes while a node does not answer', () => {
  const scaler = new Scaler({ min: 1, max: 5 });
  expect(decisions(scaler, [0.9, null, 0.9], 100)).toEqual([]);
  expect(decisions(scaler, [0, null, 0], 100)).toEqual([]);
});

test.each(['3', '0..2', '5..3', '3..10', '3-7', ''])('%j is no range of nodes', (text) => {
  expect(() => parseBounds(text)).toThrow('3..7');
});
