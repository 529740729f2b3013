import { shellWord, unlimitedWait } from '@skerry/base';
import { safeguardLabel, safeguardRestoreAdvice } from '@skerry/delivery-records';
import { Command } from 'commander';
import { CliError, exitCode } from '@skerry/processes';
import type { CallOptions } from '../../shared/cluster/call-options.ts';
import { pause } from '../../shared/base/pause.ts';
import { isTypedError } from '../../shared/base/typed-error.ts';
import type { ConflictRecord } from '../../shared/cluster/results.ts';
import { changeText, explainConflict, ruleText, valueText, type ShownRecord } from './explanation.ts';
import { markingSecrets, registerBytes } from './secret-records.ts';
import { hiddenKeys, withShowSecrets, type SecretFlags } from '../../shared/history/secrets.ts';
import { LedgerFollower, ledgerOf, newestOf, recordOf } from './ledger.ts';
import { restorationOf, restore } from './restore.ts';
import { lockKeySkipReason } from '../../shared/files/lock-keys.ts';
import { formatJson, shorten, visible, type Column } from '../../shared/output/format.ts';
import { firstOf, jsonParts, printListing, tableParts } from '../../shared/output/listing.ts';
import { shownJsonOrError, shownOf, type Shown } from '../../shared/output/shown.ts';
import {
  withSkipSchema,
  withWriteFlags,
  writeOptions,
  type CallFlags,
  type WriteFlags,
} from '../../shared/invocation/call-flags.ts';
import {
  callOptions,
  onLongInvocation,
  parseCount,
  parseDelay,
  withConnection,
  withDeadline,
  type CliContext,
  type Invocation,
} from '../../shared/invocation/command.ts';
import { directWrite } from '../../shared/invocation/direct-write.ts';
import { describeFailure } from '../../shared/invocation/print-responses.ts';
import type { ConnectionFlags } from '../../shared/invocation/settings.ts';

export function conflictsCommand(context: CliContext): Command {
  const conflicts = new Command('conflicts').addHelpText(
    'after',
    `
The ledger also has the protections, freezes and schemas that lost a merge, under names such as freeze:holidays.

Examples:
  skerry conflicts ls app/
  skerry conflicts explain app/mode
  skerry conflicts explain freeze:holidays
  skerry conflicts restore app/mode
  skerry conflicts restore 0:17`,
  );
  for (const make of [listCommand, explainCommand, restoreCommand, watchCommand]) conflicts.addCommand(make(context));
  return conflicts;
}

function listCommand(context: CliContext): Command {
  const command = withShowSecrets(withDeadline(withConnection(new Command('ls'))))
    .description('list discarded writes and the writes that won, newest first')
    .argument('[prefix]', 'key prefix (default: all keys)')
    .option('--prefix <prefix>', 'alternative to the prefix argument')
    .option('--limit <count>', 'maximum number of conflicts to list', parseCount, 1_000);
  return onLongInvocation<CallFlags & SecretFlags & { limit: number; prefix?: string }>(
    context,
    command,
    async (invocation, flags, [prefix]) => {
      const { terminal, output } = invocation;
      const found = firstOf(
        ledgerOf(invocation, prefix ?? flags.prefix ?? '', callOptions(flags, terminal)),
        flags.limit,
      );
      const records = markingSecrets(invocation, flags, found);
      const parts = output === 'json' ? jsonParts(records, conflictJson) : tableParts(rowsOf(records), columns);
      await printListing(terminal, parts);
      return exitCode.valid;
    },
  );
}

interface Row extends Pick<ConflictRecord, 'id' | 'timeMs' | 'key' | 'reason' | 'loserRegion' | 'winnerRegion'> {
  readonly lost: string;
  readonly won: string;
}

const columns: readonly Column<Row>[] = [
  { heading: 'ID', cell: ({ id }) => id },
  { heading: 'TIME', cell: ({ timeMs }) => new Date(timeMs).toISOString() },
  { heading: 'KEY', cell: ({ key }) => key },
  { heading: 'REASON', cell: ({ reason }) => reason },
  { heading: 'LOSER', cell: ({ lost }) => lost },
  { heading: 'REGION', cell: ({ loserRegion }) => loserRegion },
  { heading: 'WINNER', cell: ({ won }) => won },
  { heading: 'REGION', cell: ({ winnerRegion }) => winnerRegion },
];

async function* rowsOf(records: AsyncIterable<ShownRecord>): AsyncGenerator<Row> {
  for await (const record of records) {
    const { id, timeMs, key, reason, loserRegion, winnerRegion } = record;
    const texts = { lost: await loserPreview(record), won: await preview(record, record.winner) };
    yield { id, timeMs, key: safeguardLabel(key) ?? key, reason, loserRegion, winnerRegion, ...texts };
  }
}

