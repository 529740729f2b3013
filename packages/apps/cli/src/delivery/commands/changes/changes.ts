import {
  DeliveryError,
  followChanges,
  readChanges,
  resolveKeyVersion,
  resolveRollout,
  shellWord,
  type ChangeLine,
} from '@skerry/delivery';
import { Command, InvalidArgumentError, Option } from 'commander';
import { CliError, exitCode, type ExitCode } from '@skerry/processes';
import { isTypedError } from '../../../shared/base/typed-error.ts';
import { changeOutput } from './change-output.ts';
import { reportIfHomeIsDown } from '../../../shared/history/home.ts';
import { parseTime } from '../../../shared/history/point.ts';
import { visible } from '../../../shared/output/format.ts';
import { keyLine } from '../../../shared/output/key-text.ts';
import {
  callOptions,
  onLongInvocation,
  parseCount,
  parseHandle,
  withConnection,
  withDeadline,
  type CliContext,
  type DeadlineFlags,
  type Invocation,
} from '../../../shared/invocation/command.ts';
import type { ConnectionFlags } from '../../../shared/invocation/settings.ts';

interface ChangesFlags extends ConnectionFlags, DeadlineFlags {
  readonly since?: Date;
  readonly follow?: boolean;
  readonly cursor?: string;
  readonly count?: number;
  readonly keyVersion?: string;
  readonly rollout?: string;
}

const sinceMsDefault = 24 * 3_600_000;

export function changesCommand(context: CliContext): Command {
  const listing = ['since', 'follow', 'cursor', 'count'];
  const command = withDeadline(withConnection(new Command('changes')))
    .argument('<prefix>')
    .option(
      '--since <time>',
      'begin at a timestamp, or a duration such as 2h ago (default: 24h, and with --follow, now)',
      parseTime,
    )
    .option('--follow', 'keep printing changes until interrupted, each with a cursor')
    .option(
      '--cursor <cursor>',
      'with --follow: resume after the line that had this cursor; an empty one is ignored',
      parseHandle,
    )
    .option('--count <count>', 'with --follow: exit after this many lines', parseCount)
    .addOption(
      new Option('--key-version <version>', "show the change behind the key version in an instance's log or metrics")
        .argParser(parseKeyVersion)
        .conflicts(listing),
    )
    .addOption(
      new Option('--rollout <id>', 'show the start and the end of this rollout')
        .argParser(parseHandle)
        .conflicts(listing),
    )
    .addHelpText(
      'after',
      `
Each line has the time, region, author, keys and message of a change, newest last, and never a value. Changes of protections,
freezes and schemas have lines too, as do writes that lost a merge. A line that begins with "Gap" says that changes may be
missing. With -o json, each line is one object. The exit code is 2 if a key version or a rollout is not found, or if the cursor
belongs to another region. See docs/history.md.

Examples:
  skerry changes prod/ --since 24h
  skerry changes prod/ --follow -o json
  skerry changes prod/shop/ --key-version 01a2c4f09e3100007f3a9c2e51b4`,
    );
  return onLongInvocation<ChangesFlags>(context, command, async (invocation, flags, [prefix = '']) => {
    if (flags.follow !== true && (flags.cursor !== undefined || flags.count !== undefined))
      throw new CliError(`${flags.cursor === undefined ? '--count' : '--cursor'} needs --follow`);
    reportIfHomeIsDown(invocation);
    await warnIfPartlyReadable(invocation, prefix, flags);
    const isResolving = flags.keyVersion !== undefined || flags.rollout !== undefined;
    try {
      return await (isResolving ? resolve : flags.follow === true ? follow : list)(invocation, prefix, flags);
    } catch (error) {
      if (!(error instanceof DeliveryError)) throw error;
      throw new CliError(visible(error.message), error.code === 'BAD_CURSOR' ? exitCode.refused : exitCode.failure);
    }
  });
}

/** The labels of a metric are empty where they do not apply, so a script may pass an empty version. */
function parseKeyVersion(given: string): string {
  const text = parseHandle(given);
  if (/^(?:[0-9a-f]{28})?$/.test(text)) return text;
  const hint = /^[0-9a-f]{16}$/.test(text) ? ' This is a digest; pass the "key version" from the same line.' : '';
  throw new InvalidArgumentError(`It must be 28 hexadecimal digits.${hint}`);
}

