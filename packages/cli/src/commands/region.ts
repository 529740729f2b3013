import { setTimeout as delay } from 'node:timers/promises';
import { isName, regionId, type RegionId } from '@skerry/base';
import type { Voters } from '@skerry/client';
import { withLagKnown, type RegionStatus } from '@skerry/protocol';
import { Command } from 'commander';
import { locate, type AdminConnection } from '../admin.ts';
import {
  callOptions,
  collectList,
  onRetryingSession,
  onSession,
  parseDuration,
  withConnection,
  withDeadline,
  withWaitRegions,
  type CliContext,
  type DeadlineFlags,
  type Session,
} from '../command.ts';
import { CliError, exitCode, type ExitCode } from '../exit-code.ts';
import { formatJson, formatTable, visible } from '../output.ts';
import { evictionPreview } from '../regions/eviction.ts';
import { behind, seconds, unconfirmedWrites } from '../regions/figures.ts';
import { lockPrefixesOf, reassignmentText } from '../regions/lock-rules.ts';
import { warnOfMissingLockRegion } from '../regions/lock-warning.ts';
import { readinessProblems } from '../regions/not-up.ts';
import { requestOwnRegion } from '../regions/own-region.ts';
import { warnOfUnnamedRegions } from '../regions/settings-warning.ts';
import { forceWarning, reportVoterChange, voterCell, votersOf } from '../regions/voters.ts';
import type { ConnectionFlags } from '../settings.ts';
import { timeoutSignal } from '../timeout-signal.ts';

const pollMs = 500;
const forceHelp = 'change the voting regions without a majority of them; use it only if that majority is lost for good';

type CallFlags = ConnectionFlags & DeadlineFlags;

/** The status of all regions as the region `from` sees it, or the reason why that view is unavailable. */
interface View {
  readonly from: RegionId;
  readonly regions: readonly RegionStatus[];
  readonly problem: string | null;
}

export function regionCommand(context: CliContext): Command {
  const region = new Command('region').addHelpText(
    'after',
    `
Examples:
  skerry region ls
  skerry region ls --all
  skerry region wait --timeout 2m
  skerry region sync --timeout 1m
  skerry region add region-4 --peer ws://10.4.0.1:7111,ws://10.4.0.2:7111
  skerry region evict region-4`,
  );
  for (const make of [listCommand, addCommand, evictCommand, waitCommand, syncCommand, declareFirstCommand])
    region.addCommand(make(context));
  return region;
}

function listCommand(context: CliContext): Command {
  const command = withConnection(new Command('ls'))
    .description('list the regions with their state and replication lag')
    .option('--all', 'show the view from every region, not only from the connected region')
    .addHelpText(
      'after',
      `
Columns:
  BEHIND       known changes from the other region that this region has not applied yet;
               ? means that the other region is not up, so its latest changes are unknown
  LAG          how long this region has been behind
  UNCONFIRMED  writes of this region that the other region has not confirmed; an outage of this region would lose them
  OLDEST       the age of the oldest of those writes
  CLOCK        how far the other region's clock is ahead
  VOTER        whether the region counts for --wait-regions and global locks, as the connected region knows it
  FROM         with --all: the region whose view the row shows

A ? means that the figure is unknown.`,
    );
  return onSession<ConnectionFlags & { all?: boolean }>(context, command, async (session, { all }) => {
    const regions = await session.db.regions({ signal: session.terminal.interrupted });
    const views = all === true ? await fetchAllViews(regions, adminConnectionOf(context, session)) : [viewOf(regions)];
    const { terminal, output } = session;
    const voters = await votersOf(session);
    if (output === 'table') terminal.out(regionTable(views, { isAll: all === true, voters }));
    else terminal.out(formatJson(all === true ? views.map(jsonView) : withVoting(regions.map(withLagKnown), voters)));
    if (voters?.pending != null)
      terminal.err(`Voting regions, version ${voters.version}: ${visible(voters.pending)}\n`);
    for (const { from, regions: seen } of views)
      if (seen.some(({ synchronized }) => synchronized === false))
        terminal.err(`Warning: ${from} is not synchronized and may lack data; skerry status shows why\n`);
    return views.some(({ problem }) => problem !== null) ? exitCode.refused : exitCode.valid;
  });
}

