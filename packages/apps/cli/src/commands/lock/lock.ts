import { hostname } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { lock, type Hold, type Waiting } from '@skerry/recipes';
import { Command, Option } from 'commander';
import { CliError, exitCode } from '@skerry/processes';
import { runLockedCommand } from './locked-command.ts';
import { visible } from '../../shared/output/format.ts';
import { wayOut } from '../../shared/waiting/call-reason.ts';
import {
  onInvocationUntilTimeout,
  parseDuration,
  withConnection,
  type CliContext,
  type Invocation,
} from '../../shared/invocation/command.ts';
import { isGlobalCondition, withScope, type ScopeFlags } from '../../shared/invocation/scope.ts';
import type { ConnectionFlags } from '../../shared/invocation/settings.ts';

const tokenName = 'SKERRY_LOCK_TOKEN';
/** The grace period between SIGTERM and SIGKILL. */
const graceMs = 5_000;
/** With `--no-wait`, the attempt has as long as a write of a key. */
const attemptMsDefault = 30_000;

interface LockFlags extends ConnectionFlags, ScopeFlags {
  readonly global?: true;
  readonly wait: boolean;
  readonly timeout?: number;
  readonly ttl: number;
}

export function lockCommand(context: CliContext): Command {
  const command = withScope(withConnection(new Command('lock')))
    .argument('<name>', 'lock name')
    .argument('<command...>', 'command to run and its arguments, after --')
    .addOption(new Option('--global', 'the same as --scope global').implies({ scope: 'global' }))
    .option(
      '--no-wait',
      'exit immediately with code 2 if the lock is held, and with code 3 if that is unknown after 30 seconds',
    )
    .option(
      '--timeout <ms>',
      'exit with code 3 if the lock is not acquired within this many milliseconds',
      parseDuration,
    )
    .option('--ttl <ms>', 'how long the lock stays held after its holder disappears', parseDuration, 10_000)
    .addHelpText(
      'after',
      `
The lock has one holder across all regions, and stays available while a minority of the voting regions is down. It does
not protect Skerry's own keys, because a next holder in another region can miss a write of the previous one.

With --scope region, the lock provides mutual exclusion only within one region. It works while that region is cut off,
and waits while it is down. If the cluster has several regions, it needs --home, which must be the same for every
contender. Until an upgrade from 0.8 is finalized, that is also the default. Give all contenders the same scope.

The command receives a fencing token in SKERRY_LOCK_TOKEN. Each later holder's token is greater, compared as a string.
Pass the token to the protected resource, and have the resource reject lower tokens.

On SIGHUP, SIGINT, SIGQUIT or SIGTERM, skerry sends SIGTERM to all of the command's processes, and SIGKILL 5 seconds
later. It releases the lock once they have all exited. If the lock cannot be renewed, skerry also stops the command,
before the lock expires and another client can acquire the lock.

The exit code is that of the command: 128 plus the signal number if a signal killed it, or 126 or 127 if it could not be
run. The exit code is 1 if the lock was lost while the command was running. After SIGINT (Ctrl-C), skerry ends by that
signal, so that a calling script stops too.

Examples:
  skerry lock migrate -- ./migrate.sh
  skerry lock backup --scope region --home region-1 --no-wait -- tar czf /var/backups/etc.tgz /etc`,
    );
  return onInvocationUntilTimeout<LockFlags>(context, command, async (invocation, flags, [name = '', ...words]) => {
    const { terminal } = invocation;
    if (flags.global === true && flags.scope === 'region')
      throw new CliError('--global cannot be combined with --scope region');
    terminal.trapAllSignals();
    const isGlobal = isGlobalCondition(invocation.db, flags);
    if (!isGlobal && invocation.home === null && invocation.isDevCluster !== true)
      await requireOneRegion(invocation, flags);
    if (isGlobal && invocation.home !== null) await requireKnownHome(invocation, flags);
    const hold = await take(invocation, name, { ...flags, onReported: () => context.endWaitNotices?.() });
    // The command's own output follows.
    context.endWaitNotices?.();
    if (typeof hold === 'number') return hold;
    // Stop the command when the lock is about to expire without renewal. The next holder may start soon, and the
    // command needs time to exit.
    const endangered = new AbortController();
    const marginMs = Math.min(graceMs, flags.ttl / 4);
    const timer = setInterval(() => {
      if ((hold.remainingMs ?? Infinity) <= marginMs) endangered.abort();
    }, marginMs / 10);
    const code = await runLockedCommand(words, {
      env: { ...terminal.env, [tokenName]: hold.token },
      markName: tokenName,
      stop: AbortSignal.any([terminal.interrupted, endangered.signal]),
      kill: hold.lost,
      graceMs,
      orphanGraceMs: marginMs,
      onFailure: (problem) => terminal.err(`skerry: ${visible(problem)}\n`),
    });
    clearInterval(timer);
    const isFreed = await release(hold, flags.ttl);
    if (isFreed && !endangered.signal.aborted) return code;
    const silent = isGlobal ? 'a majority of the regions' : 'the region';
    const why = isFreed ? `${silent} did not respond, and the lock may have been lost` : 'the lock was lost';
    terminal.err(`skerry: ${why} before the command finished\n`);
    return exitCode.failure;
  });
}