/** The node omits forbidden keys, which must not look like keys that have not changed. */
async function warnIfPartlyReadable(
  { db, checkOrigin, terminal }: Invocation,
  prefix: string,
  flags: ChangesFlags,
): Promise<void> {
  try {
    // A rule that covers the prefix as a key covers all keys under it. The empty prefix is no key, so an unused one stands for it.
    checkOrigin(
      await db.history(prefix || '\u0001', {
        ...callOptions(flags, terminal),
        consistent: false,
        limit: 1,
        as: 'bytes',
      }),
    );
  } catch (error) {
    if (!isTypedError(error) || error.code === 'TIMEOUT') throw error;
    if (error.code === 'FORBIDDEN')
      terminal.err(
        `Warning: the token may not read all of ${visible(JSON.stringify(prefix))}, so changes may be hidden\n`,
      );
  }
}

async function list(invocation: Invocation, prefix: string, flags: ChangesFlags): Promise<ExitCode> {
  const { terminal, output } = invocation;
  const since = flags.since ?? new Date(Date.now() - sinceMsDefault);
  const lines = await readChanges(invocation.db, prefix, { ...callOptions(flags, terminal), since });
  for (const line of lines) {
    terminal.out(changeOutput(line, output));
    await terminal.outDrained();
  }
  if (lines.length === 0)
    terminal.err(`no changes under ${visible(JSON.stringify(prefix))} since ${since.toISOString()}\n`);
  return exitCode.valid;
}

async function follow(invocation: Invocation, prefix: string, flags: ChangesFlags): Promise<ExitCode> {
  const { terminal, output } = invocation;
  const options = { ...callOptions(flags, terminal), since: flags.since, cursor: flags.cursor || undefined };
  const onCaughtUp = (cursor: string): void => terminal.err(`waiting for changes after cursor=${cursor}\n`);
  let left = flags.count ?? Infinity;
  try {
    for await (const line of followChanges(invocation.db, prefix, { ...options, onCaughtUp })) {
      terminal.out(changeOutput(line, output));
      await terminal.outDrained();
      if (--left === 0) break;
    }
  } catch (error) {
    if (!terminal.interrupted.aborted) throw error;
  }
  return exitCode.valid;
}

async function resolve(invocation: Invocation, prefix: string, flags: ChangesFlags): Promise<ExitCode> {
  const { keyVersion, rollout } = flags;
  if (!keyVersion && !rollout) throw new CliError('--key-version or --rollout must not be empty');
  const isFound = [
    !keyVersion || (await printKeyVersion(invocation, prefix, { ...flags, keyVersion })),
    !rollout || (await printRollout(invocation, prefix, { ...flags, rollout })),
  ];
  return isFound.includes(false) ? exitCode.refused : exitCode.valid;
}

async function printKeyVersion(
  invocation: Invocation,
  prefix: string,
  { keyVersion: version, ...flags }: ChangesFlags & { readonly keyVersion: string },
): Promise<boolean> {
  const { terminal, output, db } = invocation;
  const options = { ...callOptions(flags, terminal), version };
  const { change, lateChanges, gap } = await resolveKeyVersion(invocation.db, prefix, options);
  if (gap !== null) terminal.out(changeOutput(gap, output));
  if (change === null) {
    const causes = gap === null ? '; check the prefix, or try the region of the instance with --home' : '';
    terminal.err(`not found: ${db.home} knows no change with this version under ${visible(prefix)}${causes}\n`);
    return false;
  }
  const print = (line: ChangeLine): void => {
    const name = line.keys.find((one) => !line.deleted.includes(one)) ?? line.keys[0] ?? '';
    const key = keyLine(name) === name ? shellWord(name) : keyLine(name);
    // Only a current value is found before the history begins.
    const at = gap === null ? ` --at ${new Date(line.timeMs ?? 0).toISOString()} --home ${db.home}` : '';
    terminal.out(changeOutput({ ...line, values: `skerry kv get ${key}${at}` }, output));
  };
  print(change);
  if (lateChanges.length > 0)
    terminal.err('The next changes have older versions, but arrived later. The instance may have had them too:\n');
  for (const line of lateChanges) print(line);
  return true;
}

async function printRollout(
  invocation: Invocation,
  prefix: string,
  { rollout: id, ...flags }: ChangesFlags & { readonly rollout: string },
): Promise<boolean> {
  const { terminal, output } = invocation;
  const lines = await resolveRollout(invocation.db, prefix, { ...callOptions(flags, terminal), id });
  for (const line of lines) {
    const values = `skerry rollout diff ${shellWord(line.rollout?.prefix ?? prefix)} ${shellWord(id)}`;
    terminal.out(changeOutput(line.kind === 'rollout-started' ? { ...line, values } : line, output));
  }
  if (lines.length === 0)
    terminal.err(visible(`not found: ${prefix} has no rollout ${id}; a prefix keeps its last 20 rollouts`) + '\n');
  return lines.length > 0;
}
