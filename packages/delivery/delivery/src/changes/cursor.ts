import { urlSafe, utf8Encode } from '@skerry/base';
import type { RegionIdentity } from '@skerry/client';
import { DeliveryError } from '../errors.ts';
import { hashOf } from '../record.ts';
import type { LedgerPosition } from './lost-writes.ts';
import type { RolloutPosition } from './rollout-position.ts';
import type { HistoryPosition } from './writes.ts';

/* A cursor is JSON in base64url, followed by a checksum of that JSON and of the prefix. */

export interface Cursor {
  readonly origin: Pick<RegionIdentity, 'cluster' | 'region' | 'life'>;
  readonly history: HistoryPosition;
  /** It covers the changes of rules too. */
  readonly rollouts: RolloutPosition;
  /** Null in a cursor that 0.6 saved, which continues with the next conflict. */
  readonly ledger: LedgerPosition | null;
}

type Fields = readonly [
  format: number,
  cluster: string,
  region: string,
  life: number | null,
  history: HistoryPosition,
  settledMs: number,
  count: number,
  listed: readonly string[],
  unlisted: readonly string[],
  ledger?: LedgerPosition | null,
];

const format = 1;

export function encodeCursor({ origin, history, rollouts, ledger }: Cursor, prefix: string): string {
  const { settledMs, count, listed, unlisted } = rollouts;
  const fields: Fields = [
    format,
    origin.cluster,
    origin.region,
    origin.life,
    history,
    settledMs,
    count,
    listed,
    unlisted,
    ledger,
  ];
  const body = urlSafe(btoa(JSON.stringify(fields)));
  return `${body}.${checksumOf(body, prefix)}`;
}

/** Ignores white space around the cursor, such as the final newline of a file. */
export function decodeCursor(given: string, prefix: string): Cursor {
  const text = given.trim();
  const [body = ''] = text.split('.', 1);
  const fields = text === `${body}.${checksumOf(body, prefix)}` ? parse(body) : null;
  if (fields?.[0] !== format) throw refusal(`is damaged, or was not printed for the prefix ${JSON.stringify(prefix)}`);
  const [, cluster, region, life, history, settledMs, count, listed, unlisted, ledger = null] = fields;
  return { origin: { cluster, region, life }, history, rollouts: { settledMs, count, listed, unlisted }, ledger };
}

/** Throws unless the cursor's revisions are those of this region. A cursor that was saved from a node of 0.5 has no life. */
export function requireOrigin({ origin }: Cursor, { cluster, region, life }: RegionIdentity): void {
  if (origin.cluster !== cluster) throw refusal(`belongs to the cluster ${origin.cluster}, and this is ${cluster}`);
  if (origin.region !== region)
    throw refusal(`belongs to ${origin.region}, and this is ${region}`, `connect to ${origin.region}, or `);
  if (origin.life !== null && life !== null && origin.life !== life)
    throw refusal(`belongs to another region named ${region}, or to the time before this one was rebuilt or restored`);
}

function refusal(problem: string, remedy = ''): DeliveryError {
  return new DeliveryError('BAD_CURSOR', `the cursor ${problem}; ${remedy}start again from a time, without the cursor`);
}

function parse(body: string): Fields | null {
  try {
    return JSON.parse(atob(body.replaceAll('-', '+').replaceAll('_', '/'))) as Fields;
  } catch {
    return null;
  }
}

function checksumOf(body: string, prefix: string): string {
  return urlSafe(hashOf(utf8Encode(`${body}.${prefix}`)).slice(0, 8));
}