function addCommand(context: CliContext): Command {
  const command = withDeadline(withConnection(new Command('add')))
    .description('start replicating with another region; that region must also know this one')
    .argument('<region>')
    .option(
      '--peer <urls>',
      "comma-separated peer addresses of the region's nodes, as ws://host:port; not needed over NATS",
      collectList,
    )
    .option('--force', forceHelp);
  return onSession<CallFlags & { peer?: string[]; force?: boolean }>(
    context,
    command,
    async (session, flags, [name = '']) => {
      if (flags.peer === undefined)
        await requireNats(session, { flags, connection: adminConnectionOf(context, session) });
      await session.db.addRegion(nameOf(name), flags.peer ?? [], callOptions(flags, session.terminal));
      await warnOfMissingLockRegion(session);
      await warnOfUnnamedRegions(session, nameOf(name), adminConnectionOf(context, session));
      return changeVoters(session, flags, { region: nameOf(name), voting: true });
    },
  );
}

async function requireNats(
  { db, terminal }: Session,
  { flags, connection }: { flags: CallFlags; connection: AdminConnection },
): Promise<void> {
  const regions = await db.regions(callOptions(flags, terminal));
  const { link } = (await requestOwnRegion(regions, { path: '/status' }, connection)) as { readonly link?: string };
  if (link !== 'nats')
    throw new CliError(
      "this region uses direct links, so pass the other region's peer addresses: --peer ws://host:port",
    );
}

function evictCommand(context: CliContext): Command {
  const command = withDeadline(withConnection(new Command('evict')))
    .description('stop waiting for an unreachable region until it rejoins, and release its locks and leases')
    .argument('<region>')
    .option('-y, --yes', 'do not ask before evicting a region that is reachable')
    .option('--dry-run', 'only show what the eviction would lose and free')
    .option('--force', forceHelp);
  type Flags = CallFlags & { yes?: boolean; dryRun?: boolean; force?: boolean };
  return onSession<Flags>(context, command, async (session, flags, [name = '']) => {
    const { db, terminal, output } = session;
    const region = nameOf(name);
    const regions = await db.regions(callOptions(flags, terminal));
    const target = regions.find((one) => one.region === region && one.state !== 'self');
    const [losses, lockPrefixes] =
      target === undefined
        ? ['', []]
        : await Promise.all([
            evictionPreview(target, regions, adminConnectionOf(context, session)),
            lockPrefixesOf(session, region),
          ]);
    const preview = losses + reassignmentText(lockPrefixes, viewOf(regions).from);
    if (flags.dryRun === true) {
      if (target === undefined) throw new CliError(`${region} is not one of the other regions; see skerry region ls`);
      terminal.out(output === 'json' ? formatJson({ done: false, preview, lockPrefixes }) : preview);
      return exitCode.valid;
    }
    terminal.err(preview);
    const reply = target?.state === 'up' && flags.yes !== true ? await terminal.ask(`Evict ${region}? [y/N] `) : null;
    if (reply !== null && !/^\s*y(es)?\s*$/i.test(reply))
      throw new CliError(`refused: ${region} was not evicted`, exitCode.refused);
    await db.evictRegion(region, callOptions(flags, terminal));
    return changeVoters(session, flags, { region, voting: false });
  });
}

/** The region list has changed either way, so the exit code does not depend on whether the voters have followed. */
async function changeVoters(
  session: Session,
  flags: CallFlags & { force?: boolean },
  { region, voting }: { readonly region: RegionId; readonly voting: boolean },
): Promise<ExitCode> {
  const { db, terminal } = session;
  if (flags.force === true) {
    await db.forceVoters(region, { ...callOptions(flags, terminal), voting });
    terminal.err(forceWarning);
  }
  const voters = await reportVoterChange(session, region, voting);
  return done(
    session,
    voters === null ? {} : { voters: voters.voters, votersVersion: voters.version, pending: voters.pending },
  );
}