function explainCommand(context: CliContext): Command {
  const command = withShowSecrets(withDeadline(withConnection(new Command('explain'))))
    .description('show each discarded write of a key, the write that won, and why; exit code 2 if there is none')
    .argument('<key>');
  return onLongInvocation<CallFlags & SecretFlags>(context, command, async (invocation, flags, [key = '']) => {
    const { terminal, output } = invocation;
    const options = callOptions(flags, terminal);
    const records: ShownRecord[] = [];
    const mayBeRule = /^(?:protection|freeze|schemas?):/.test(key);
    for await (const record of markingSecrets(invocation, flags, ledgerOf(invocation, mayBeRule ? '' : key, options)))
      if ((safeguardLabel(record.key) ?? record.key) === key) records.push(record);
    records.reverse();
    const isRule = records.some((record) => record.key !== key);
    const now = isRule ? null : await presentValue(invocation, key, options);
    const isHidden = now !== null && (await hiddenKeys(invocation, flags, [{ key, to: registerBytes(now) }])).has(key);
    const subject = { key, ...(isHidden && ({ hidden: true } as const)) };
    if (output === 'json') {
      const losers = [];
      for (const record of records)
        losers.push({ ...(await conflictJson(record)), story: await explainConflict(record) });
      terminal.out(
        formatJson({ ...subject, losers, ...(!isRule && !isHidden && { now: await shownJsonOrError(now) }) }),
      );
    } else if (records.length === 0) terminal.err(`the conflict ledger has no discarded write for ${visible(key)}\n`);
    else {
      for (const record of records) terminal.out(await storyText(record));
      if (!isRule) terminal.out(`Now: ${now === null ? 'the key does not exist' : await valueText(subject, now)}\n`);
    }
    return records.length === 0 ? exitCode.refused : exitCode.valid;
  });
}

async function storyText(record: ShownRecord): Promise<string> {
  const { lost, to, why } = await explainConflict(record);
  return `${record.id}, recorded ${new Date(record.timeMs).toISOString()}:\n  lost: ${lost}\n  to:   ${to}\n  why:  ${why}\n`;
}

/** Reads the key's current value with a local read, which needs no quorum. */
async function presentValue({ db, checkOrigin }: Invocation, key: string, options: CallOptions): Promise<Shown | null> {
  const { entries } = checkOrigin(
    await db.list(key, { ...options, consistent: false, after: '', limit: 1, as: 'bytes' }),
  );
  const [entry] = entries;
  return entry === undefined || entry.key !== key ? null : shownOf(entry);
}

function restoreCommand(context: CliContext): Command {
  const command = withShowSecrets(withSkipSchema(withWriteFlags(withDeadline(withConnection(new Command('restore'))))))
    .description('apply a discarded write again as a new write; exit code 2 if it cannot be restored')
    .argument('<id>', 'conflict ID from skerry conflicts ls, or a key to restore its most recent conflict')
    .option('--as <key>', 'write to this key instead of the original key')
    .addHelpText(
      'after',
      `
The effect depends on the discarded write: a value is set, a delete is repeated, a multi-value register gains the value,
set elements and counter amounts are added, a flag is enabled or disabled, fields of a map are set, and a document
change is merged.
A value returns with its deadline, unless that has passed. A change to an existing value never makes it expire earlier.
A field of a map, or a value that a full multi-value register has dropped, returns only while its key exists.`,
    );
  return onLongInvocation<WriteFlags & SecretFlags & { as?: string }>(
    context,
    command,
    directWrite(async (invocation, flags, [which = '']) => {
      const { db, terminal, output } = invocation;
      const isId = /^\d+:\d+$/.test(which);
      const record = await (isId ? recordOf : newestOf)(invocation, which, callOptions(flags, terminal));
      if (record === null) {
        const what = isId ? `record ${which}` : `record for key ${visible(which)}`;
        const where = `the conflict ledger of ${db.connection?.region ?? 'the region'}`;
        throw new CliError(`${where} has no ${what}`, exitCode.refused);
      }
      const { id } = record;
      if (safeguardLabel(record.key) !== null)
        throw new CliError(`${id} cannot be restored: ${safeguardRestoreAdvice}`, exitCode.refused);
      const key = flags.as ?? record.key;
      const restoration = await restorationOf(record);
      if (restoration.kind === 'impossible')
        throw new CliError(`${id} cannot be restored: ${restoration.why}`, exitCode.refused);
      if (restoration.kind === 'delete' && flags.as !== undefined)
        throw new CliError(`${id} is a delete and cannot be restored to another key`, exitCode.refused);
      const hold = restoration.kind === 'delete' ? null : lockKeySkipReason(key);
      if (hold !== null) throw new CliError(`${id} cannot be restored: it is ${hold}`, exitCode.refused);
      const result = await restore(invocation, { key, record, restoration }, writeOptions(flags, invocation)).catch(
        (error: unknown) => {
          throw explainRestoreError(error, { id, key, record });
        },
      );
      if (result === 'gone')
        throw new CliError(
          `${id} cannot be restored: ${visible(key)} has expired or was deleted. Use --as OTHERKEY to restore it to another key`,
          exitCode.refused,
        );
      if (result === 'expired')
        throw new CliError(
          `${id} cannot be restored: its deadline has passed. To see the value, run: skerry conflicts explain ${visible(shellWord(record.key))}`,
          exitCode.refused,
        );
      const failed = describeFailure(result);
      if (output === 'json') {
        const { view: _, ...rest } = result;
        terminal.out(formatJson({ id, key, ...rest }));
      } else if (failed !== null) terminal.err(`${failed.text}\n`);
      else {
        const hidden = await hiddenKeys(invocation, flags, [record, { key }]);
        const subject = { key: record.key, ...(hidden.size > 0 && ({ hidden: true } as const)) };
        const what =
          record.loser === null ? '(deleted)' : (changeText(record) ?? (await valueText(subject, record.loser)));
        terminal.out(`restored\t${visible(key)}\t${what}\n`);
      }
      return failed?.code ?? exitCode.valid;
    }),
  );
}

