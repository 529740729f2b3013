import type { SkippedKey, RollbackOptions, RollbackResponse } from '@skerry/client';
import { Command, Option } from 'commander';
import { CliError, exitCode, type ExitCode } from '@skerry/processes';
import { isTypedError } from '../../shared/base/typed-error.ts';
import { isYes, type Terminal } from '../../shared/base/terminal.ts';
import { reportIfHomeIsDown } from '../../shared/history/home.ts';
import { requireHistory } from './missing.ts';
import { parsePoint, pointText, type Point } from '../../shared/history/point.ts';
import { differencesJson, printPatches, withShowSecrets, type SecretFlags } from '../../shared/history/secrets.ts';
import { countOf, formatJson, visible } from '../../shared/output/format.ts';
import {
  bypassOption,
  schemaOption,
  withBypass,
  withMessage,
  withSkipSchema,
  type BypassFlags,
  type CallFlags,
  type SchemaFlags,
} from '../../shared/invocation/call-flags.ts';
import {
  callOptions,
  onLongInvocation,
  onInvocation,
  parseCount,
  withConnection,
  withDeadline,
  withWaitRegions,
  type CliContext,
  type Invocation,
} from '../../shared/invocation/command.ts';
import { directWrite } from '../../shared/invocation/direct-write.ts';
import { groupOptions } from '../../shared/invocation/help.ts';
import { describeFailure } from '../../shared/invocation/print-responses.ts';

interface RollbackFlags extends CallFlags, SchemaFlags, BypassFlags, SecretFlags {
  readonly prefix?: boolean;
  readonly all?: boolean;
  readonly to?: Point;
  readonly revision?: number;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly message?: string;
}

type Options = RollbackOptions<'bytes'> & { readonly as: 'bytes' };
type Result = RollbackResponse<Uint8Array>;

interface Target {
  readonly key: string;
  readonly point: Point | undefined;
  readonly options: Options;
}

/** A time that kv history printed comes from the leader's clock, which may be ahead of this one. */
const clockSkewMsMax = 60_000;

const skipReasons: Readonly<Record<SkippedKey['reason'] | 'expired', string>> = {
  expired: 'the deadline of its earlier value has passed',
  lock: 'it belongs to a lock or an election',
  leased: 'its current or earlier value has a lease',
  otherType: 'it now holds another type',
};

export function rollbackCommand(context: CliContext): Command {
  const command = withMessage(withWaitRegions(withDeadline(withConnection(new Command('rollback')))))
    .description(
      'restore an earlier value of a key, by default the last different one; exit code 2 if it changes meanwhile',
    )
    .argument('<key>')
    .option('--to <point>', 'restore the state at a timestamp, a duration ago, or a revision', parsePoint)
    .addOption(
      new Option('--revision <number>', 'restore the state at this revision').argParser(parseCount).conflicts('to'),
    )
    .option('--prefix', 'restore all registers with this prefix, and delete those created since; needs --to')
    .option('--all', "with --prefix '': allow rolling back every key")
    .option('--dry-run', 'print the changes without writing them')
    .option('-y, --yes', 'do not ask before deleting the key, or before a prefix rollback that is not atomic')
    .addHelpText(
      'after',
      `
A rollback is a conditional write. It replicates and appears in the history, so a second rollback without --to undoes the
first. A timestamp without a zone is local time. With --prefix, it skips and lists locks, elections, leased values and keys
that now hold another type. A rollback that would delete its one key needs a confirmation or --yes.
A value returns with the deadline that it had. If that deadline has passed, the key is skipped and listed.

Examples:
  skerry kv rollback app/mode
  skerry kv rollback app/mode --to 41 -m "revert incident 4711"
  skerry kv rollback app/ --prefix --to 2026-12-24T09:00Z --dry-run`,
    );
  withShowSecrets(withBypass(withSkipSchema(command)));
  groupOptions(command, {
    'Select what to restore:': ['--to', '--revision', '--prefix', '--all'],
    'Review and write the change:': ['--dry-run', '--show-secrets', '--yes', '--message', '--skip-schema', '--bypass'],
  });
  return onLongInvocation<RollbackFlags>(
    context,
    command,
    directWrite(async (invocation, flags, [key = '']) => {
      const point = flags.revision === undefined ? flags.to : { revision: flags.revision };
      const prefix = flags.prefix === true;
      if (prefix && point === undefined)
        throw new CliError('--prefix needs --to, as in --to 2h or --to 2026-12-24T09:00Z');
      // An unset shell variable makes an empty prefix.
      if (prefix && key === '' && flags.all !== true && flags.dryRun !== true)
        throw new CliError('an empty prefix would roll back every key. To do that, add --all');
      if (point !== undefined && 'time' in point && point.time.getTime() > Date.now() + clockSkewMsMax)
        throw new CliError(`${pointText(point)} is in the future; check the date and the time zone`);
      reportIfHomeIsDown(invocation);
      if (!prefix) await requireHistory(invocation, flags, key);
      const target = point === undefined ? 'the previous value' : pointText(point);
      const message = flags.message ?? `rollback to ${target}`;
      const options = {
        ...callOptions(flags, invocation.terminal),
        ...point,
        ...schemaOption(flags),
        ...bypassOption(flags),
        prefix,
        message,
        as: 'bytes' as const,
        all: flags.all === true,
        dryRun: flags.dryRun === true,
      };
      const result = await (prefix ? rollBackPrefix : rollBackKey)(invocation, { key, point, options }, flags);
      return printRollback(invocation, flags, { result, target });
    }),
  );
}

