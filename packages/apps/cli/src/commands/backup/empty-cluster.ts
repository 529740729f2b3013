import { CliError } from '@skerry/processes';
import type { RegionStatus } from '@skerry/protocol';
import type { Client } from '@skerry/client';
import { callTimeoutMs } from '../check/entries.ts';
import { missingNode } from '../check/nodes.ts';
import type { CliContext, Invocation } from '../../shared/invocation/command.ts';

const firstKey = { after: '', limit: 1, keysOnly: true, consistent: true } as const;
const useMode = 'Use --mode merge or --mode rewind';

/**
 * Requires that this region and all linked ones have no keys. Restored values are new writes, so they would overwrite the
 * newer values of any region.
 */
export async function requireEmptyCluster(invocation: Invocation, connect: CliContext['connect']): Promise<void> {
  const { db, terminal } = invocation;
  const signal = terminal.interrupted;
  const regions = await db.regions({ signal });
  const unsynchronized = regions.filter(({ synchronized }) => synchronized === false);
  if (unsynchronized.length === 0 && !(await isEmpty(invocation, { blocking: true })))
    throw new CliError(`--as new needs an empty region, but this region has keys. ${useMode}`);
  const linked = regions.filter(({ state }) => state !== 'self' && state !== 'evicted');
  const findings = await Promise.all(linked.map((region) => inspect(region, { via: db, connect, signal })));
  const filled = linked.filter((_, at) => findings[at] === 'hasKeys').map(({ region }) => region);
  if (filled.length > 0)
    throw new CliError(`--as new needs empty regions, but there are keys in ${filled.join(', ')}. ${useMode}`);
  const problems = findings.flatMap((finding) => (typeof finding === 'string' ? [] : [finding.problem]));
  problems.push(...unsynchronized.map(({ region }) => `${region} is not synchronized yet`));
  if (problems.length > 0)
    throw new CliError(
      `--as new cannot check that every linked region is empty: ${problems.join('; ')}. Nothing was changed. ` +
        'Start all regions, and run skerry region wait. To restore without them, see docs/backup.md#restore-a-lost-cluster',
    );
}

export async function isEmpty(
  { db, checkOrigin, terminal }: Invocation,
  call: { readonly blocking: boolean },
): Promise<boolean> {
  const { entries, timeout } = checkOrigin(await db.list('', { ...call, ...firstKey, signal: terminal.interrupted }));
  return entries.length === 0 && !timeout;
}

interface Route {
  readonly via: Client;
  readonly connect: CliContext['connect'];
  readonly signal: AbortSignal;
}

/** Asks the region itself, because its keys may not have replicated yet. */
async function inspect(
  { region, state, nodes }: RegionStatus,
  { via, connect, signal }: Route,
): Promise<'empty' | 'hasKeys' | { readonly problem: string }> {
  if (state === 'down') return { problem: `${region} is down` };
  let problem = `no node of ${region} is known yet`;
  for (const member of nodes) {
    const node = { region, ...member };
    let db: Client | undefined;
    try {
      db = await connect([node.clientUrl], signal, { node: { ...node, via } });
      const page = await db.list('', { ...firstKey, blocking: false, timeoutMs: callTimeoutMs, signal });
      if (page.entries.length > 0) return 'hasKeys';
      if (!page.timeout && page.behind !== true) return 'empty';
      problem = `${region} ${page.timeout ? 'has no quorum, or is not synchronized yet' : 'is not synchronized yet'}`;
    } catch (error) {
      problem = `${region}/${node.node}: ${missingNode(node, error, signal).problem}`;
    } finally {
      await db?.close({ force: true });
    }
  }
  return { problem };
}
