import { setTimeout as delay } from 'node:timers/promises';
import type { NodeId } from '@skerry/base';
import { consistentCut, type CutPoint, type NodeStatus, type PartitionHistory } from '@skerry/protocol';
import { CliError } from '@skerry/processes';
import { AdminRefusal, locate, requestAdmin, type AdminConnection } from '../../shared/cluster/admin.ts';
import { connectedMembers } from '../../shared/cluster/client-invocation.ts';
import type { Invocation } from '../../shared/invocation/command.ts';

export interface BackupScope {
  readonly prefix: string;
  readonly withAccess?: boolean;
}

/** The partitions that one node supplies. */
interface Part {
  readonly node: NodeId;
  readonly partitions: readonly number[];
}

interface Source extends Part {
  /** The admin URL at which the node's identity was verified. */
  readonly url: string;
  /** The ID of the snapshot that the node keeps for this backup, or null if it keeps none. */
  id: string | null;
}

/** How long to retry. A partition may be moving between nodes, or a failed node may still be considered up. */
const retryForMs = 5_000;
const pauseMs = 250;
/** A node releases a snapshot after a minute of silence, and reading an earlier part may take longer. */
const renewEveryMs = 15_000;
const releaseTimeoutMs = 1_000;
/** HTTP statuses that are not retried: the caller is not authorized, or the node does not support backups. */
const finalStatuses: readonly number[] = [401, 403, 404];

/**
 * Streams a backup from the connected node. If that node hosts only some partitions, other nodes supply the rest as
 * separate parts, all at one consistent cut. Until the first byte, a failure restarts the backup, because a partition
 * may have just moved or its node may have just started.
 */
export async function* backupChunks(
  invocation: Invocation,
  what: BackupScope,
  credentials: AdminConnection['credentials'],
): AsyncGenerator<Uint8Array, void, undefined> {
  const connection = { db: invocation.db, credentials, signal: invocation.terminal.interrupted };
  for (
    const untilMs = performance.now() + retryForMs;
    ;
    await delay(pauseMs, undefined, { signal: connection.signal })
  ) {
    let hasBegun = false;
    try {
      for await (const piece of attempt(invocation, what, connection)) {
        hasBegun = true;
        yield piece;
      }
      return;
    } catch (error) {
      const isFinal = hasBegun || (error instanceof AdminRefusal && finalStatuses.includes(error.status));
      if (!(error instanceof CliError) || isFinal || performance.now() > untilMs) throw error;
    }
  }
}

async function* attempt(
  invocation: Invocation,
  what: BackupScope,
  connection: AdminConnection,
): AsyncGenerator<Uint8Array, void, undefined> {
  const sources = await findSources(invocation, connection);
  const count = sources.reduce((sum, { partitions }) => sum + partitions.length, 0);
  // Errors are ignored: a lost snapshot fails its read later, and an unreleased snapshot expires.
  const tellAll = (step: string, signal: AbortSignal): Promise<unknown> =>
    Promise.allSettled(
      sources.flatMap((one) => (one.id === null ? [] : takeStep(one, { step }, { ...connection, signal }))),
    );
  const renewal = setInterval(() => void tellAll('renew', connection.signal), renewEveryMs);
  try {
    const cut = await agreeOnCut(sources, count, connection);
    for (const source of sources) {
      const { prefix, withAccess: access = false } = what;
      const response = await sendStep(source, { step: 'read', prefix, access, cut }, connection);
      source.id = null;
      yield* response.body ?? [];
    }
  } finally {
    clearInterval(renewal);
    await tellAll('release', AbortSignal.timeout(releaseTimeoutMs));
  }
}

async function findSources(invocation: Invocation, connection: AdminConnection): Promise<Source[]> {
  const { db } = invocation;
  const status = await db.status({ signal: connection.signal });
  const members = connectedMembers(invocation);
  const sources: Source[] = [];
  for (const saved = new Set<number>(); saved.size < status.partitions.length;) {
    const part = nextPart(status, saved);
    const member = members.find(({ node }) => node === part.node) ?? { node: part.node, clientUrl: '', adminUrl: '' };
    const located = await locate({ ...member, region: db.connection?.region ?? '' }, connection);
    if ('problem' in located) throw new CliError(`cannot back up from ${part.node}: ${located.problem}`);
    sources.push({ ...part, url: located.url, id: null });
    for (const partition of part.partitions) saved.add(partition);
  }
  if (sources.length === 0) throw new CliError(`${status.node} has no partitions yet. Try again when it is ready`);
  return sources;
}

/**
 * Agrees on a consistent cut. Every node finishes one step before any begins the next.
 */
async function agreeOnCut(sources: readonly Source[], count: number, connection: AdminConnection): Promise<CutPoint[]> {
  for (const source of sources) {
    const order = { step: 'record', partitions: source.partitions };
    const begun = await takeStep<{ id: string; count: number }>(source, order, connection);
    source.id = begun.id;
    if (begun.count !== count) throw new CliError('partitions were split during the backup. Run the backup again');
  }
  await Promise.all(sources.map((source) => takeStep(source, { step: 'open' }, connection)));
  const closed = await Promise.all(
    sources.map((source) => takeStep<{ histories: PartitionHistory[] }>(source, { step: 'close' }, connection)),
  );
  return consistentCut(closed.flatMap(({ histories }) => histories));
}

function sendStep({ node, url, id }: Source, order: object, connection: AdminConnection): Promise<Response> {
  return requestAdmin(
    { node, url: `${url}/admin/backup/cut`, body: id === null ? order : { ...order, id } },
    connection,
  );
}

async function takeStep<Body>(source: Source, order: object, connection: AdminConnection): Promise<Body> {
  return (await (await sendStep(source, order, connection)).json()) as Body;
}

/**
 * Chooses the next part among the unsaved partitions: those of the connected node, or else those of the reachable node
 * that hosts the most. A diverged replica supplies nothing.
 */
export function nextPart({ node: first, partitions, peers }: NodeStatus, saved: ReadonlySet<number>): Part {
  const left = partitions.filter(({ partition }) => !saved.has(partition));
  const holders = left.map(({ role, voters }) =>
    role === 'elsewhere' || role === 'diverged' ? voters.filter((node) => peers.includes(node)) : [first],
  );
  const missing = holders.findIndex((nodes) => nodes.length === 0);
  if (missing >= 0) throw new CliError(`no replica of partition ${left[missing]?.partition} is reachable`);
  const node = holders.some(([holder]) => holder === first) ? first : busiest(holders);
  return { node, partitions: left.filter((_, i) => holders[i]?.includes(node)).map(({ partition }) => partition) };
}

/** Returns the node that occurs most often. */
function busiest(holders: readonly (readonly NodeId[])[]): NodeId {
  const counts = new Map<NodeId, number>();
  for (const node of holders.flat()) counts.set(node, (counts.get(node) ?? 0) + 1);
  return [...counts].toSorted(([, a], [, b]) => b - a)[0]?.[0] as NodeId;
}
