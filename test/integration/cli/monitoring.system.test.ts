import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { DevProcess } from '../../support/harness/dev.ts';
import { freeBasePort } from '../../support/ports.ts';
import { agentMetricHelp } from '../../../packages/delivery/agent/src/metrics.ts';

const root = fileURLToPath(new URL('../../../', import.meta.url));
const read = (path: string): string => readFileSync(root + path, 'utf8');

let dev: DevProcess;

beforeAll(async () => {
  dev = new DevProcess(await freeBasePort(), ['--regions', '2', '--nodes', '1']);
  await dev.ready();
});

afterAll(() => dev.stop());

test('the alerts and the dashboard query only metrics that a node or an agent exports', async () => {
  await dev.skerry('kv', 'set', 'k', 'v');
  const scrape = async (): Promise<string> => (await fetch(`${dev.nodes()[0]?.admin ?? ''}/metrics`)).text();
  // A scrape does not wait long for the counts of instances.
  await expect.poll(scrape, { timeout: 30_000 }).toMatch(/^skerry_instances/m);
  // The other region's clock is unknown until a beat has made its round trip, which can take a second on an idle link.
  await expect.poll(scrape, { timeout: 30_000 }).toMatch(/^skerry_region_clock_offset_seconds/m);
  const known = new Set(Array.from((await scrape()).matchAll(/^(skerry_\w+)/gm), ([, name]) => name));
  // A node exports this metric only after its first conflict.
  known.add('skerry_conflicts_recorded_total');
  // Exported only while a replica is halted.
  known.add('skerry_halted_entry_info');
  // Exported only for a prefix with such instances.
  for (const name of ['start_failed', 'crash_looping', 'vanished', 'vanished_timestamp_seconds'])
    known.add(`skerry_instances_${name}`);
  // Exported only with TLS.
  known.add('skerry_certificate_expiry_timestamp_seconds');
  // Exported only with NATS.
  known.add('skerry_link_log_unavailable');
  for (const name of Object.keys(agentMetricHelp)) known.add(`skerry_${name}`);
  const asked = [read('infra/monitoring/alerts.yaml'), read('infra/monitoring/dashboard.json')].flatMap((text) =>
    Array.from(text.matchAll(/skerry_\w+/g), ([name]) => name),
  );
  expect(asked.length).toBeGreaterThan(20);
  expect(asked.filter((name) => !known.has(name))).toEqual([]);
});

test('the metrics reference lists every metric that a node exports', async () => {
  const response = await fetch(`${dev.nodes()[0]?.admin ?? ''}/metrics`);
  const names = Array.from(
    (await response.text()).matchAll(/^# HELP (skerry_(?!process_|nodejs_)\w+)/gm),
    ([, name]) => name,
  );
  const reference = read('docs/reference/metrics.md');
  expect(names.length).toBeGreaterThan(80);
  expect(names.filter((name) => !reference.includes(`- \`${name}\`:`))).toEqual([]);
});

test('--print-config accepts the settings of skerry cluster init, and shows the source of each', async () => {
  const cluster = join(dev.folder, 'shop');
  await dev.skerry('cluster', 'init', cluster, '--region', 'north=10.0.0.1,10.0.0.2,10.0.0.3');
  const file = join(cluster, 'nodes', 'north-1', 'node.json');
  const shown = await dev.skerry(
    'server',
    '--print-config',
    '--config',
    file,
    '--data-folder',
    'x',
    '--limits',
    'txnReadBytesMax=7',
  );
  expect(shown).toMatchObject({ code: 0, err: '' });
  const rows = new Map(
    shown.out
      .split('\n')
      .map((line) => line.split(/ {2,}/))
      .map(([name, ...rest]) => [name, rest]),
  );
  expect(rows.get('region')).toEqual(['north', file, 'restart']);
  expect(rows.get('limits.txnReadBytesMax')).toEqual(['7', '--limits', 'reload']);
  expect(rows.get('replication')).toEqual(['0', 'default', 'restart']);
});

test('each alert has a runbook', () => {
  const headings = Array.from(read('docs/operations.md').matchAll(/^### (\w+)$/gm), ([, name]) => name);
  const alerts = Array.from(read('infra/monitoring/alerts.yaml').matchAll(/alert: (\w+)/g), ([, name]) => name);
  const linked = Array.from(read('infra/monitoring/alerts.yaml').matchAll(/operations\.md#(\w+)/g), ([, name]) => name);
  expect(headings).toEqual(alerts);
  expect(linked).toEqual(alerts.map((name) => name?.toLowerCase()));
});
