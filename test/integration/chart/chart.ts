import { execFileSync, spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { parseAllDocuments } from 'yaml';

const chart = fileURLToPath(new URL('../../../infra/helm/skerry', import.meta.url));

export const hasHelm: boolean = spawnSync('which', ['helm']).status === 0;

/** The least that turns the autoscaler on. */
export const scaling: readonly string[] = ['autoscaling.enabled=true', 'replication=3', 'partitions=8'];

/** What the release `north` consists of, by kind. Throws what helm says against the values. */
export function render(values: readonly string[], kubeVersion = '1.35.0'): Readonly<Record<string, unknown>> {
  const args = ['template', 'north', chart, '--namespace', 'shop', '--kube-version', kubeVersion];
  const text = execFileSync('helm', [...args, ...values.flatMap((value) => ['--set', value])], {
    encoding: 'utf8',
    stdio: 'pipe',
  });
  const objects = parseAllDocuments(text).map((document) => document.toJS() as { kind: string });
  return Object.fromEntries(objects.map((object) => [object.kind, object]));
}
