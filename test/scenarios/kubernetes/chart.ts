import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';

export function chartOf(checkout: string): string {
  return join(checkout, 'infra', 'helm', 'skerry');
}

/** The default image tag of a checkout's chart. */
export function imageTagOf(checkout: string): string {
  return (parse(readFileSync(join(chartOf(checkout), 'Chart.yaml'), 'utf8')) as { appVersion: string }).appVersion;
}
