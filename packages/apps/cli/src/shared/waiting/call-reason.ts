import type { Client, OpenCall, Voters } from '@skerry/client';
import type { RegionStatus } from '@skerry/protocol';
import { lagMsMax } from '../cluster/lag.ts';
import type { Answered } from '../cluster/results.ts';
import type { Invocation } from '../invocation/command.ts';
import { visible } from '../output/format.ts';
import { whyUnsynchronized } from '../cluster/unsynchronized.ts';

/** A healthy node responds to these requests well within this time. */
const question = { timeoutMs: 1_000 };

/** Asks the cluster why a call is still open. Never rejects. */
export async function whyCallWaits(db: Client, call: OpenCall): Promise<string> {
  const { connection } = db;
  if (connection === null) return `no node of ${call.region ?? db.home} is reachable; the command keeps trying`;
  if (call.region !== null && call.region !== connection.region)
    return `${call.region} is unreachable, and no other region may serve this call; see skerry status`;
  const [status, regions, voters] = await Promise.all([
    db.status(question).catch(() => null),
    db.regions(question).catch(() => []),
    call.regions === undefined ? null : db.voters({ ...question, blocking: false }).catch(() => null),
  ]);
  if (status === null) return `${connection.node} does not respond; see skerry status`;
  if (call.operation.consistent !== false && !status.partitions.every(({ quorum }) => quorum))
    return `${status.node} has no quorum, and the call needs one; see skerry status`;
  const unsynchronized = call.operation.consistent === false ? null : whyUnsynchronized(regions);
  if (unsynchronized !== null) return unsynchronized;
  if (call.regions !== undefined) return whyRegionsAreMissing(call.regions, regions, voters);
  const down = namesOf(regions, isDown);
  const context = down.length === 0 ? '' : `, and cannot reach ${down.join(', ')}`;
  return `${status.node} has not finished the request "${call.operation.kind}"${context}; see skerry status`;
}

/** Follows the timeout of a global condition with the voting regions that it has waited for, if they are too many for a majority. */
export async function explainGlobalTimeout(
  { db, terminal, output }: Invocation,
  { timeout, outcome }: Pick<Answered, 'timeout' | 'outcome'>,
): Promise<void> {
  if (!timeout || outcome === 'applied' || output === 'json') return;
  const [regions, voters] = await Promise.all([
    db.regions(question).catch(() => []),
    db.voters({ ...question, blocking: false }).catch(() => null),
  ]);
  if (voters === null || whyUnsynchronized(regions) !== null) return;
  const down = namesOf(regions, isDown).filter((name) => voters.voters.some(({ region }) => region === name));
  if (voters.version > 0 && 2 * down.length < voters.voters.length) return;
  terminal.err(`${visible(whyRegionsAreMissing('global', regions, voters))}\n`);
  if (outcome === 'notApplied')
    terminal.err('with --scope region, one region decides by itself, but another region can then win too\n');
}

function whyRegionsAreMissing(
  count: NonNullable<OpenCall['regions']>,
  regions: readonly RegionStatus[],
  voters: Voters | null,
): string {
  const needsVoters = count === 'majority' || count === 'global';
  const needed = needsVoters ? 'a majority of the voting regions' : `${count} regions`;
  // The node's text names the region that has never connected, and the remedy.
  if (count !== 'reachable' && voters?.version === 0 && voters.pending !== null)
    return `the call needs ${needed}, but ${voters.pending}`;
  const relevant = regions.filter(
    ({ region }) => !needsVoters || voters === null || voters.voters.some((voter) => voter.region === region),
  );
  const down = namesOf(relevant, isDown);
  if (down.length > 0) return `the call needs ${needed}, but ${listed(down)} unreachable. ${wayOut(down, needsVoters)}`;
  const late = namesOf(relevant, ({ state, unconfirmed }) => state === 'up' && (unconfirmed?.oldestMs ?? 0) > lagMsMax);
  const cause = late.length > 0 ? `${listed(late)} lagging` : needsVoters ? voters?.pending : null;
  return `the call needs ${needed}${cause == null ? '' : `, but ${cause}`}; see skerry status`;
}

/** The remedy for regions that are missing. Without a majority, only force changes the voters. */
export function wayOut(missing: readonly string[], lacksMajority: boolean): string {
  const [name, it] = missing.length === 1 ? [missing[0], 'it'] : ['REGION', 'one'];
  const command = `skerry region evict ${name}${lacksMajority ? ' --force' : ''}`;
  return `Start or reconnect ${missing.length === 1 ? name : 'the missing regions'}. If ${it} is lost for good, follow docs/failover.md#runbook, and run: ${command}`;
}

function isDown({ state }: RegionStatus): boolean {
  return state === 'down';
}

function namesOf(regions: readonly RegionStatus[], matches: (region: RegionStatus) => boolean): string[] {
  return regions.filter(matches).map(({ region }) => region);
}

function listed(names: readonly string[]): string {
  return `${names.join(', ')} ${names.length === 1 ? 'is' : 'are'}`;
}
