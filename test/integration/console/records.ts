import type { Client } from '@skerry/client';
import type { Commit } from '@skerry/delivery';
import { isInstanceReport, recordKey, rolloutKeys, type InstanceReport } from '@skerry/delivery-records';
import { encodeRecord } from '../../../packages/delivery/delivery/src/record.ts';
import { putRecords } from '../../support/reports.ts';

/** Stores reports. By default, the one at index N is that of the healthy instance `web-N` with the process ID `pN`. */
export async function putReports(
  db: Client,
  prefix: string,
  reports: readonly Partial<InstanceReport>[],
): Promise<void> {
  const writes = reports.map((fields, index) => {
    const report: InstanceReport = {
      name: `web-${index}`,
      process: `p${index}`,
      region: 'region-1',
      reads: [{ key: prefix, prefix: true }],
      version: 'v1',
      rollout: null,
      state: 'healthy',
      reason: null,
      hasCheck: true,
      ...fields,
    };
    return { set: rolloutKeys(prefix).report(report.process), value: JSON.stringify(report) };
  });
  await putRecords(db, writes);
}

/** Deletes the reports under `under` as a clean stop does, so that the node does not record their instances as vanished. */
export async function stopInstances(db: Client, under: string): Promise<void> {
  const reports: string[] = [];
  for await (const { key } of db.entries(under, { keysOnly: true })) if (isInstanceReport(key)) reports.push(key);
  const notices = reports.map((key) => key.replace('\0instance/', '\0stopped/'));
  for (let at = 0; at < notices.length; at += 250)
    await db.txn({ then: notices.slice(at, at + 250).map((key) => ({ set: key, value: '{}' })) });
  for (const keys of [reports, notices]) {
    await db.replicated({ regions: 'reachable' });
    while (keys.length > 0) await db.txn({ then: keys.splice(0, 250).map((key) => ({ delete: key })) });
  }
}

/** A commit whose hash repeats `digits`. */
export function commitOf(digits: string, subject: string): Commit {
  return { hash: digits.repeat(40).slice(0, 40), subject, timeMs: Date.now(), parents: [], modified: false };
}

/** Stores an apply record of 20 files, without the files. */
export async function putApplied(db: Client, prefix: string, commit: Commit, author = 'pipeline'): Promise<void> {
  const hashes = new Map(Array.from({ length: 20 }, (_, index) => [`file-${index}.yaml`, 'h'.repeat(22)]));
  const record = { author, message: commit.subject, timeMs: commit.timeMs, commit, hashes };
  await db.set(recordKey('apply', prefix), encodeRecord(record));
}

/** Stores the records that a controller leaves when a rollout has ended. */
export async function putEnded(
  db: Client,
  prefix: string,
  { id, abortReason }: { readonly id: string; readonly abortReason?: string },
): Promise<void> {
  const keys = rolloutKeys(prefix);
  const by = { author: 'pipeline', timeMs: Date.now() };
  const records: [string, object][] = [
    [keys.current, { id }],
    [keys.controller(`summary/${id}`), { ...by, message: null, stages: ['100%'], keyCount: 1 }],
    [keys.archive(id), { changes: [] }],
    abortReason === undefined ? [keys.promotion(id), by] : [keys.abort(id), { ...by, reason: abortReason }],
  ];
  await db.txn({ then: records.map(([key, value]) => ({ set: key, value: JSON.stringify(value) })) });
}

/** Calls `write` for each prefix, a few at a time. */
export async function forEachPrefix(
  prefixes: readonly string[],
  write: (prefix: string) => Promise<unknown>,
): Promise<void> {
  for (let at = 0; at < prefixes.length; at += 50) await Promise.all(prefixes.slice(at, at + 50).map(write));
}

interface Admin {
  readonly clientUrl: string;
  readonly accessToken: string;
}

/** The allowed actions, by prefix. */
type Rules = Readonly<Record<string, readonly string[]>>;

async function send({ clientUrl, accessToken }: Admin, request: `${string} ${string}`, body: object): Promise<unknown> {
  const [method = '', path = ''] = request.split(' ');
  const response = await fetch(new URL(path, clientUrl.replace(/^ws/, 'http')), {
    method,
    headers: { 'content-type': 'application/json', authorization: `Bearer ${accessToken}` },
    body: JSON.stringify(body),
  });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}

export async function putRole(admin: Admin, name: string, rules: Rules): Promise<void> {
  await send(admin, `PUT /v1/access/roles/${name}`, {
    rules: Object.entries(rules).map(([prefix, allow]) => ({ prefix, allow })),
  });
}

/** Creates a role and a token of this name. */
export async function createToken(admin: Admin, name: string, rules: Rules): Promise<string> {
  await putRole(admin, name, rules);
  const created = await send(admin, 'POST /v1/access/tokens', { name, roles: [name], endMs: null });
  return (created as { readonly token: string }).token;
}
