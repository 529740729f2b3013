import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { allRights } from '@skerry/node';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { Metrics, type MetricSources } from '../../../packages/apps/server/src/admin/metrics.ts';
import { metricGroups } from '../../../packages/apps/server/src/runtime/metric-help.ts';
import { TestRegion } from '../../../packages/apps/server/src/testing/region.ts';
import { serveMetrics, type AgentStatus, agentMetricHelp } from '../../../packages/delivery/agent/src/metrics.ts';
import { freePorts } from '../../support/ports.ts';
import { repository } from '../packages/project.ts';

/* The metrics and labels that the manual, the alerts and the dashboard name, compared with those that a node and an agent export. */

const read = (path: string): string => readFileSync(join(repository, path), 'utf8');
const helps = new Map(
  [...metricGroups.map(({ help }) => help), agentMetricHelp]
    .flatMap((help) => Object.entries<string>(help))
    .map(([name, text]) => [`skerry_${name}`, text]),
);
/** Prometheus adds these to every series. */
const targetLabels = ['job', 'instance', 'namespace', 'pod'];

let region: TestRegion;
/** The labels of each exported series, by its name. */
const exported = new Map<string, Set<string>>();
const histograms = new Set<string>();

function record(scrape: string): void {
  for (const [, name = '', labels = ''] of scrape.matchAll(/^(skerry_\w+)(?:\{(.*)\})? \S+$/gm))
    exported.set(name, new Set([...(exported.get(name) ?? []), ...namesIn(labels, /(\w+)="(?:[^"\\]|\\.)*"/g)]));
  for (const name of namesIn(scrape, /^# TYPE (\w+) histogram$/gm)) histograms.add(name);
}

function namesIn(text: string, pattern: RegExp): string[] {
  return Array.from(text.matchAll(pattern), ([whole, name]) => name ?? whole);
}

/** Many series appear only after an event, so this adds one event of each kind. The names of the labels still come from the node. */
function withEvents(sources: MetricSources): MetricSources {
  const counts = Object.entries(sources.counts()).map(([name, [label]]) => [name, [label, new Map([['a', 1]])]]);
  const partitions = [{ partition: 0, head: 0, applied: 0, lagMs: 0, unacknowledged: 0 }];
  const instances = { healthy: 0, baking: 0, unhealthy: 0, unknown: 0 };
  const trouble = { failedStarts: [], crashLooping: { count: 1 }, vanished: { count: 1, oldestMs: 0 } };
  const events = {
    regions: () => [{ region: 'south', state: 'up', partitions, clockOffsetMs: 0 }],
    conflicts: () => [{ reason: 'a', loserRegion: 'a', winnerRegion: 'a', count: 1 }],
    outOfService: () => [{ kind: 'halted', partition: 0, index: 1, origins: [], keys: [], keyCount: 0 }],
    census: async () => [{ prefix: 'a/', instances, rollout: null, ...trouble }],
    counts: () => Object.fromEntries(counts),
  };
  return { ...sources, ...(events as unknown as Partial<MetricSources>) };
}

beforeAll(async () => {
  region = await TestRegion.start(['a'], {});
  await region.ready();
  await region.set('a', 'key', 'value');
  const text = vi.spyOn(Metrics.prototype, 'text');
  await fetch(`${region.node('a').server?.adminUrl}/metrics`, { headers: { connection: 'close' } });
  const { sources } = text.mock.contexts[0] as Metrics;
  text.mockRestore();
  record(await new Metrics(withEvents(sources)).text(allRights));

  const [port = 0] = await freePorts(1);
  const status = { version: 'a', keyVersion: 'a', rollout: 'a', state: 'healthy' } as AgentStatus['status'];
  const agent = { status, sinceContactMs: 0, repairs: 0, startFailures: 0, restarts: 0 };
  const stop = await serveMetrics({ host: '127.0.0.1', port }, () => agent as AgentStatus);
  record(await (await fetch(`http://127.0.0.1:${port}/metrics`)).text());
  stop();
});

afterAll(() => region.stop());

/** Null for an unknown metric. Those that need TLS, NATS or peers are not exported here, and have no labels of their own. */
function labelsOf(name: string): ReadonlySet<string> | null {
  const labels = exported.get(histograms.has(name) ? `${name}_count` : name);
  return labels ?? (helps.has(name) ? new Set(['region', 'node']) : null);
}

/** The unknown metrics of a query, and the labels that it or its template uses, but that none of its metrics has. */
function mistakesIn(query: string, template = ''): string[] {
  const metrics = namesIn(query, /skerry_\w+/g);
  const known = new Set([...targetLabels, ...metrics.flatMap((name) => [...(labelsOf(name) ?? [])])]);
  const grouped = namesIn(query, /\b(?:by|on|without|ignoring) ?\((.*?)\)/g).flatMap((list) => namesIn(list, /\w+/g));
  const shown = [...namesIn(template, /\$labels\.(\w+)/g), ...namesIn(template, /\{\{(\w+)\}\}/g)];
  const selected = Array.from(query.matchAll(/(skerry_\w+)\{(.*?)\}/g)).flatMap(([, name = '', matchers = '']) =>
    namesIn(matchers, /(\w+) ?(?:=~?|![=~]) ?"/g)
      .filter((label) => !targetLabels.includes(label) && labelsOf(name)?.has(label) !== true)
      .map((label) => `${name}{${label}}`),
  );
  return [
    ...metrics.filter((name) => labelsOf(name) === null),
    ...[...grouped, ...shown].filter((label) => !known.has(label)).map((label) => `${label} in ${query}`),
    ...selected,
  ];
}

test('the help text of each metric names its labels, and no others', () => {
  const mistakes = [...helps].flatMap(([name, help]) => {
    const implied = ['region', 'node', ...(name.startsWith('skerry_partition_') ? ['partition'] : [])];
    const own = [...(labelsOf(name) ?? [])].filter((label) => !implied.includes(label));
    // As in ", by prefix and state: …". An "or" would name a label that may not exist.
    const listed = namesIn(help, /, by (\w+(?:(?:,| and| or) \w+)*)/g).flatMap((list) => list.split(/, | and | or /));
    return [
      ...own.filter((label) => !new RegExp(`\\b${label}\\b`).test(help)).map((label) => `${name} omits ${label}`),
      ...listed.filter((label) => !own.includes(label)).map((label) => `${name} has no ${label}`),
    ];
  });
  expect(labelsOf('skerry_admission_rejected_total')).toContain('queue');
  expect(mistakes).toEqual([]);
});

test('the alerts, their tests and the dashboard use only labels that their metrics have', () => {
  const alerts = read('infra/monitoring/alerts.yaml').split('- alert:').slice(1);
  const panels = namesIn(read('infra/monitoring/dashboard.json'), /\{[^{}]*?"expr": ".*",\n(?:.*\n)*?\s*\}/g).map(
    (target) => JSON.parse(target) as { readonly expr: string; readonly legendFormat?: string },
  );
  const series = namesIn(read('infra/monitoring/alerts.test.yaml'), /series: '(.*?)'/g);
  expect(Math.min(alerts.length, panels.length, series.length)).toBeGreaterThan(10);
  expect([
    ...alerts.flatMap((alert) => mistakesIn(/expr:(.*?)\n +(?:for|labels):/s.exec(alert)?.[1] ?? 'skerry_none', alert)),
    ...panels.flatMap(({ expr, legendFormat }) => mistakesIn(expr, legendFormat)),
    ...series.flatMap((one) => mistakesIn(one)),
  ]).toEqual([]);
});

test('the manual and the chart name only metrics and labels that exist', () => {
  const files = ['docs', 'infra/helm'].flatMap((directory) =>
    readdirSync(join(repository, directory), { recursive: true, encoding: 'utf8' }).map((name) =>
      join(directory, name),
    ),
  );
  const text = ['README.md', ...files.filter((name) => /\.(?:md|yaml)$/.test(name))].map(read).join('\n');
  const mentions = namesIn(text, /\bskerry_\w+(?![\w*])(?:\{.*?\})?/g);
  const described = Array.from(
    text.matchAll(/label `(\w+)` of `(skerry_\w+)`/g),
    ([, label, name]) => `${name}{${label}=""}`,
  );
  expect(mentions.length).toBeGreaterThan(100);
  expect([...mentions, ...described].flatMap((one) => mistakesIn(one))).toEqual([]);
  const otherHistograms = [...histograms].filter((name) => helps.has(name) && !name.endsWith('_duration_seconds'));
  expect(otherHistograms.filter((name) => !/histogram/i.test(helps.get(name) ?? ''))).toEqual([]);
});