function syncCommand(context: CliContext): Command {
  const command = withWaitRegions(withDeadline(withConnection(new Command('sync')))).description(
    'wait until all voting regions have everything that this region has committed',
  );
  return onSession<CallFlags>(context, command, async (session, flags) => {
    const { db, terminal, output } = session;
    const result = await db.replicated({ regions: 'all', ...callOptions(flags, terminal) });
    const names = result.replicatedTo.join(', ');
    if (output === 'json') terminal.out(formatJson(result));
    else if (result.valid) terminal.out(`replicated to ${names}\n`);
    else terminal.err(`timeout: confirmed by ${names === '' ? 'no region' : `${names} only`}; see skerry region ls\n`);
    const pending = (await votersOf(session))?.pending ?? null;
    if (pending !== null) terminal.err(`Warning: ${visible(pending)}\n`);
    return result.valid ? exitCode.valid : exitCode.timeout;
  });
}

function waitCommand(context: CliContext): Command {
  const command = withConnection(new Command('wait'))
    .description('wait until all nodes and links of all regions are up, and every region is synchronized')
    .option('--timeout <ms>', 'time out after this many milliseconds, or a duration such as 2m', parseDuration);
  return onRetryingSession<ConnectionFlags & { timeout?: number }>(context, command, async (session, { timeout }) => {
    const { db, terminal } = session;
    const expiry = timeout === undefined ? [] : [timeoutSignal(timeout)];
    const signal = AbortSignal.any([terminal.interrupted, ...expiry]);
    let waiting = '';
    // Nodes behind a silent link can take longer than the timeout to count as unreachable.
    let down: readonly string[] = [];
    try {
      for (; ; await delay(pollMs, undefined, { signal })) {
        const regions = await db.regions({ signal });
        down = regions.flatMap(({ region, state }) => (state === 'down' ? [`the link to ${region} is down`] : []));
        const problems = await readinessProblems(regions, { ...adminConnectionOf(context, session), signal });
        if (problems.length === 0) return done(session);
        signal.throwIfAborted();
        const now = visible(problems.join('; '));
        if (now !== waiting) terminal.err(`Waiting: ${now}\n`);
        waiting = now;
      }
    } catch (error) {
      if (!signal.aborted || terminal.interrupted.aborted) throw error;
      throw new CliError(
        `timed out while waiting: ${waiting || down.join('; ') || 'a response from the cluster'}`,
        exitCode.timeout,
      );
    }
  });
}

function declareFirstCommand(context: CliContext): Command {
  const command = withConnection(new Command('declare-first')).description(
    'declare that no other region has data that this new region lacks, so that it counts as synchronized',
  );
  return onSession<ConnectionFlags>(context, command, async (session) => {
    const regions = await session.db.regions({ signal: session.terminal.interrupted });
    if (regions.some(({ synchronized }) => synchronized === false))
      await requestOwnRegion(
        regions,
        { path: '/admin/regions', body: { first: true } },
        adminConnectionOf(context, session),
      );
    return done(session);
  });
}

function adminConnectionOf({ credentials }: CliContext, { db, terminal }: Session): AdminConnection {
  return { db, signal: terminal.interrupted, credentials };
}

function viewOf(regions: readonly RegionStatus[]): View {
  const own = regions.find(({ state }) => state === 'self');
  return { from: own?.region ?? ('' as RegionId), regions, problem: null };
}

/**
 * Returns the view of the connected region, then that of each other region, from the first of its nodes that responds.
 */
async function fetchAllViews(regions: readonly RegionStatus[], connection: AdminConnection): Promise<View[]> {
  const others = regions.filter(({ state }) => state !== 'self' && state !== 'evicted');
  const views = others.map(async ({ region, nodes }): Promise<View> => {
    let problem = 'no known nodes';
    for (const node of nodes) {
      const located = await locate({ region, ...node }, connection);
      if (!('problem' in located))
        return { from: region, regions: (located.status as Pick<View, 'regions'>).regions, problem: null };
      problem = `${node.node}: ${located.problem}`;
    }
    return { from: region, regions: [], problem };
  });
  return [viewOf(regions), ...(await Promise.all(views))];
}