/** Returns no regions if the node does not respond. The wait for the lock then reports that. */
function regionsOf({ db, terminal }: Invocation, timeoutMs: number): ReturnType<Invocation['db']['regions']> {
  return db.regions({ signal: terminal.interrupted, timeoutMs }).catch(() => []);
}

/** A global lock does not use the home region, so nothing else would reveal a wrong name. An evicted home is fine. */
async function requireKnownHome(invocation: Invocation, flags: LockFlags): Promise<void> {
  const home = invocation.db.home;
  if (invocation.db.connection?.region === home) return;
  const regions = await regionsOf(invocation, Math.min(flags.timeout ?? Infinity, 10_000));
  const known: readonly string[] = regions.map(({ region }) => region);
  if (known.length > 0 && !known.includes(home))
    throw new CliError(
      `no region named ${home} is known at a usable address (known regions: ${known.join(', ')})`,
      exitCode.refused,
    );
}

/** Without a named home, the lock's region depends on the endpoints, which differ between the machines of the contenders. */
async function requireOneRegion(invocation: Invocation, flags: LockFlags): Promise<void> {
  const { db } = invocation;
  const regions = await regionsOf(invocation, Math.min(flags.timeout ?? Infinity, 1_000));
  const count = regions.length > 0 ? regions.filter(({ state }) => state !== 'evicted').length : db.knownRegions.length;
  const remedy = flags.scope === 'region' ? 'Omit --scope region' : 'Finalize the upgrade (skerry upgrade status)';
  if (count > 1 && !isGlobalCondition(db, flags))
    throw new CliError(
      `refused: this lock would exclude only clients of ${db.home}, so the command could run in another region at the same time. ` +
        `${remedy}, or accept a regional lock with --home ${db.home}, and give every contender the same --home`,
      exitCode.refused,
    );
}

function describe(waiting: Waiting, name: string): string {
  if (waiting.reason === 'held') return visible(`${waiting.holder ?? 'another client'} holds the lock ${name}`);
  if (waiting.reason === 'ttlTooShort')
    return visible(`the lock ${name} expires before a majority has confirmed it; raise --ttl (${waiting.ttlMs} ms)`);
  const { regions, detail } = waiting;
  if (detail !== undefined) return visible(`the lock ${name} needs the voting regions, but ${detail}`);
  return visible(
    `the lock ${name} needs ${regions.join(' or ')}, which ${regions.length === 1 ? 'is' : 'are'} unavailable`,
  );
}

/** Returns the exit code if the lock cannot be acquired. */
async function take(
  { db, terminal }: Invocation,
  name: string,
  { scope, wait, timeout, ttl, onReported }: LockFlags & { readonly onReported: () => void },
): Promise<Hold | number> {
  const deadline = new AbortController();
  const timeoutMs = timeout ?? (wait ? undefined : attemptMsDefault);
  const cancelTimer = timeoutMs === undefined ? undefined : db.runtime.setTimer(timeoutMs, () => deadline.abort());
  const signal = AbortSignal.any([terminal.interrupted, deadline.signal]);
  // A node takes seconds to notice which region is missing.
  const needed = (scope ?? db.scope) === 'global' ? 'a majority of the voting regions' : db.home;
  const silence = visible(`the lock ${name} needs ${needed}, which did not respond in time; see skerry status`);
  let obstacle: string | undefined;
  const onWait = (waiting: Waiting): void => {
    onReported();
    obstacle = describe(waiting, name);
    const remedy =
      (scope ?? db.scope) === 'global' && waiting.reason === 'unavailable' && waiting.detail === undefined
        ? `. ${visible(wayOut(waiting.regions, true))}`
        : '';
    if (wait || waiting.reason !== 'held') terminal.err(`waiting: ${obstacle}${remedy}\n`);
    if (!wait && waiting.reason === 'ttlTooShort') deadline.abort();
  };
  const holder = `${hostname()} (pid ${process.pid})`;
  try {
    const hold = await lock(db, name, { scope, holder, wait, ttlMs: ttl, signal, onWait });
    if (hold !== null) return hold;
    terminal.err(`refused: ${obstacle ?? describe({ reason: 'held', holder: null }, name)}\n`);
    return exitCode.refused;
  } catch (error) {
    if (!deadline.signal.aborted || terminal.interrupted.aborted) throw error;
    terminal.err(`timeout: ${obstacle ?? silence}\n`);
    return exitCode.timeout;
  } finally {
    cancelTimer?.();
  }
}

/**
 * Releases the lock, and returns false if it was already lost. Waits at most `ttlMs`, because by then the lock has
 * expired anyway.
 */
async function release(hold: Hold, ttlMs: number): Promise<boolean> {
  const waiting = new AbortController();
  const over = pause(ttlMs, false, { signal: waiting.signal });
  try {
    return await Promise.race([hold.release(), over]);
  } finally {
    over.catch(() => {});
    waiting.abort();
  }
}
