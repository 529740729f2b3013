import type { Client } from '@skerry/client';
import { rolloutKeys, type InstanceReport } from '@skerry/protocol';

/** Stores reports without a lease. By default, the one at index N is that of the healthy instance `web-N` with the process ID `pN`. */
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
      ...fields,
    };
    return { set: rolloutKeys(prefix).report(report.process), value: JSON.stringify(report) };
  });
  for (let at = 0; at < writes.length; at += 250) await db.txn({ then: writes.slice(at, at + 250) });
}

/** Creates a role and a token of this name. `rules` gives the allowed actions by prefix. */
export async function createToken(
  { clientUrl, accessToken }: { readonly clientUrl: string; readonly accessToken: string },
  name: string,
  rules: Readonly<Record<string, readonly string[]>>,
): Promise<string> {
  const send = async (method: string, path: string, body: object): Promise<unknown> => {
    const response = await fetch(new URL(path, clientUrl.replace(/^ws/, 'http')), {
      method,
      headers: { 'content-type': 'application/json', authorization: `Bearer ${accessToken}` },
      body: JSON.stringify(body),
    });
    if (!response.ok) throw new Error(await response.text());
    return response.json();
  };
  await send('PUT', `/v1/access/roles/${name}`, {
    rules: Object.entries(rules).map(([prefix, allow]) => ({ prefix, allow })),
  });
  const created = await send('POST', '/v1/access/tokens', { name, roles: [name], endMs: null });
  return (created as { readonly token: string }).token;
}
