import { setTimeout as delay } from 'node:timers/promises';
import { isName, regionId, type RegionId } from '@skerry/base';
import type { Voters } from '@skerry/client';
import { withLagKnown, type RegionStatus } from '@skerry/protocol';
import { Argument, Command } from 'commander';
import { CliError, exitCode, type ExitCode } from '@skerry/processes';
import { timeoutSignal } from '../../shared/base/timeout-signal.ts';
import { isTypedError } from '../../shared/base/typed-error.ts';
import { locate, type AdminConnection } from '../../shared/cluster/admin.ts';
import { formatJson, visible } from '../../shared/output/format.ts';
import { evictionPreview, regionsOnceSettled } from './eviction.ts';
import { lockPrefixesOf, reassignmentText } from '../../shared/regions/lock-rules.ts';
import { explainConditions, warnOfMissingLockRegion, warnOfUnseenRemoval, warnOfUnnamedRegions } from './warnings.ts';
import { readinessOf } from './not-up.ts';
import { requestOwnRegion } from '../../shared/regions/own-region.ts';
import { fewRegionsMax, regionSummary } from '../../shared/regions/summary.ts';
import { regionTable, type View, viewTable } from './table.ts';
import { forceWarning, reportVoterChange, votersOf, type VoterChange } from './voters.ts';
import {
  callOptions,
  collectList,
  onRetryingInvocation,
  onInvocation,
  parseDuration,
  withConnection,
  withDeadline,
  withWaitRegions,
  type CliContext,
  type DeadlineFlags,
  type Invocation,
} from '../../shared/invocation/command.ts';
import { onRegionInvocation } from '../../shared/invocation/one-region.ts';
import type { ConnectionFlags } from '../../shared/invocation/settings.ts';

const pollMs = 500;
const forceHelp = 'change the voting regions without a majority of them; use it only if that majority is lost for good';

