import { describe, expect, test } from 'vitest';
import {
  benchmarkPages,
  headlineFigures,
  performanceSections,
  targetSections,
} from '../../infra/generate/benchmarks.ts';
import { generate, sectionEnd, sectionOf, sectionStart, type Files, type Page } from '../../infra/generate/page.ts';
import { figuresOf, type Findings } from '../bench/figures.ts';
import { scenarios } from '../bench/fleet/scenarios.ts';
import { fleetDataOf } from '../bench/fleet/testing.ts';
import { withEarlierFigures } from '../bench/quick/earlier.ts';

function filesOf(texts: Record<string, string>): Files {
  return {
    read: (path) => texts[path] ?? null,
    write: (path, text) => void (texts[path] = text),
    list: (directory) => Object.keys(texts).map((path) => path.slice(directory.length + 1)),
  };
}

describe('generate', () => {
  const pages = ['fresh.md', 'stale.md', 'missing.md'].map((path): Page => ({ path, render: () => 'new' }));

  test('writes only the pages that are stale or missing', () => {
    const texts = { 'fresh.md': 'new', 'stale.md': 'old' };
    expect(generate(pages, filesOf(texts), { check: false })).toEqual({
      written: ['stale.md', 'missing.md'],
      problems: [],
    });
    expect(Object.values(texts)).toEqual(['new', 'new', 'new']);
  });

  test('with --check names each stale page and the command, and writes nothing', () => {
    const texts = { 'fresh.md': 'new', 'stale.md': 'old' };
    expect(generate(pages, filesOf(texts), { check: true }).problems).toEqual([
      'stale.md is out of date. Run: npm run generate',
      'missing.md is out of date. Run: npm run generate',
    ]);
    expect(texts).toEqual({ 'fresh.md': 'new', 'stale.md': 'old' });
  });

  test('replaces a section and keeps the text around it', () => {
    const { render } = sectionOf('a.md', () => 'new\n');
    expect(render(`a\n${sectionStart}old${sectionEnd}\nb`)).toBe(`a\n${sectionStart}\n\nnew\n\n${sectionEnd}\nb`);
  });

  test('reports a page without section markers', () => {
    const { problems } = generate([sectionOf('a.md', () => 'new')], filesOf({ 'a.md': '# A' }), { check: false });
    expect(problems).toEqual([expect.stringContaining('a.md cannot be generated: its markers are missing')]);
  });
});