/** Plans first, because a revision of another region, or a mistaken time, easily names a moment before the key existed. */
async function rollBackKey(
  invocation: Invocation,
  { key, point, options }: Target,
  flags: RollbackFlags,
): Promise<Result> {
  const { db, terminal } = invocation;
  const plan = await db.rollback(key, { ...options, dryRun: true });
  const [change] = plan.changes;
  const isDryRun = flags.dryRun === true;
  if (change === undefined) return isDryRun ? plan : { ...plan, outcome: 'applied' };
  if (change.to === null) {
    const problem = `this rollback deletes ${visible(key)} in all regions, because ${whyAbsent(point, db.home)}`;
    if (isDryRun || flags.yes === true) terminal.err(`Warning: ${problem}\n`);
    else await confirmDeletion(terminal, problem);
  }
  return isDryRun ? plan : db.rollback(key, { ...options, ifVersion: change.version });
}

function whyAbsent(point: Point | undefined, region: string): string {
  if (point === undefined) return 'it was deleted before it got its current value';
  if ('time' in point) return `it did not exist in ${region} at ${pointText(point)}`;
  return `it did not exist at ${pointText(point)} of ${region}. Each region has its own revision numbers; see skerry kv history`;
}

async function confirmDeletion(terminal: Terminal, problem: string): Promise<void> {
  const reply = await terminal.ask(`Warning: ${problem}. Delete it? [y/N] `);
  if (!isYes(reply))
    throw new CliError(
      `refused: ${reply === null ? `${problem}. Use --yes to delete it` : 'the deletion was not confirmed'}. Nothing was changed`,
      exitCode.refused,
    );
}

async function rollBackPrefix(
  { db, terminal }: Invocation,
  { key, options }: Target,
  { yes }: RollbackFlags,
): Promise<Result> {
  try {
    return await db.rollback(key, options);
  } catch (error) {
    if (!isTypedError(error) || error.code !== 'TXN_TOO_LARGE') throw error;
  }
  const { changes } = await db.rollback(key, { ...options, dryRun: true });
  const problem = `rolling back ${countOf(changes.length, 'key')} exceeds the transaction limit, so it is not atomic`;
  if (yes === true) terminal.err(`Warning: ${problem}\n`);
  else if (!isYes(await terminal.ask(`Warning: ${problem}. Continue? [y/N] `)))
    throw new CliError(
      `refused: ${problem}. Use --yes to roll back in several transactions. Nothing was changed`,
      exitCode.refused,
    );
  return db.rollback(key, { ...options, atomic: false });
}

