import { Command, Option } from 'commander';
import { withShowSecrets, type SecretFlags } from '../../shared/history/secrets.ts';
import { CliError, exitCode } from '@skerry/processes';
import type { Regions } from '../../shared/cluster/call-options.ts';
import { reportIfHomeIsDown } from '../../shared/history/home.ts';
import { parseTime } from '../../shared/history/point.ts';
import {
  bypassOption,
  bytesOf,
  messageOption,
  readOptions,
  schemaOption,
  withBypass,
  withMessage,
  withReadFlags,
  withSkipSchema,
  withWriteFlags,
  writeOptions,
  type BypassFlags,
  type CallFlags,
  type MessageFlags,
  type ReadFlags,
  type SchemaFlags,
  type WriteFlags,
} from '../../shared/invocation/call-flags.ts';
import {
  keyCallOptions,
  onInvocation,
  parseCount,
  withConnection,
  withDeadline,
  withGlobal,
  withWaitRegions,
  type CliContext,
} from '../../shared/invocation/command.ts';
import { directWrite } from '../../shared/invocation/direct-write.ts';
import { expiryOptions, withExpiry, type ExpiryFlags } from '../../shared/invocation/expiry-flags.ts';
import { printSwap, printValue, printWrite } from '../../shared/invocation/print-responses.ts';
import { isGlobalCondition, scopeOption, withScope, type ScopeFlags } from '../../shared/invocation/scope.ts';
import { explainGlobalTimeout } from '../../shared/waiting/call-reason.ts';
import { deleteCommand } from './delete.ts';
import { expireCommand } from './expire.ts';
import { exportCommand } from './export.ts';
import { diffCommand, historyCommand } from './history.ts';
import { importCommand } from './import.ts';
import { duCommand } from './du.ts';
import { listCommand } from './list.ts';
import { purgeCommand, rollbackCommand } from './rollback.ts';
import { txnCommand } from './txn.ts';
import { watchCommand } from './watch.ts';

export function kvCommand(context: CliContext): Command {
  const kv = new Command('kv').addHelpText(
    'after',
    `
Reads and writes are linearizable within the region, and a swap has one winner in the whole cluster. With --local, a
single node serves the request without a quorum, and a write returns a receipt that tells you when it is committed.

Examples:
  skerry kv set app/mode fast
  skerry kv get app/mode
  skerry kv swap app/mode slow fast       set to slow if it is fast
  skerry kv set --local app/mode offline  works without a quorum
  skerry kv ls app/
  skerry kv history app/mode`,
  );
  const commands = [
    getCommand,
    setCommand,
    swapCommand,
    txnCommand,
    expireCommand,
    deleteCommand,
    listCommand,
    duCommand,
    watchCommand,
    historyCommand,
    diffCommand,
    rollbackCommand,
    purgeCommand,
    importCommand,
    exportCommand,
  ];
  for (const make of commands) kv.addCommand(make(context));
  return kv;
}

function getCommand(context: CliContext): Command {
  const command = withReadFlags(withDeadline(withConnection(new Command('get'))))
    .description('print the value of a key; exit code 2 if the key does not exist')
    .argument('<key>')
    .option('-v, --versions', 'also print the version, on a separate line')
    .option('--revision <number>', 'print the value that the key had at this revision; see kv history', parseCount)
    .addOption(
      new Option('--at <time>', 'print the value that the key had at a timestamp, or a duration such as 2h ago')
        .argParser(parseTime)
        .conflicts('revision'),
    )
    .option('--bytes', 'print the raw bytes of the value, without adding a newline')
    .addHelpText(
      'after',
      `
If the key has a deadline, the command prints it on standard error.

Examples:
  skerry kv get app/mode
  skerry kv get app/mode --at 2026-12-30T14:03Z
  skerry kv get app/key.pem --bytes > key.pem`,
    );
  return onInvocation<ReadFlags<Regions> & { bytes?: boolean; versions?: boolean; revision?: number; at?: Date }>(
    context,
    withGlobal(command),
    async (invocation, flags, [key = '']) => {
      if (flags.revision !== undefined || flags.at !== undefined) reportIfHomeIsDown(invocation);
      const at = {
        ...(flags.revision !== undefined && { revision: flags.revision }),
        ...(flags.at && { time: flags.at }),
      };
      const result = invocation.checkOrigin(
        await invocation.db.get(key, { ...readOptions(flags, invocation), ...at, as: 'bytes' }),
      );
      const code = printValue(invocation, result, flags.bytes === true);
      if (flags.versions === true && invocation.output !== 'json' && code === exitCode.valid)
        invocation.terminal.out(`version ${result.version}\n`);
      return code;
    },
  );
}

