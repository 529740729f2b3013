import type { RegionCount } from '@skerry/client';
import { Command } from 'commander';
import { CliError, exitCode, type ExitCode } from '@skerry/processes';
import { prefixHint } from './suggestions.ts';
import type { Regions } from '../../shared/cluster/call-options.ts';
import { deleteKey } from '../types/conditional-writes.ts';
import { countOf, formatJson, visible } from '../../shared/output/format.ts';
import { Spinner } from '../../shared/output/spinner.ts';
import {
  isLocal,
  withMessage,
  withWriteFlags,
  writeOptions,
  type WriteFlags,
} from '../../shared/invocation/call-flags.ts';
import {
  callOptions,
  onInvocation,
  withConnection,
  withDeadline,
  withGlobal,
  type CliContext,
  type Invocation,
} from '../../shared/invocation/command.ts';
import { directWrite } from '../../shared/invocation/direct-write.ts';
import { printDelete } from '../../shared/invocation/print-responses.ts';
import { pages } from './list.ts';

interface DeleteFlags<R extends Regions = RegionCount> extends WriteFlags<R> {
  readonly prefix?: boolean;
  readonly all?: boolean;
  readonly yes?: boolean;
}

/** The page size for counting keys. */
const pageLimit = 1_000;

export function deleteCommand(context: CliContext): Command {
  const command = withMessage(withWriteFlags(withDeadline(withConnection(new Command('del')))))
    .alias('rm')
    .description('delete a key and report whether it existed; a missing key is not an error')
    .argument('<key>')
    .option('--prefix', 'delete all keys with this prefix, of any type, after confirmation')
    .option('--all', "with --prefix '': allow deleting every key")
    .option('-y, --yes', 'with --prefix: do not ask for confirmation')
    .addHelpText(
      'after',
      `
The command also removes expired values, so that a late extension from another region cannot bring them back.
If the key is missing, it waits up to a second for a write from another region. --wait-regions 1 skips that.
With --wait-regions global, it does not report whether the key existed.

Examples:
  skerry kv del app/mode
  skerry kv del app/old/ --prefix`,
    );
  return onInvocation<DeleteFlags<Regions>>(
    context,
    withGlobal(command),
    directWrite(async (invocation, flags, [key = '']) => {
      if (flags.prefix === true) {
        const { waitRegions, ...rest } = flags;
        if (waitRegions === 'global') throw new CliError('--wait-regions global applies to one key, not to --prefix');
        return deletePrefix(invocation, waitRegions === undefined ? rest : { ...rest, waitRegions }, key);
      }
      if (flags.all === true || flags.yes === true) throw new CliError('--all and --yes require --prefix');
      const result = await deleteKey(invocation, key, writeOptions(flags, invocation));
      const code = printDelete(invocation, result);
      const hint = result.existed === true ? '' : prefixHint(key);
      if (hint !== '') invocation.terminal.err(`${visible(hint)}\n`);
      return code;
    }),
  );
}

async function deletePrefix(invocation: Invocation, flags: DeleteFlags, prefix: string): Promise<ExitCode> {
  const { db, checkOrigin, terminal, output } = invocation;
  // An unset shell variable yields an empty prefix: `kv del "$OLD" --prefix`.
  if (prefix === '' && flags.all !== true)
    throw new CliError("an empty prefix would delete every key. To do that, run: skerry kv del '' --prefix --all");
  const spinner = new Spinner(terminal);
  if (flags.yes !== true) {
    const refusal = await confirm(invocation, flags, { prefix, spinner });
    if (refusal !== null) throw new CliError(refusal, exitCode.refused);
  }
  const options = {
    ...writeOptions(flags, invocation),
    // All steps share this timeout, so there is none by default.
    ...callOptions(flags, terminal),
    all: true,
    onProgress: (deleted: number) => spinner.show(`Deleted ${deleted} keys`),
  };
  const result = await db
    .deletePrefix(prefix, options)
    .then(checkOrigin)
    .finally(() => spinner.end());
  const { deleted, timeout } = result;
  if (output === 'json') terminal.out(formatJson(result));
  else if (!timeout) terminal.out(`deleted ${countOf(deleted, 'key')}\n`);
  else
    terminal.err(
      `timeout after deleting at least ${countOf(deleted, 'key')}. Run the same command again to delete the rest\n`,
    );
  return timeout ? exitCode.timeout : exitCode.valid;
}

/** Counts the keys and prompts the user. Returns null to proceed, or else the refusal message. */
async function confirm(
  invocation: Invocation,
  flags: DeleteFlags,
  { prefix, spinner }: { readonly prefix: string; readonly spinner: Spinner },
): Promise<string | null> {
  const { terminal } = invocation;
  const options = {
    ...callOptions(flags, terminal),
    consistent: !isLocal(flags),
    keysOnly: true,
    withExpired: true,
    limit: pageLimit,
  };
  let count = 0;
  let expiredCount = 0;
  try {
    for await (const { entries } of pages(invocation, prefix, options)) {
      count += entries.length;
      expiredCount += entries.filter(({ expired }) => expired).length;
      spinner.show(`Counting: ${count} keys`);
    }
  } finally {
    spinner.end();
  }
  const keys =
    prefix === '' ? `all ${countOf(count, 'key')}` : `${countOf(count, 'key')} that start with ${visible(prefix)}`;
  const what = expiredCount === 0 ? keys : `${keys} (${expiredCount} expired)`;
  if (count === 0) return null;
  const reply = await terminal.ask(`Delete ${what}? [y/N] `);
  if (reply === null)
    return (
      `refused: deleting ${what} needs confirmation, but there is no terminal. Use --yes to confirm. Nothing ` +
      'was deleted'
    );
  return /^\s*y(es)?\s*$/i.test(reply) ? null : 'refused: nothing was deleted';
}