async function printRollback(
  invocation: Invocation,
  flags: RollbackFlags,
  { result, target }: { readonly result: Result; readonly target: string },
): Promise<ExitCode> {
  const { terminal, output } = invocation;
  const { outcome, changes, applied, atomic, refusedKey } = result;
  const skipped = [...result.skipped, ...(result.expired ?? []).map((key) => ({ key, reason: 'expired' as const }))];
  const keys = countOf(changes.length, 'key');
  const deleteCount = changes.filter(({ to }) => to === null).length;
  const expiredText = result.expired === undefined ? '' : `; ${result.expired.length} skipped (expired)`;
  const summary = `${keys} to ${target}${deleteCount === 0 ? '' : `, deleting ${deleteCount}`}${expiredText}`;
  const failed =
    outcome === 'planned'
      ? null
      : outcome === 'refused'
        ? {
            text: `refused: ${visible(refusedKey ?? 'a key')} changed during the rollback; check skerry kv history, then try again`,
            code: exitCode.refused,
          }
        : describeFailure({ ...result, outcome, version: null });
  if (output !== 'json')
    for (const { key, reason } of skipped) terminal.err(`skipped ${visible(key)}: ${skipReasons[reason]}\n`);
  if (output === 'json')
    terminal.out(formatJson({ ...result, changes: await differencesJson(invocation, flags, changes) }));
  else if (failed !== null)
    terminal.err(`${failed.text}${applied === 0 ? '' : `. Rolled back ${applied} of ${keys}`}\n`);
  else if (changes.length === 0 && skipped.length > 0)
    terminal.out(`nothing to roll back: skipped ${countOf(skipped.length, 'key')}, and no other value differs\n`);
  else if (changes.length === 0) terminal.out(`nothing to roll back: no value differs from ${target}\n`);
  else if (outcome !== 'planned') terminal.out(`rolled back ${summary}\n`);
  else {
    await printPatches(invocation, flags, { changes, from: 'now', to: target });
    const how = atomic ? '' : '. This exceeds the transaction limit, so it is not atomic';
    terminal.out(`dry run: would roll back ${summary}${how}\n`);
  }
  return failed?.code ?? exitCode.valid;
}

export function purgeCommand(context: CliContext): Command {
  const command = withWaitRegions(withDeadline(withConnection(new Command('purge'))))
    .description(
      "remove a key's old values from the history, conflict ledger and rollout records of all regions; the current value stays",
    )
    .argument('<key>')
    .addHelpText(
      'after',
      `
Use this for a secret that was stored by mistake. Overwrite or delete the key first, and rotate the secret: logs, backups
and free disk pages can still hold a copy (see docs/history.md). A purge cannot be undone. It aborts an open rollout that
would give the key another value, and a rollout that replaced a purged value can no longer be undone.

Example:
  skerry kv del app/password
  skerry kv purge app/password --wait-regions all`,
    );
  return onInvocation<CallFlags>(context, command, async (invocation, flags, [key = '']) => {
    const { db, checkOrigin, terminal, output } = invocation;
    reportIfHomeIsDown(invocation);
    // A mistyped key must not pass for a purged secret. The purge proceeds anyway, because another region may have the key.
    const page = await db
      .history(key, { ...callOptions(flags, terminal), regions: 1, limit: 1, as: 'bytes' })
      .then(checkOrigin)
      .catch(() => null);
    const isUnknown = page?.entries.length === 0;
    if (isUnknown) terminal.err(`Warning: ${db.home} has no history of ${visible(key)}; check the key\n`);
    const result = await db.purge(key, callOptions(flags, terminal));
    const failed = describeFailure(result);
    if (output === 'json') terminal.out(formatJson(result));
    else if (failed !== null) terminal.err(`${failed.text}\n`);
    else if (isUnknown)
      terminal.err(
        "Nothing was purged in this region's history. Any old values in rollout records or other regions are purged\n",
      );
    else terminal.out(`purged the old values of ${visible(key)}\n`);
    if (failed !== null && result.outcome !== 'notApplied')
      terminal.err('The purge may be incomplete. Run the command again until it succeeds\n');
    if (result.conflicts === true)
      terminal.err(
        `Warning: the conflict ledger still has writes to this key, because they are newer or the upgrade is not finalized. To list them, run: skerry conflicts ls ${visible(key)}\n`,
      );
    if (failed === null && result.version !== null)
      terminal.err('The current value was kept. If it is the secret, overwrite or delete the key, then purge again\n');
    return failed?.code ?? exitCode.valid;
  });
}