function setCommand(context: CliContext): Command {
  const command = withSkipSchema(withMessage(withWriteFlags(withDeadline(withConnection(new Command('set'))))))
    .description('set a key to a value')
    .argument('<key>')
    .argument('<value>', 'the value, or - to read it from standard input')
    .addHelpText(
      'after',
      `
Put -- before a value that begins with a dash. Standard input is stored unchanged, including the newline that echo adds.
The command replaces the key's deadline too, so without --expires-in or --expires-at, the key no longer expires.

Examples:
  skerry kv set app/mode slow -m "incident 4711"
  skerry kv set session/7 ana --expires-in 1h
  skerry kv set app/flags -- -v
  printf fast | skerry kv set app/mode -`,
    );
  return onInvocation<WriteFlags<Regions>>(
    context,
    withExpiry(withGlobal(command), 'never'),
    directWrite(async (invocation, flags, [key = '', value = '']) => {
      const result = invocation.checkOrigin(
        await invocation.db.set(key, await bytesOf(value, invocation), writeOptions(flags, invocation)),
      );
      return printWrite(invocation, result);
    }),
  );
}

function swapCommand(context: CliContext): Command {
  const command = withSkipSchema(
    withMessage(
      withBypass(withScope(withWaitRegions(withDeadline(withShowSecrets(withConnection(new Command('swap'))))))),
    ),
  )
    .description('compare and swap: set a key only if it has the expected value; exit code 2 if it does not')
    .argument('<key>')
    .argument(
      '<values...>',
      'NEW OLD, or NEW with --if or --absent, or OLD with --delete; - reads one value from standard input',
    )
    .option('--if <old>', 'expected current value; pass only NEW as the argument')
    .option('--absent', 'expect that the key does not exist')
    .addOption(new Option('--delete', 'delete the key instead of setting it').conflicts(['expiresIn', 'expiresAt']))
    .addHelpText(
      'after',
      `
A swap has one winner in the whole cluster, so with several regions it needs a majority of the voting regions. With
--scope region, the home region decides by itself, also while it is cut off, and every other region can have a winner too.

Examples:
  skerry kv swap color green red              set to green if it is red
  skerry kv swap color --if red green         the same, with --if
  skerry kv swap name/ana 7 --absent          claim a unique name
  skerry kv swap till/3 open closed --scope region
  skerry kv swap color green --delete
  echo green | skerry kv swap color blue -    the expected value includes the newline`,
    );
  return onInvocation<
    CallFlags<Regions> &
      ScopeFlags &
      MessageFlags &
      SchemaFlags &
      ExpiryFlags &
      SecretFlags &
      BypassFlags & { if?: string; absent?: boolean; delete?: boolean }
  >(
    context,
    withExpiry(withGlobal(command), 'unchanged'),
    directWrite(
      async (invocation, flags, [key = '', ...given]) => {
        if ([flags.if !== undefined, flags.absent, flags.delete].filter((is) => is === true).length > 1)
          throw new CliError('use only one of --if, --absent and --delete');
        const values = flags.if === undefined ? given : [...given, flags.if];
        const wanted = flags.absent === true || flags.delete === true ? 1 : 2;
        if (values.length !== wanted) {
          throw new CliError(
            wanted === 2
              ? 'swap needs the new and the old value: skerry kv swap KEY NEW OLD'
              : 'with --absent or --delete, swap needs one value',
          );
        }
        if (values.filter((value) => value === '-').length > 1)
          throw new CliError('only one of the values can come from standard input');
        const [first = Buffer.of(), second = Buffer.of()] = await Promise.all(
          values.map((value) => bytesOf(value, invocation)),
        );
        const newValue = flags.delete === true ? null : first;
        const oldValue = flags.absent === true ? null : flags.delete === true ? first : second;
        const result = await invocation.db.swap(key, newValue, oldValue, {
          ...keyCallOptions(flags, invocation.terminal),
          ...scopeOption(flags),
          ...messageOption(flags),
          ...schemaOption(flags),
          ...bypassOption(flags),
          ...expiryOptions(flags),
        });
        const isGlobal = isGlobalCondition(invocation.db, flags);
        invocation.checkOrigin(isGlobal ? { ...result, region: null } : result);
        const code = await printSwap(invocation, result, {
          key,
          expected: oldValue,
          showSecrets: flags.showSecrets === true,
        });
        if (isGlobal) await explainGlobalTimeout(invocation, result);
        return code;
      },
      { isCondition: true },
    ),
  );
}