type CallFlags = ConnectionFlags & DeadlineFlags;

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
  skerry region set-voting region-4 false
  skerry region evict region-4
  skerry region remove region-4`,
  );
  for (const make of [
    listCommand,
    addCommand,
    setVotingCommand,
    evictCommand,
    removeCommand,
    waitCommand,
    syncCommand,
    declareFirstCommand,
    confirmClockCommand,
  ])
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
  STATE        self, up, down or evicted. A region that is up can also be indirect (its direct link is down, and other
               regions relay its traffic) or lagging (LAG or OLDEST is above 5 seconds)
  BEHIND       known changes from the other region that this region has not applied yet;
               ? means that the other region is not up, so its latest changes are unknown
  LAG          how long this region has been behind
  UNCONFIRMED  writes of this region that the other region has not confirmed; an outage of this region would lose them
  OLDEST       the age of the oldest of those writes
  CLOCK        how far the other region's clock is ahead
  VOTER        whether the region counts for majorities, swaps and locks, as the connected region knows it
  VIA          the regions that relay the traffic of an indirect region, nearest first
  FROM         with --all: the region whose view the row shows

A ? means that the figure is unknown. With more than ${fewRegionsMax} regions, a summary follows the table, and --all
prints one row for each region's view; -o json still has every pair.`,
    );
  return onInvocation<ConnectionFlags & { all?: boolean }>(context, command, async (invocation, { all }) => {
    const regions = await invocation.db.regions({ signal: invocation.terminal.interrupted });
    invocation.checkOrigin({ region: invocation.db.connection?.region });
    const views =
      all === true ? await fetchAllViews(regions, adminConnectionOf(context, invocation)) : [viewOf(regions)];
    const { terminal, output } = invocation;
    const voters = await votersOf(invocation);
    if (output !== 'table')
      terminal.out(formatJson(all === true ? views.map(jsonView) : withVoting(regions.map(withLagKnown), voters)));
    else if (regions.length <= fewRegionsMax) terminal.out(regionTable(views, { isAll: all === true, voters }));
    else if (all === true) {
      terminal.out(viewTable(views, voters));
      for (const { from, problem } of views)
        if (problem !== null) terminal.err(`No view from ${from}: ${visible(problem)}\n`);
    } else {
      terminal.out(regionTable(views, { isAll: false, voters }));
      terminal.err(`\n${regionSummary(regions, voters?.voters.map(({ region }) => region) ?? null)}`);
    }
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
    .option('--non-voting', 'do not count the region for majorities, swaps and locks')
    .option('--force', forceHelp)
    .addHelpText(
      'after',
      `
Start the new region first, and run this command in a region that its setting regions names. All other regions then
learn of it, and no node restarts.

From the second region on, swaps and locks need a majority of the voting regions, and conditions that only a region can
decide need the scope region. Two voting regions both have to be up, so add a third, or pass --non-voting.

The command prints done once the voting regions match the new region's role, and otherwise says why they do not yet. A
non-voter needs no such change, so done does not mean that it is connected. Run skerry region wait to check that.`,
    );
  return onInvocation<CallFlags & { peer?: string[]; nonVoting?: boolean; force?: boolean }>(
    context,
    command,
    async (invocation, flags, [name = '']) => {
      if (flags.peer === undefined)
        await requireNats(invocation, { flags, connection: adminConnectionOf(context, invocation) });
      const role = flags.nonVoting === true ? ({ voting: false } as const) : {};
      await invocation.db.addRegion(nameOf(name), flags.peer ?? [], {
        ...callOptions(flags, invocation.terminal),
        ...role,
      });
      await explainConditions(invocation);
      await warnOfMissingLockRegion(invocation);
      await warnOfUnnamedRegions(invocation, nameOf(name), adminConnectionOf(context, invocation));
      await warnOfUnseenRemoval(invocation, nameOf(name));
      return changeVoters(invocation, flags, { region: nameOf(name), voting: role.voting ?? null, step: 'added' });
    },
  );
}

function setVotingCommand(context: CliContext): Command {
  const command = withDeadline(withConnection(new Command('set-voting')))
    .description('decide whether a region counts for majorities, swaps and locks')
    .argument('<region>')
    .addArgument(new Argument('<voting>').choices(['true', 'false']))
    .option('--force', forceHelp)
    .addHelpText(
      'after',
      `
<voting> is true or false. It overrides the region's setting voting, and spreads to all regions.

The voting regions follow one change at a time, about 17 seconds apart by default. The command waits for 3 seconds, or
for --timeout. It prints done if they have followed by then, and otherwise says why they have not.`,
    );
  return onInvocation<CallFlags & { force?: boolean }>(
    context,
    command,
    async (invocation, flags, [name = '', text]) => {
      const [region, voting] = [nameOf(name), text === 'true'];
      await invocation.db.setVoting(region, voting, callOptions(flags, invocation.terminal));
      return changeVoters(invocation, flags, { region, voting, waitMs: flags.timeout, step: 'recorded' });
    },
  );
}

async function requireNats(
  { db, terminal }: Invocation,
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
  return onInvocation<Flags>(context, command, async (invocation, flags, [name = '']) => {
    const { db, terminal, output } = invocation;
    const region = nameOf(name);
    const read = (): Promise<readonly RegionStatus[]> => db.regions(callOptions(flags, terminal));
    const regions = await (flags.yes === true || flags.dryRun === true
      ? read()
      : regionsOnceSettled(invocation, region, read));
    invocation.checkOrigin({ region: invocation.db.connection?.region });
    const target = regions.find((one) => one.region === region && one.state !== 'self');
    const [losses, lockPrefixes] =
      target === undefined
        ? ['', []]
        : await Promise.all([
            evictionPreview(target, regions, adminConnectionOf(context, invocation)),
            lockPrefixesOf(invocation, region),
          ]);
    const preview = losses + reassignmentText(lockPrefixes, viewOf(regions).from);
    if (flags.dryRun === true) {
      if (target === undefined) throw new CliError(`${region} is not one of the other regions; see skerry region ls`);
      terminal.out(output === 'json' ? formatJson({ done: false, preview, lockPrefixes }) : preview);
      return exitCode.valid;
    }
    terminal.err(preview);
    const reply = target?.state === 'up' && flags.yes !== true ? await terminal.ask(`Evict ${region}? [y/N] `) : null;
    // A script that reacts to a broken link must not free the locks of a running region.
    if (reply === null && target?.indirect !== undefined && flags.yes !== true)
      throw new CliError(`refused: ${region} is alive; pass --yes to evict it anyway`, exitCode.refused);
    if (reply !== null && !/^\s*y(es)?\s*$/i.test(reply))
      throw new CliError(`refused: ${region} was not evicted`, exitCode.refused);
    await db.evictRegion(region, callOptions(flags, terminal));
    return changeVoters(invocation, flags, { region, voting: false });
  });
}

function removeCommand(context: CliContext): Command {
  const command = withDeadline(withConnection(new Command('remove')))
    .alias('rm')
    .description('take an evicted region out of the cluster for good')
    .argument('<region>')
    .addHelpText(
      'after',
      `
The region must be evicted, and must neither vote nor be a lock region.

The removal spreads to all regions and overrides their settings. They refuse the removed region from then on, so its
writes that no other region has received are lost. To use the name again, run skerry region add.`,
    );
  return onInvocation<CallFlags>(context, command, async (invocation, flags, [name = '']) => {
    await invocation.db.removeRegion(nameOf(name), callOptions(flags, invocation.terminal));
    return done(invocation);
  });
}

/**
 * The command's own `step` is committed either way, so the exit code does not depend on whether the voters have followed. An
 * eviction has no `step`, because it takes effect without them.
 */
async function changeVoters(
  invocation: Invocation,
  flags: CallFlags & { force?: boolean },
  { step, ...change }: VoterChange & { readonly step?: string },
): Promise<ExitCode> {
  const { db, terminal, output } = invocation;
  if (flags.force === true) {
    await db.forceVoters(change.region, { ...callOptions(flags, terminal), voting: change.voting ?? true });
    terminal.err(forceWarning);
  }
  const result = await reportVoterChange(invocation, change);
  if (result === null) return done(invocation);
  const { voters, version, pending } = result.voters;
  const fields = { voters, votersVersion: version, pending };
  if (result.missing === null || step === undefined) return done(invocation, fields);
  terminal.out(output === 'json' ? formatJson({ done: false, ...fields }) : `${step}, but ${result.missing}\n`);
  return exitCode.valid;
}

function syncCommand(context: CliContext): Command {
  const command = withWaitRegions(withDeadline(withConnection(new Command('sync')))).description(
    'wait until all regions that are not evicted have everything that this region has committed',
  );
  return onRegionInvocation<CallFlags>(context, command, async (invocation, flags) => {
    const { db, checkOrigin, terminal, output } = invocation;
    const result = checkOrigin(await db.replicated({ regions: 'all', ...callOptions(flags, terminal) }));
    const names = result.replicatedTo.join(', ');
    if (output === 'json') terminal.out(formatJson(result));
    else if (result.valid) terminal.out(`replicated to ${names}\n`);
    else terminal.err(`timeout: confirmed by ${names === '' ? 'no region' : `${names} only`}; see skerry region ls\n`);
    const pending = (await votersOf(invocation))?.pending ?? null;
    if (pending !== null) terminal.err(`Warning: ${visible(pending)}\n`);
    return result.valid ? exitCode.valid : exitCode.timeout;
  });
}

function waitCommand(context: CliContext): Command {
  const command = withConnection(new Command('wait'))
    .description(
      'wait until all nodes are up, and every region is synchronized, reaches all others, and votes if it should',
    )
    .option('--timeout <ms>', 'time out after this many milliseconds, or a duration such as 2m', parseDuration)
    .addHelpText(
      'after',
      `
The command does not wait for an evicted region whose nodes do not respond. It then exits with 0, but names that region
instead of printing done.`,
    );
  return onRetryingInvocation<ConnectionFlags & { timeout?: number }>(
    context,
    command,
    async (invocation, { timeout }) => {
      const { db, terminal } = invocation;
      const expiry = timeout === undefined ? [] : [timeoutSignal(timeout)];
      const signal = AbortSignal.any([terminal.interrupted, ...expiry]);
      let waiting = '';
      // Nodes behind a silent link can take longer than the timeout to count as unreachable.
      let down: readonly string[] = [];
      try {
        for (; ; await delay(pollMs, undefined, { signal })) {
          const regions = await db.regions({ signal }).catch(nullOnTimeout);
          if (regions !== null)
            down = regions.flatMap(({ region, state }) => (state === 'down' ? [`the link to ${region} is down`] : []));
          const { problems, leftOut } =
            regions === null
              ? { problems: [`${db.connection?.node ?? db.home} does not respond`], leftOut: [] }
              : await readinessOf(regions, { ...adminConnectionOf(context, invocation), signal });
          if (problems.length === 0) return leftOut.length === 0 ? done(invocation) : upExcept(invocation, leftOut);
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
    },
  );
}

function upExcept({ terminal, output }: Invocation, evicted: readonly string[]): ExitCode {
  const text = `all regions are up, except for the evicted ${evicted.join(', ')}\n`;
  terminal.out(output === 'json' ? formatJson({ done: false, evicted }) : text);
  return exitCode.valid;
}

/** A node that is starting on a busy machine can take longer than one call waits, which must not end the whole wait. */
function nullOnTimeout(error: unknown): null {
  if (isTypedError(error) && error.code === 'TIMEOUT') return null;
  throw error;
}

function confirmClockCommand(context: CliContext): Command {
  const command = withConnection(new Command('confirm-clock')).description(
    "declare that this region's clock is right, after it was off for over 30 days and reaches no other region",
  );
  return onRegionInvocation<ConnectionFlags>(context, command, async (invocation) => {
    await requestOwnRegion(
      await invocation.db.regions({ signal: invocation.terminal.interrupted }),
      { path: '/admin/regions', body: { confirmTimeMs: Date.now() } },
      adminConnectionOf(context, invocation),
    );
    return done(invocation);
  });
}

function declareFirstCommand(context: CliContext): Command {
  const command = withConnection(new Command('declare-first')).description(
    'declare that no other region has data that this new region lacks, so that it counts as synchronized',
  );
  return onRegionInvocation<ConnectionFlags>(context, command, async (invocation) => {
    const regions = await invocation.db.regions({ signal: invocation.terminal.interrupted });
    if (regions.some(({ synchronized }) => synchronized === false))
      await requestOwnRegion(
        regions,
        { path: '/admin/regions', body: { first: true } },
        adminConnectionOf(context, invocation),
      );
    return done(invocation);
  });
}

function adminConnectionOf({ credentials }: CliContext, { db, terminal }: Invocation): AdminConnection {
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

function done({ terminal, output }: Invocation, more: object = {}): ExitCode {
  terminal.out(output === 'json' ? formatJson({ done: true, ...more }) : 'done\n');
  return exitCode.valid;
}

function nameOf(text: string): RegionId {
  if (!isName(text)) throw new CliError(`${text} is not a valid region name`);
  return regionId(text);
}
