import {
  abortRollout,
  promoteRollout,
  readOverview,
  rolloutChanges,
  rolloutPrefixes,
  rolloutStatus,
  type RolloutOptions,
  type RolloutOutcome,
  type StatusOptions,
} from '@skerry/delivery';
import { Command, Option } from 'commander';
import { CliError, exitCode, type ExitCode } from '@skerry/processes';
import { asCliError } from '../../shared/plan/planning.ts';
import { tokenName } from '../../shared/plan/token-name.ts';
import { formatJson } from '../../../shared/output/format.ts';
import { changesJson, changesText } from '../../shared/rollout/changes-text.ts';
import { readFreezes } from '../../shared/rollout/delivery-status.ts';
import { gateOption, untestedOption } from '../../shared/rollout/flags.ts';
import { namesText } from '../../shared/rollout/outcome-text.ts';
import { control, printProgress, reasonOf, reportOutcome } from '../../shared/rollout/run.ts';
import { missingLine, statusJson, statusText, summariesText } from '../../shared/rollout/status-text.ts';
import { looksUnused, mayBeMistyped, suggestPrefix } from './similar-prefix.ts';
import { troubleLines } from '../../shared/rollout/trouble-lines.ts';
import { undo } from './undo.ts';
import { withBypass } from '../../../shared/invocation/call-flags.ts';
import {
  callOptions,
  onLongInvocation,
  waitOptions,
  withConnection,
  withDeadline,
  type CliContext,
  type DeadlineFlags,
  type Invocation,
} from '../../../shared/invocation/command.ts';
import type { ConnectionFlags } from '../../../shared/invocation/settings.ts';

interface RolloutFlags extends ConnectionFlags, DeadlineFlags {
  readonly showSecrets?: boolean;
  readonly skipSchema?: boolean;
  readonly bypass?: string;
  readonly gate?: string;
  readonly force?: boolean;
  readonly message?: string;
  readonly untested?: 'warn' | 'refuse';
  readonly yes?: boolean;
}

interface Call {
  readonly prefix: string;
  readonly id: string | undefined;
  readonly flags: RolloutFlags;
  readonly options: RolloutOptions;
}

export function rolloutCommand(context: CliContext): Command {
  const skipSchema = (): Option =>
    new Option('--skip-schema', 'write values that violate a schema; needs operate, and is audited');
  const rollout = new Command('rollout').addHelpText(
    'after',
    `
Start a rollout with skerry apply --stages. The exit code is 2 for a refusal or a failed rollout. See docs/rollouts.md.

Examples:
  skerry rollout status shop/
  skerry rollout abort shop/ -m "latency is up"
  skerry rollout undo shop/ -m "checkout errors since the release"`,
  );
  const add = (
    name: string,
    about: string,
    body: (invocation: Invocation, call: Call) => Promise<ExitCode>,
  ): Command => {
    const command = withDeadline(withConnection(new Command(name))).description(about);
    if (name !== 'ls') command.argument('<prefix>', 'the prefix that was applied');
    rollout.addCommand(command);
    return onLongInvocation<RolloutFlags>(context, command, async (invocation, flags, [prefix = '', id]) => {
      const isRead = name === 'ls' || name === 'status' || name === 'diff';
      const author = isRead ? null : await tokenName(invocation, context);
      const options = {
        ...callOptions(flags, invocation.terminal),
        author,
        skipSchema: flags.skipSchema,
        bypass: flags.bypass,
      };
      return body(invocation, { prefix, id, flags, options }).catch(async (error: unknown) => {
        if (name !== 'ls' && mayBeMistyped(error)) await suggestPrefix(invocation, { prefix, options });
        if (invocation.output === 'json' && !isRead)
          invocation.terminal.out(formatJson({ prefix, reason: reasonOf(error, invocation) }));
        throw asCliError(error);
      });
    });
  };
  add('ls', 'list the prefixes that have rollouts or instances, each with its latest rollout', list);
  add('status', "show a prefix's rollout, and its instances by region, version and state", status).option(
    '--show-secrets',
    'print the values that a schema marks as secret',
  );
  add('diff', 'show the values that an open or ended rollout changes', diff)
    .argument('<id>', 'the rollout')
    .option('--show-secrets', 'print the values that a schema marks as secret');
  withBypass(add('resume', 'continue an open rollout whose command has ended', resume))
    .addOption(gateOption())
    .addOption(skipSchema());
  withBypass(
    add(
      'promote',
      'store the candidate for all readers, if its instances confirm that they are still healthy',
      promote,
    ),
  )
    .option('--force', 'promote without checking the instances; protections and freezes still apply')
    .addOption(untestedOption('as given to apply'))
    .addOption(skipSchema());
  add('abort', 'end the rollout, and return its instances to the stored values', abort).option(
    '-m, --message <text>',
    'the reason, which the status shows',
  );
  withBypass(add('undo', 'show and restore the values that a promotion replaced', undo))
    .argument('[id]', 'the rollout; by default the last promoted one, unless an apply has followed it')
    .option('-m, --message <text>', 'the reason, which the history shows')
    .option('-y, --yes', 'do not ask for confirmation on a terminal')
    .option('--show-secrets', 'print the values that a schema marks as secret')
    .addOption(skipSchema());
  return rollout;
}

