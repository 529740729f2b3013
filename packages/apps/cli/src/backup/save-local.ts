import { withoutCredentials } from '@skerry/base';
import { CliError } from '@skerry/processes';
import { receivingNodePath, urlUnder } from '@skerry/sockets';
import { AdminRefusal, requestAdmin, type AdminConnection } from '../cluster/admin.ts';
import { countOf, visible } from '../output/format.ts';
import type { Settings } from '../session/settings.ts';
import type { BackupHeader } from './read.ts';
import type { BackupScope } from './save.ts';

const statusTimeoutMs = 5_000;

type Caller = Omit<AdminConnection, 'db'>;

/**
 * Streams the backup of one node: the first of the endpoints that responds, in the home region if there is one. It uses plain HTTP,
 * because a client's connection may move to another node, and a node that is not ready refuses it.
 */
export async function* localBackupChunks(
  settings: Settings,
  { prefix, withAccess }: BackupScope,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, void, undefined> {
  const caller = { credentials: settings.credentials, signal };
  const { node, url } = await findNode(settings, caller);
  const query = new URLSearchParams({ prefix, consistent: 'false', ...(withAccess === true && { access: 'true' }) });
  const response = await requestAdmin({ node, url: `${url}/admin/backup?${query.toString()}` }, caller);
  yield* response.body ?? [];
}

async function findNode({ endpoints, home }: Settings, caller: Caller): Promise<{ node: string; url: string }> {
  const problems: string[] = [];
  for (const endpoint of endpoints) {
    const url = urlUnder(endpoint, receivingNodePath);
    const shown = withoutCredentials(endpoint);
    const signal = AbortSignal.any([caller.signal, AbortSignal.timeout(statusTimeoutMs)]);
    try {
      const response = await requestAdmin({ node: 'the node', url: `${url}/status` }, { ...caller, signal });
      const { cluster, region, node } = (await response.json().catch(() => ({}))) as Partial<BackupHeader>;
      const wanted = caller.credentials?.cluster ?? cluster;
      if (node === undefined) problems.push(`${shown} is not a Skerry node`);
      else if (cluster !== wanted) problems.push(`WRONG_CLUSTER: ${shown} is in cluster ${cluster}, not ${wanted}`);
      else if (home !== null && region !== home) problems.push(`${shown} is in region ${region}, not ${home}`);
      else return { node, url };
    } catch (error) {
      caller.signal.throwIfAborted();
      if (!(error instanceof CliError) || (error instanceof AdminRefusal && error.status === 401)) throw error;
      problems.push(error.message);
    }
  }
  throw new CliError(
    visible(`nothing was saved: ${problems.join('; ')}. Give --endpoint the address of the node to save`),
  );
}

/** Says what a backup lacks, although its checksums match. */
export function gapsOf({ node, missing, of, isUnsaved, diverged = [], failedKeys = [] }: BackupHeader): string[] {
  return [
    ...(missing === undefined
      ? []
      : [
          `the backup lacks ${missing.length} of ${countOf(of ?? 0, 'partition')} (${missing.join(', ')}). Save the nodes that host them too, and run skerry backup merge`,
        ]),
    ...(isUnsaved === true
      ? [
          `${node} could not write its latest state to disk, so the backup lacks recent writes. Free some space, or save another node too`,
        ]
      : []),
    ...diverged.map(
      (partition) =>
        `the replica of partition ${partition} on ${node} had diverged, so values in the backup may be wrong. Restore from another node's backup`,
    ),
    ...failedKeys.map(
      (key) => `a pending write of ${JSON.stringify(key)} cannot be applied, so the key is saved without it`,
    ),
  ].map((text) => `Warning: ${visible(text)}\n`);
}
