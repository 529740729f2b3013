import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';

export function chartOf(checkout: string): string {
  return join(checkout, 'infra', 'helm', 'skerry');
}

/** The default image tag of a checkout's chart. For 0.2, it is 0.1.0. */
export function imageTagOf(checkout: string): string {
  return (parse(readFileSync(join(chartOf(checkout), 'Chart.yaml'), 'utf8')) as { appVersion: string }).appVersion;
}