/** Explains the errors that occur when the key has changed its type or was deleted since the conflict. */
function explainRestoreError(
  error: unknown,
  { id, key, record }: { readonly id: string; readonly key: string; readonly record: ConflictRecord },
): unknown {
  if (!isTypedError(error)) return error;
  if (error.code === 'WRONG_TYPE') {
    const why = `${key} is no longer a ${record.loser === null ? 'register' : record.loser.type}`;
    return new CliError(
      `${id} cannot be restored: ${why}. Use --as OTHERKEY to restore it to another key`,
      exitCode.refused,
    );
  }
  if (error.code === 'BAD_REQUEST' && record.loser?.type === 'document')
    return new CliError(
      `${id} cannot be restored: it depends on changes that were deleted with the document`,
      exitCode.refused,
    );
  return error;
}

function watchCommand(context: CliContext): Command {
  const command = withShowSecrets(withConnection(new Command('watch')))
    .description('print each newly discarded write until interrupted')
    .argument('[prefix]', 'key prefix (default: all keys)')
    .option('--from-start', 'print the existing conflicts first')
    .option('--interval <ms>', 'polling interval in milliseconds', parseDelay, 1_000)
    .option('--count <count>', 'exit after this many conflicts', parseCount);
  type WatchFlags = ConnectionFlags & SecretFlags & { fromStart?: boolean; interval: number; count?: number };
  return onLongInvocation<WatchFlags>(context, command, async (invocation, flags, [prefix = '']) => {
    const { db, terminal } = invocation;
    const options = { ...unlimitedWait, signal: terminal.interrupted };
    const follower = new LedgerFollower(invocation, prefix);
    let left = flags.count ?? Infinity;
    try {
      if (flags.fromStart !== true) await follower.skip(options);
      while (left > 0) {
        const { records, movedTo } = await follower.take(options);
        if (movedTo !== null)
          terminal.err(`switched to the conflict ledger of ${movedTo}; showing new conflicts only\n`);
        for await (const record of markingSecrets(invocation, flags, records.slice(0, left)))
          await printLine(invocation, record);
        left -= records.length;
        if (left > 0) await pause(db.runtime, flags.interval, terminal.interrupted);
      }
    } catch (error) {
      if (!terminal.interrupted.aborted) throw error;
    }
    return exitCode.valid;
  });
}

async function printLine({ terminal, output }: Invocation, record: ShownRecord): Promise<void> {
  if (output === 'json') {
    terminal.out(formatJson(await conflictJson(record)));
    return;
  }
  const { id, key, reason, loserRegion, winner, winnerRegion } = record;
  const sides = `${await loserPreview(record)} (${loserRegion ?? '-'})\tto ${await preview(record, winner)} (${winnerRegion ?? '-'})`;
  terminal.out(`${id}\t${visible(safeguardLabel(key) ?? key)}\t${reason}\t${sides}\n`);
}

const previewLengthMax = 40;

async function loserPreview(record: ShownRecord): Promise<string> {
  return changeText(record) ?? preview(record, record.loser);
}

async function preview(record: ShownRecord, shown: Shown | null): Promise<string> {
  if (shown === null) return '(no key)';
  // Two versions of a rule usually differ at the end of their text.
  return ruleText(record.key, shown) ?? shorten(await valueText(record, shown), previewLengthMax);
}

async function conflictJson(entry: ShownRecord): Promise<object> {
  const { loser, winner, ...rest } = entry;
  const rule = safeguardLabel(entry.key);
  return {
    ...rest,
    ...(rule !== null && { rule }),
    ...((loser === null || entry.hidden !== true) && { loser: await shownJsonOrError(loser) }),
    ...((winner === null || entry.hidden !== true) && { winner: await shownJsonOrError(winner) }),
  };
}