describe('benchmark text', () => {
  const savedWith = (loadBefore: number, client = 'Go'): Files => {
    const figures = figuresOf({
      'set-vs-etcd': { value: 7, note: 'a note' },
      'etcd-port-set-vs-etcd': { value: 1.02 },
      'get-vs-etcd': { value: 0.2 },
      restart: { value: 9 },
      'set-vs-previous': { value: 2 },
      'ramp-success': { value: 0.92 },
    });
    const data = {
      figures,
      method: { rounds: 5, seconds: 2 },
      series: {},
      ramps: [],
      systems: [
        { id: 'skerry', version: '1.8.0' },
        { id: 'baseline', version: '1.7' },
        { id: 'etcd', client },
      ],
    };
    const run = { command: 'npm run bench -- --quick', commit: 'abc', startedAt: '2026-01-02T03:04:05Z', cores: 2 };
    return filesOf({ 'docs/benchmarks/figures.json': JSON.stringify({ ...run, loadBefore, ...data }) });
  };

  test('in the README marks each measured ratio as better, worse or about equal', () => {
    const rows = headlineFigures(savedWith(0.1))
      .split('\n')
      .filter((line) => line.startsWith('|'));
    expect(rows.slice(2)).toEqual([
      '| Consistent writes per second | 7× etcd | better |',
      '| Writes per second, etcd API | 1.02× etcd | about equal |',
      '| Consistent reads per second | 0.2× etcd | **worse** |',
    ]);
  });

  test('on the performance page shows the command that runs the benchmark', () => {
    expect(performanceSections(savedWith(0.1))).toContain('`npm run bench -- --quick`');
  });

  test('marks figures from a busy machine', () => {
    for (const text of [headlineFigures, performanceSections, targetSections]) {
      expect(text(savedWith(3))).toContain('A hint, not a result');
      expect(text(savedWith(0.1))).not.toContain('A hint');
    }
  });

  test('in the README names the builds of its own figures, and warns only about those', () => {
    const withBusy = (scenario: string) => {
      const files = savedWith(0.1);
      const run = { ...(JSON.parse(files.read('docs/benchmarks/figures.json') ?? '') as object), node: '26.1.0' };
      const busy = { ...run, node: '20.1.0', loadBefore: 3 };
      const records = [
        { setup: { scenario }, system: 'skerry', description: 'Skerry 1.7.0: defaults', run: busy, turns: [] },
      ];
      files.write('docs/benchmarks/figures.json', JSON.stringify(run));
      files.write('docs/benchmarks/fleet.json', JSON.stringify({ ...run, ...fleetDataOf({ skerry: [{}] }), records }));
      return headlineFigures(files);
    };
    expect(withBusy('empty')).toMatch(
      /1\.8\.0 on Node\.js 26\.1\.0, and Skerry 1\.7\.0 on Node\.js 20\.1\.0\.[^]*hints/,
    );
    expect(withBusy('capacity')).not.toMatch(/1\.7\.0|hints/);
  });

  test('gives the memory of both systems, with the release that was measured', () => {
    const files = savedWith(0.1);
    const run = JSON.parse(files.read('docs/benchmarks/figures.json') ?? '') as object;
    const setup = { ...scenarios.empty, scenario: 'empty', nodes: 3 };
    const records = Object.entries({ skerry: 76, etcd: 9 }).map(([system, memoryMiB]) => ({
      setup,
      system,
      description: system === 'skerry' ? 'Skerry 1.7.0: defaults' : system,
      run,
      turns: [{ system, round: 1, result: { memoryMiB } }],
    }));
    files.write('docs/benchmarks/fleet.json', JSON.stringify({ ...run, ...fleetDataOf({ skerry: [{}] }), records }));
    expect(headlineFigures(files)).toContain('| Memory of an idle node | 76 MiB; etcd 9 MiB (1.7.0) | **worse** |');
    const page = benchmarkPages(files).find(({ path }) => path.endsWith('/fleet.md'));
    expect(page?.render(null)).toMatch(/memory of a node +\| 76 MiB +\| 9 MiB +\| 1\.7\.0 /);
  });

  test('shows sessions in two regions, marks a lower bound, and says that the others accept writes in one place', () => {
    const files = savedWith(0.1);
    const run = JSON.parse(files.read('docs/benchmarks/figures.json') ?? '') as object;
    const result = { cpuUs: 1, delayP50Ms: 1, delayP99Ms: 1, catchUpSeconds: 1 };
    const results = [
      { ...result, cpuUs: 4, system: 'skerry', sustainedPerSecond: 3_140, isLowerBound: false },
      { ...result, system: 'redis-always', sustainedPerSecond: 56_400, isLowerBound: true },
    ];
    files.write('docs/benchmarks/sessions.json', JSON.stringify({ ...run, perSecond: 1, writes: 1, results }));
    const page = benchmarkPages(files).find(({ path }) => path.endsWith('/sessions.md'));
    for (const text of [performanceSections(files), page?.render(null)])
      expect(text).toMatch(/writes in only one place[^]*Redis with a replica[^]*\| 3,100 +\| at least 56,000 /);
    expect(headlineFigures(files)).toContain('two regions | 4.0× Redis with a replica | **worse** |');
  });

  test('mentions targets neither in the README nor on the performance page', () => {
    for (const text of [headlineFigures, performanceSections]) expect(text(savedWith(0.1))).not.toMatch(/target/i);
  });

  test('on the performance page names the release of each result that it links to', () => {
    const files = savedWith(0.1);
    expect(performanceSections(files)).not.toContain('elections');
    files.write('docs/benchmarks/elections.json', JSON.stringify({ systems: [{ id: 'skerry', version: '1.2.0' }] }));
    expect(performanceSections(files)).toContain('(benchmarks/elections.md) (Skerry 1.2.0)');
  });

  test('on the performance page shows a rate that was not reached, the growth of the history, and idle traffic per day', () => {
    const files = savedWith(0.1);
    const run = JSON.parse(files.read('docs/benchmarks/figures.json') ?? '') as object;
    const usage = { cpuPercent: 12.3, memoryMiB: 99 };
    const load = { ...usage, kind: 'writes', count: 5, offered: 1_000, p99Ms: 7, historyMiB: 3 };
    const [method, stored] = [{ warmUpSeconds: 1, seconds: 1 }, [{ kind: 'keys', count: 5, historyMiB: 2 }]];
    const loads = [995, 800].map((reached) => ({ ...load, reached }));
    const idle = [{ ...usage, regions: 2, link: 'nats', bytesPerSecond: 1_000 }];
    files.write('docs/benchmarks/sizing.json', JSON.stringify({ ...run, method, stored, loads, idle }));
    expect(performanceSections(files)).toMatch(
      /\| 1,000 writes +\| 5 +\| 12% \| 99 MiB [^]*\| \*\*800 of 1,000\*\* writes [^]*added 260 bytes[^]*to 90 and[^]*over NATS .*\| 86 MB /,
    );
  });

  test('gives each figure its own release after a later release has repeated only some parts', () => {
    const files = savedWith(0.1);
    const path = 'docs/benchmarks/figures.json';
    const repeat = (version: string, findings: Findings): void => {
      const saved = JSON.parse(files.read(path) ?? '') as Parameters<typeof withEarlierFigures>[1];
      const systems = [{ ...saved.systems[0]!, version }];
      const merged = withEarlierFigures({ ...saved, systems, figures: figuresOf(findings) }, saved);
      files.write(path, JSON.stringify({ ...merged, commit: `of-${version}` }));
    };
    repeat('1.9.0', { 'get-vs-etcd': { value: 4 } });
    repeat('2.0.0', { 'set-vs-etcd': { value: 3 }, 'etcd-port-set-vs-etcd': { value: null, note: 'failed' } });
    expect(headlineFigures(files)).toMatch(/3× etcd \(2\.0\.0\) \| better \|\n.*4× etcd \(1\.9\.0\)/);
    expect(targetSections(files)).toContain('9 s in 1.8.0');
    expect(benchmarkPages(files)[0]?.render(null)).toMatch(
      /Skerry 2\.0\.0, unless[^]*\| 9 s .*\| Skerry 1\.8\.0 [^]*commit of-1\.9\.0[^]*commit abc/,
    );
  });

  test('says that the figures flatter Skerry if etcd was driven through Node', () => {
    for (const text of [headlineFigures, performanceSections]) {
      expect(text(savedWith(0.1, 'Node'))).toContain('flatter Skerry');
      expect(text(savedWith(0.1, 'Go'))).not.toContain('flatter');
    }
  });

  test('names each missed target with its value', () => {
    expect(targetSections(savedWith(0.1))).toMatch(
      /Targets missed:\n\n- time for a restarted.*: 9 s in 1\.8\.0; target ≤ 3 s\n\n/,
    );
  });

  test('names the versions that the saved run compared', () => {
    const files = savedWith(0.1);
    expect(benchmarkPages(files)[0]?.render(null)).toContain('consistent set throughput, relative to Skerry 1.7');
    for (const text of [targetSections(files), benchmarkPages(files)[0]?.render(null)])
      expect(text).not.toContain('previous release');
    expect(performanceSections(files)).toContain('with Skerry 1.8.0 (commit abc)');
  });

  test('does not list the overload target as met after one good run', () => {
    const [met, rest] = targetSections(savedWith(0.1)).split('Targets met only in some runs:');
    expect(met).not.toContain('share of the peak');
    expect(rest).toContain('share of the peak: 92.00 %');
  });

  test('shows the fleet figures, lists the missed targets, and marks uncommitted code', () => {
    const files = savedWith(0.1);
    const fleet = fleetDataOf({ skerry: [{ eventCpuUs: 0.5 }], 'skerry-etcd': [{ eventCpuUs: 2 }], etcd: [{}] });
    const run = JSON.parse(files.read('docs/benchmarks/figures.json') ?? '') as object;
    files.write('docs/benchmarks/fleet.json', JSON.stringify({ ...run, changed: true, ...fleet }));
    expect(headlineFigures(files)).toMatch(/watch event \| 0\.5× etcd \| better[^]*uncommitted changes/);
    expect(performanceSections(files)).toMatch(/10 instances[^]*watch event \| 0\.5× etcd[^]*uncommitted changes/);
    expect(targetSections(files)).toMatch(
      /^## A fleet[^#]*Targets missed:\n\n- server CPU per delivered event \(etcd port\).*: 2×[^#]*uncommitted changes/,
    );
  });

  test('judges a saved run by the current targets', () => {
    const files = savedWith(0.1);
    const path = 'docs/benchmarks/figures.json';
    const saved = JSON.parse(files.read(path) ?? '') as object;
    const figures = [{ ...figuresOf({ 'set-vs-etcd': { value: 2 } })[0], reach: 3, verdict: 'missed' }];
    files.write(path, JSON.stringify({ ...saved, figures }));
    expect(targetSections(files)).not.toContain('Targets missed');
    expect(benchmarkPages(files)[0]?.render(null)).toMatch(
      /## Without a target[^#]*consistent set throughput, relative to etcd \| 2× /,
    );
  });

  test('on the page of targets counts the targets that are met, and links to their figures', () => {
    const text = targetSections(savedWith(0.1));
    expect(text).toMatch(/Skerry meets 1 of \d+ targets.*\(\.\.\/benchmarks\/figures\.md\)/);
    expect(text).not.toContain('consistent set throughput, relative to');
  });

  test('omits a note that only repeats the table of rates, but not one that reports failures', () => {
    const files = savedWith(0.1);
    const path = 'docs/benchmarks/figures.json';
    const figures = figuresOf({
      'set-vs-etcd': { value: 2, note: 'skerry 222/s; etcd 111/s' },
      'get-vs-etcd': { value: 2, note: 'skerry 444/s, 3 calls failed; etcd 333/s' },
    });
    const saved = JSON.parse(files.read(path) ?? '') as object;
    files.write(path, JSON.stringify({ ...saved, figures, series: { 'set-256': [] } }));
    const page = benchmarkPages(files)[0]?.render(null);
    expect(page).not.toContain('222/s');
    expect(page).toContain('skerry 444/s, 3 calls failed');
  });

  test('has one page for each saved run', () => {
    expect(benchmarkPages(savedWith(0.1)).map(({ path, render }) => [path, render(null)])).toEqual([
      ['docs/benchmarks/figures.md', expect.stringContaining('a note')],
    ]);
  });
});