function readOptionsOf({
  author: _a,
  bypass: _b,
  confirmMs: _c,
  skipSchema: _s,
  ...options
}: RolloutOptions): StatusOptions {
  return options;
}

async function list(invocation: Invocation, call: Call): Promise<ExitCode> {
  const { db } = invocation;
  const wait = waitOptions(call.flags, invocation.terminal);
  const options = readOptionsOf(call.options);
  const { prefixes } = await readOverview(db, { ...options, namesUnhealthy: true });
  const overviews = new Map(prefixes.map((row) => [row.prefix, row]));
  // A prefix that expects instances may never have had one.
  const expecting = prefixes.filter(({ expected }) => expected > 0).map(({ prefix }) => prefix);
  const rows = [];
  for (const prefix of [...new Set([...(await rolloutPrefixes(db, wait)), ...expecting])].sort()) {
    const { summaries, open, headcount, backlog, ...rest } = await rolloutStatus(db, prefix, options);
    const { regions: _regions, ...trouble } = rest;
    const { unhealthyInstances: unhealthy = [], unknown = 0, latestChange } = overviews.get(prefix) ?? {};
    const [summary = null] = summaries;
    const unattended = open?.unattended === true;
    rows.push({
      ...trouble,
      summary,
      unattended,
      headcount,
      unhealthy,
      unknown,
      backlog,
      ...(latestChange && { latestChange }),
    });
  }
  const missing = rows.flatMap((row) => [missingLine(row.prefix, row.headcount), ...troubleLines(row)]).join('');
  if (invocation.output !== 'json') invocation.terminal.out(summariesText(rows) + missing);
  else invocation.terminal.out(formatJson({ rollouts: rows, freezes: await readFreezes(db, options) }));
  return exitCode.valid;
}

async function status(invocation: Invocation, { prefix, flags, options }: Call): Promise<ExitCode> {
  const { db } = invocation;
  const { storedDigests } = await import('@skerry/config');
  const storedDigestOf = storedDigests(db, callOptions(flags, invocation.terminal));
  const query = {
    ...readOptionsOf(options),
    showSecrets: flags.showSecrets === true,
    withLatestChange: true,
    storedDigestOf,
  };
  const found = await rolloutStatus(db, prefix, query);
  invocation.terminal.out(
    invocation.output === 'json' ? formatJson(statusJson(found, flags)) : statusText(found, flags),
  );
  if (looksUnused(found)) await suggestPrefix(invocation, { prefix, options });
  return exitCode.valid;
}

async function diff(invocation: Invocation, { prefix, id = '', flags, options }: Call): Promise<ExitCode> {
  const query = { ...readOptionsOf(options), id, showSecrets: flags.showSecrets === true };
  const changes = await rolloutChanges(invocation.db, prefix, query);
  if (changes === null) {
    await suggestPrefix(invocation, { prefix, options });
    throw new CliError(`not found: ${prefix} has no rollout ${id}, or no longer keeps its values`, exitCode.refused);
  }
  const text = (): string => changesText(changes, { from: 'stored', to: 'candidate' }, flags);
  invocation.terminal.out(
    invocation.output === 'json' ? formatJson({ prefix, id, changes: changesJson(changes, flags) }) : text(),
  );
  return exitCode.valid;
}

function print(invocation: Invocation, outcome: RolloutOutcome): ExitCode {
  if (invocation.output === 'json') invocation.terminal.out(formatJson(outcome));
  return reportOutcome(invocation, outcome);
}

async function resume(invocation: Invocation, { prefix, flags, options }: Call): Promise<ExitCode> {
  return print(invocation, await control(invocation, { prefix, gate: flags.gate, options }));
}

async function promote(invocation: Invocation, { prefix, flags, options }: Call): Promise<ExitCode> {
  const { force = false, untested } = flags;
  const onAdded = (names: readonly string[]): void =>
    printProgress(
      invocation,
      `the instances have changed since the last stage; waiting for ${namesText(names)} to bake`,
    );
  return print(invocation, await promoteRollout(invocation.db, prefix, { ...options, force, untested, onAdded }));
}

async function abort(invocation: Invocation, { prefix, flags: { message }, options }: Call): Promise<ExitCode> {
  const outcome = await abortRollout(invocation.db, prefix, {
    ...options,
    ...(message !== undefined && { reason: message }),
  });
  print(invocation, outcome);
  return outcome.state === 'aborted' ? exitCode.valid : exitCode.refused;
}
