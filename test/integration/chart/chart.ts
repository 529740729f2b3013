import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseAllDocuments } from 'yaml';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';

const chart = fileURLToPath(new URL('../../../infra/helm/skerry', import.meta.url));

export const hasHelm: boolean = spawnSync('which', ['helm']).status === 0;

/** The least that turns the autoscaler on. */
export const scaling: readonly string[] = ['autoscaling.enabled=true', 'replication=3', 'partitions=8'];

/** What the release `north` consists of, by kind. It is insecure unless the values say otherwise. Throws what helm says against the values. */
export function render(values: readonly string[], kubeVersion = '1.35.0'): Readonly<Record<string, unknown>> {
  return renderFrom(chart, values, kubeVersion);
}

/** The install notes. `helm template` omits them, so a copy of the chart renders them into an object. */
export function notes(values: readonly string[]): string {
  const copy = createTestDirectory('chart');
  try {
    cpSync(chart, copy, { recursive: true });
    const source = readFileSync(join(chart, 'templates/NOTES.txt'), 'utf8');
    const object = 'kind: Notes\ntext: {{ include "notes" . | toJson }}\n';
    writeFileSync(join(copy, 'templates/notes.yaml'), `{{ define "notes" }}${source}{{ end }}\n${object}`);
    return (renderFrom(copy, values, '1.35.0')['Notes'] as { text: string }).text;
  } finally {
    removeTestDirectory(copy);
  }
}

function renderFrom(path: string, values: readonly string[], kubeVersion: string): Readonly<Record<string, unknown>> {
  const args = ['template', 'north', path, '--namespace', 'shop', '--kube-version', kubeVersion];
  const text = execFileSync('helm', [...args, ...['insecure=true', ...values].flatMap((value) => ['--set', value])], {
    encoding: 'utf8',
    stdio: 'pipe',
  });
  const objects = parseAllDocuments(text).map((document) => document.toJS() as { kind: string });
  return Object.fromEntries(objects.map((object) => [object.kind, object]));
}
