import { describe, expect, test } from 'vitest';
import { figureKinds, figuresOf, figureTable } from './figures.ts';

describe('figuresOf', () => {
  test('lists every figure, also those that were not found', () => {
    const figures = figuresOf({});
    expect(figures.map(({ id }) => id)).toEqual(Object.keys(figureKinds));
    expect(figures.every(({ value, verdict }) => value === null && verdict === 'not measured')).toBe(true);
  });

  test.each([
    ['set-vs-etcd', 5, 'aim'],
    ['set-vs-etcd', 4.99, 'reach'],
    ['set-vs-etcd', 3, 'reach'],
    ['set-vs-etcd', 2.99, 'missed'],
    ['single-set-latency-vs-etcd', 0.8, 'aim'],
    ['single-set-latency-vs-etcd', 0.81, 'reach'],
    ['single-set-latency-vs-etcd', 1.21, 'missed'],
    ['ramp-success', 1, 'aim'],
    ['ramp-success', 0.89999, 'missed'],
    ['set-vs-previous', 9, 'reach'],
  ] as const)('judges %s of %d as %s', (id, value, verdict) => {
    expect(figuresOf({ [id]: { value } }).find((figure) => figure.id === id)?.verdict).toBe(verdict);
  });
});

describe('figureTable', () => {
  const rowOf = (findings: Parameters<typeof figuresOf>[0], label: string): string[] => {
    const line =
      figureTable(figuresOf(findings))
        .split('\n')
        .find((row) => row.includes(label)) ?? '';
    return line.split('|').map((cell) => cell.trim());
  };

  test('shows reach, aim, the figure with its quartiles, and the verdict', () => {
    const spread = { median: 6.123, q1: 5.5, q3: 7, min: 5, max: 7.5 };
    expect(
      rowOf({ 'set-vs-etcd': { value: 6.123, spread, cold: 2 } }, 'set throughput, relative to etcd').slice(2, 7),
    ).toEqual(['≥ 3×', '≥ 5×', '6.12× (5.5× to 7×)', 'stretch target met', '2×']);
  });

  test('does not round a share up to all', () => {
    expect(rowOf({ 'ramp-success': { value: 0.999999 } }, 'share of the peak')[4]).toBe('99.99 %');
    expect(rowOf({ 'ramp-success': { value: 1 } }, 'share of the peak')[4]).toBe('100 %');
  });

  test('says why a figure is missing', () => {
    const row = rowOf({ 'set-vs-nats-always': { value: null, note: 'too old' } }, 'both syncing');
    expect(row.slice(4, 8)).toEqual(['–', 'not measured', '', 'too old']);
  });
});
