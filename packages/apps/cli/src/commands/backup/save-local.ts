import { withoutCredentials } from '@skerry/base';
import { CliError } from '@skerry/processes';
import type { RegionStatus } from '@skerry/protocol';
import { receivingNodePath, urlUnder, type NotLocated } from '@skerry/sockets';
import { AdminRefusal, requestAdmin, type AdminConnection } from '../../shared/cluster/admin.ts';
import { countOf, visible } from '../../shared/output/format.ts';
import type { Settings } from '../../shared/invocation/settings.ts';
import type { BackupHeader } from './read.ts';
import type { BackupScope } from './save.ts';

const statusTimeoutMs = 5_000;

export type Caller = Omit<AdminConnection, 'db'>;

/** The part of a node's `/status` that says which node it is, and which others it knows. */
export interface NodeIdentity extends Pick<BackupHeader, 'cluster' | 'region' | 'node'> {
  readonly regions: readonly RegionStatus[];
}

/**
 * Streams the backup of one node: the first of the endpoints that responds, in the home region if there is one. It uses plain HTTP,
 * because a client's connection may move to another node, and a node that is not ready refuses it.
 */
export async function* localBackupChunks(
  settings: Settings,
  scope: BackupScope,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, void, undefined> {
  const caller = { credentials: settings.credentials, signal };
  yield* nodeBackupChunks(await findNode(settings, caller), scope, caller);
}

/** Streams the local backup of the node whose admin paths are under `url`. */
export async function* nodeBackupChunks(
  { node, url }: { readonly node: string; readonly url: string },
  { prefix, withAccess }: BackupScope,
  caller: Caller,
): AsyncGenerator<Uint8Array, void, undefined> {
  const query = new URLSearchParams({ prefix, consistent: 'false', ...(withAccess === true && { access: 'true' }) });
  const response = await requestAdmin({ node, url: `${url}/admin/backup?${query.toString()}` }, caller);
  yield* response.body ?? [];
}

async function findNode({ endpoints, home }: Settings, caller: Caller): Promise<{ node: string; url: string }> {
  const problems: string[] = [];
  for (const endpoint of endpoints) {
    const found = await identify(endpoint, caller);
    if ('problem' in found) problems.push(found.problem);
    else if (home !== null && found.region !== home)
      problems.push(`${withoutCredentials(endpoint)} is in region ${found.region}, not ${home}`);
    else return { node: found.node, url: urlUnder(endpoint, receivingNodePath) };
  }
  throw new CliError(
    visible(`nothing was saved: ${problems.join('; ')}. Give --endpoint the address of the node to save`),
  );
}

/** Asks which node responds at an endpoint. */
export async function identify(endpoint: string, caller: Caller): Promise<NodeIdentity | NotLocated> {
  const url = `${urlUnder(endpoint, receivingNodePath)}/status`;
  const shown = withoutCredentials(endpoint);
  const signal = AbortSignal.any([caller.signal, AbortSignal.timeout(statusTimeoutMs)]);
  try {
    const response = await requestAdmin({ node: 'the node', url }, { ...caller, signal });
    const status = (await response.json().catch(() => ({}))) as Partial<NodeIdentity>;
    const { cluster = '', region = '', node, regions = [] } = status;
    const wanted = caller.credentials?.cluster ?? cluster;
    if (node === undefined) return { problem: `${shown} is not a Skerry node` };
    if (cluster !== wanted) return { problem: `WRONG_CLUSTER: ${shown} is in cluster ${cluster}, not ${wanted}` };
    return { cluster, region, node, regions };
  } catch (error) {
    caller.signal.throwIfAborted();
    if (!(error instanceof CliError) || (error instanceof AdminRefusal && error.status === 401)) throw error;
    return { problem: error.message };
  }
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
  ].map((text) => visible(text));
}
