import { describe, expect, test } from 'vitest';
import { figureKinds, figuresOf, figureTable } from './figures.ts';

describe('figuresOf', () => {
  test('lists every figure, also those that were not found', () => {
    const figures = figuresOf({});
    expect(figures.map(({ id }) => id)).toEqual(Object.keys(figureKinds));
    expect(figures.every(({ value, verdict }) => value === null && verdict === 'not measured')).toBe(true);
  });

  test.each([
    ['get-vs-etcd', 20, 'aim'],
    ['get-vs-etcd', 19.99, 'reach'],
    ['get-vs-etcd', 8, 'reach'],
    ['get-vs-etcd', 7.99, 'missed'],
    ['set-vs-etcd', 0.1, 'no target'],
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
    const spread = { median: 26.123, q1: 25.5, q3: 27, min: 25, max: 27.5 };
    expect(
      rowOf({ 'get-vs-etcd': { value: 26.123, spread, cold: 2 } }, 'get throughput, relative to etcd').slice(2, 7),
    ).toEqual(['≥ 8×', '≥ 20×', '26.12× (25.5× to 27×)', 'stretch target met', '2×']);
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