interface Row {
  readonly from: RegionId;
  /** Null if only `problem` is known. */
  readonly status: RegionStatus | null;
  readonly problem: string | null;
}

function regionTable(
  views: readonly View[],
  { isAll, voters }: { readonly isAll: boolean; readonly voters: Voters | null },
): string {
  const rows = views.flatMap(({ from, regions, problem }): Row[] => {
    if (problem !== null) return [{ from, status: null, problem }];
    const shown = isAll ? regions.filter(({ state }) => state !== 'self') : regions;
    return shown.map((status) => ({ from, status, problem }));
  });
  const ofOther = (row: Row, cell: (status: RegionStatus) => string | number | null): string | number | null =>
    row.status === null || row.status.state === 'self' ? null : cell(row.status);
  return formatTable(rows, [
    ...(isAll ? [{ heading: 'FROM', cell: ({ from }: Row) => from }] : []),
    { heading: 'REGION', cell: ({ status }) => status?.region ?? null },
    { heading: 'STATE', cell: ({ status, problem }) => status?.state ?? problem },
    { heading: 'NODES', cell: ({ status }) => status?.nodes.length ?? null, alignRight: true },
    { heading: 'BEHIND', cell: (row) => ofOther(row, unlessUnknown(behind)), alignRight: true },
    {
      heading: 'LAG',
      cell: (row) =>
        ofOther(
          row,
          unlessUnknown((status) => seconds(lagMs(status))),
        ),
      alignRight: true,
    },
    {
      heading: 'UNCONFIRMED',
      cell: (row) => ofOther(row, (status) => unconfirmedWrites(status) ?? '?'),
      alignRight: true,
    },
    { heading: 'OLDEST', cell: (row) => ofOther(row, oldest), alignRight: true },
    { heading: 'CLOCK', cell: (row) => ofOther(row, clock), alignRight: true },
    { heading: 'VOTER', cell: ({ status }) => (status === null ? null : voterCell(voters, status.region)) },
  ]);
}

/**
 * Wraps a cell so that it shows `?` for a region that is not up and has no known backlog. That region may have written
 * more since the last contact.
 */
function unlessUnknown(cell: (status: RegionStatus) => string | number): (status: RegionStatus) => string | number {
  return (status) => (status.state !== 'up' && behind(status) === 0 ? '?' : cell(status));
}

function lagMs({ partitions }: RegionStatus): number {
  return Math.max(0, ...partitions.map((partition) => partition.lagMs));
}

function oldest({ unconfirmed }: RegionStatus): string {
  const oldestMs = unconfirmed?.oldestMs ?? null;
  return oldestMs === null ? '?' : seconds(oldestMs);
}

function clock({ clockOffsetMs }: RegionStatus): string {
  return clockOffsetMs === null ? '?' : `${clockOffsetMs > 0 ? '+' : ''}${seconds(clockOffsetMs)}`;
}

function withVoting(regions: readonly RegionStatus[], voters: Voters | null): readonly object[] {
  if (voters === null) return regions;
  return regions.map((status) => {
    const voter = voters.voters.find(({ region }) => region === status.region);
    return { ...status, voter: voter !== undefined, counts: voter?.counts ?? false, votersVersion: voters.version };
  });
}

function jsonView({ from, regions, problem }: View): object {
  return problem === null ? { from, regions: regions.map(withLagKnown) } : { from, problem };
}

function done({ terminal, output }: Session, more: object = {}): ExitCode {
  terminal.out(output === 'json' ? formatJson({ done: true, ...more }) : 'done\n');
  return exitCode.valid;
}

function nameOf(text: string): RegionId {
  if (!isName(text)) throw new CliError(`${text} is not a valid region name`);
  return regionId(text);
}
