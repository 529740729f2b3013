import { describe, expect, test } from 'vitest';
import { figureKinds, figureSections, figuresOf } from './figures.ts';

describe('figuresOf', () => {
  test('lists every figure, including those that were not measured', () => {
    const figures = figuresOf({});
    expect(figures.map(({ id }) => id)).toEqual(Object.keys(figureKinds));
    expect(figures.every(({ value, verdict }) => value === null && verdict === 'not measured')).toBe(true);
  });

  test.each([
    ['local-get-vs-redis', 2, 'aim'],
    ['local-get-vs-redis', 1.99, 'reach'],
    ['local-get-vs-redis', 1.2, 'reach'],
    ['local-get-vs-redis', 1.19, 'missed'],
    ['set-vs-etcd', 0.1, 'no target'],
    ['restart', 1, 'aim'],
    ['restart', 1.01, 'reach'],
    ['restart', 3.01, 'missed'],
    ['ramp-success', 1, 'aim'],
    ['ramp-success', 0.89999, 'missed'],
    ['set-vs-previous', 9, 'reach'],
  ] as const)('rates the figure %s with the value %d as "%s"', (id, value, verdict) => {
    expect(figuresOf({ [id]: { value } }).find((figure) => figure.id === id)?.verdict).toBe(verdict);
  });
});

describe('figureSections', () => {
  /** The title of the section that has the figure, and the cells after its label. */
  const rowOf = (findings: Parameters<typeof figuresOf>[0], label: string): string[] => {
    const sections = figureSections(figuresOf(findings)).split('## ');
    const [title = '', ...lines] = (sections.find((section) => section.includes(label)) ?? '').split('\n');
    const cells = (lines.find((line) => line.includes(label)) ?? '').split('|').slice(2, -1);
    return [title, ...cells.map((cell) => cell.trim())];
  };

  test('shows the verdict, the value with its quartiles, the target, the stretch target and the value before the warm-up', () => {
    const spread = { median: 26.123, q1: 25.5, q3: 27, min: 25, max: 27.5 };
    expect(rowOf({ 'local-get-vs-redis': { value: 26.123, spread, cold: 2 } }, 'relative to Redis GET')).toEqual([
      'Targets met',
      '26.12× (25.5× to 27×)',
      '≥ 1.2×; stretch ≥ 2×',
      'stretch target met; 2× before warm-up',
    ]);
  });

  test('begins with the missed targets, and omits empty columns', () => {
    const findings = { idle: { value: 1 }, restart: { value: 9 }, 'set-vs-etcd': { value: 2 } };
    expect(figureSections(figuresOf(findings))).toMatch(/^## Targets missed\n\n.*\n.*\n\| time for a restarted/);
    expect(rowOf(findings, 'set throughput, relative to etcd')).toEqual(['Without a target', '2×']);
  });

  test('does not round a percentage up to 100', () => {
    expect(rowOf({ 'ramp-success': { value: 0.999999 } }, 'share of the peak')[1]).toBe('99.99 %');
    expect(rowOf({ 'ramp-success': { value: 1 } }, 'share of the peak')[1]).toBe('100 %');
  });

  test('says why a figure is missing', () => {
    const row = rowOf({ 'set-vs-nats-always': { value: null, note: 'too old' } }, 'both syncing');
    expect(row).toEqual(['Not measured', '', 'too old']);
  });
});
