import { describe, expect, it } from 'vitest';
import { faultTable } from '../scenarios/lib/fault-table.ts';
import { scenarios } from '../scenarios/scenarios.ts';
import { importsOf } from './layers.ts';
import { readFiles, readSource } from './source.ts';

const rows = new Map(
  [...readSource('test/scenarios/README.md').text.matchAll(/^\| (F\d+) \| (.*) \|$/gm)].map(
    ([, row = '', rest = '']) => {
      const named = [...(rest.split(' | ')[1] ?? '').matchAll(/`([\w-]+)` \((\d+)\)/g)];
      return [row, named.map(([, name = '', trials]) => ({ name, trials: Number(trials) }))] as const;
    },
  ),
);

describe('the table of faults', () => {
  it('has the rows F1 to F15', () => {
    const all = Array.from({ length: 15 }, (_, index) => `F${index + 1}`);
    expect(Object.keys(faultTable)).toEqual(all);
    expect([...rows.keys()]).toEqual(all);
  });

  it.each(Object.entries(faultTable))(
    '%s: README and code name the same scenarios, with their trials',
    (row, names) => {
      expect(rows.get(row)?.map(({ name }) => name)).toEqual(names);
      for (const { name, trials } of rows.get(row) ?? [])
        expect([name, scenarios.find((scenario) => scenario.name === name)?.trials]).toEqual([name, trials]);
    },
  );

  it('injects every fault at least 5 times, power cuts at least 20 times and kills at least 50 times', () => {
    const least: Readonly<Record<string, number>> = { F1: 50, F5: 20 };
    for (const [row, named] of rows) {
      const most = Math.max(...named.map(({ trials }) => trials));
      expect([row, most >= (least[row] ?? 5)]).toEqual([row, true]);
    }
  });

  it('names each scenario once', () => {
    const names = scenarios.map(({ name }) => name);
    expect(names).toEqual([...new Set(names)]);
  });
});

describe('the fault scenarios', () => {
  /** A scenario's name is that of its file or directory. */
  const importedBy = (suffix: string): string[] =>
    readFiles('test/integration', [suffix])
      .flatMap(({ text }) => importsOf(text))
      .flatMap(
        ({ specifier }) =>
          /\.\.\/\.\.\/scenarios\/(?!lib\/)\w+\/([\w-]+)(?:\/scenario)?\.ts$/.exec(specifier)?.[1] ?? [],
      );

  it('all run in CI or in the release tier', () => {
    // The release tier runs `kubernetes` as a part of its own.
    const inTiers = new Set([...importedBy('.system.test.ts'), ...importedBy('.release.test.ts'), 'kubernetes']);
    expect(scenarios.map(({ name }) => name).filter((name) => !inTiers.has(name))).toEqual([]);
  });

  it('include exactly six that run in CI', () => {
    expect(importedBy('.system.test.ts')).toHaveLength(6);
  });
});
