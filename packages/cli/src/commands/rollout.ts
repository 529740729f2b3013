import {
  abortRollout,
  promoteRollout,
  rolloutPrefixes,
  rolloutStatus,
  undoRollout,
  type RolloutOptions,
  type RolloutOutcome,
} from '@skerry/delivery';
import { Command, Option } from 'commander';
import {
  callOptions,
  onLongSession,
  withConnection,
  withDeadline,
  type CliContext,
  type DeadlineFlags,
  type Session,
} from '../command.ts';
import { throwAsCliError, clientOf } from '../delivery/planning.ts';
import { tokenName } from '../delivery/token-name.ts';
import { exitCode, type ExitCode } from '../exit-code.ts';
import { countOf } from '../files/report.ts';
import { formatJson } from '../output.ts';
import { gateOption } from '../rollout/flags.ts';
import { control, reportOutcome } from '../rollout/run.ts';
import { statusJson, statusText, summariesText } from '../rollout/status-text.ts';
import type { ConnectionFlags } from '../settings.ts';

interface RolloutFlags extends ConnectionFlags, DeadlineFlags {
  readonly showSecrets?: boolean;
  readonly skipSchema?: boolean;
  readonly gate?: string;
  readonly force?: boolean;
  readonly message?: string;
}

interface Call {
  readonly prefix: string;
  readonly flags: RolloutFlags;
  readonly options: RolloutOptions;
}

export function rolloutCommand(context: CliContext): Command {
  const skipSchema = (): Option =>
    new Option('--skip-schema', 'write values that violate a schema; needs operate, and is audited');
  const rollout = new Command('rollout').addHelpText(
    'after',
    `
Start a rollout with skerry apply --stages. The exit code is 2 for a refusal or a failed rollout. See docs/git.md.

Examples:
  skerry rollout status shop/
  skerry rollout abort shop/ -m "latency is up"`,
  );
  const add = (name: string, about: string, body: (session: Session, call: Call) => Promise<ExitCode>): Command => {
    const command = withDeadline(withConnection(new Command(name))).description(about);
    if (name !== 'ls') command.argument('<prefix>', 'the prefix that was applied');
    rollout.addCommand(command);
    return onLongSession<RolloutFlags>(context, command, async (session, flags, [prefix = '']) => {
      const author = name === 'ls' || name === 'status' ? null : await tokenName(session, context);
      const options = { ...callOptions(flags, session.terminal), author, skipSchema: flags.skipSchema };
      return body(session, { prefix, flags, options }).catch(throwAsCliError);
    });
  };
  add('ls', 'list the prefixes that have rollouts or instances, each with its latest rollout', list);
  add('status', "show a prefix's rollout, and its instances by region, version and state", status).option(
    '--show-secrets',
    'print the values that a schema marks as secret',
  );
  add('resume', 'continue an open rollout whose command has ended', resume)
    .addOption(gateOption())
    .addOption(skipSchema());
  add('promote', 'store the candidate for all readers, if the last stage still passes', promote)
    .option('--force', 'promote without checking the instances')
    .addOption(skipSchema());
  add('abort', 'end the rollout, and return its instances to the stored values', abort).option(
    '-m, --message <text>',
    'the reason, which the status shows',
  );
  add('undo', 'restore the values that the last promotion replaced', undo).addOption(skipSchema());
  return rollout;
}

async function list(session: Session, { options }: Call): Promise<ExitCode> {
  const db = clientOf(session);
  const rows = [];
  for (const prefix of await rolloutPrefixes(db, options))
    rows.push({ prefix, summary: (await rolloutStatus(db, prefix, options)).summaries[0] ?? null });
  session.terminal.out(session.output === 'json' ? formatJson({ rollouts: rows }) : summariesText(rows));
  return exitCode.valid;
}

async function status(session: Session, { prefix, flags, options }: Call): Promise<ExitCode> {
  const found = await rolloutStatus(clientOf(session), prefix, { ...options, showSecrets: flags.showSecrets === true });
  session.terminal.out(session.output === 'json' ? formatJson(statusJson(found)) : statusText(found));
  return exitCode.valid;
}

function print(session: Session, outcome: RolloutOutcome): ExitCode {
  if (session.output === 'json') session.terminal.out(formatJson(outcome));
  return reportOutcome(session, outcome);
}

async function resume(session: Session, { prefix, flags, options }: Call): Promise<ExitCode> {
  return print(session, await control(session, { prefix, gate: flags.gate, options }));
}

async function promote(session: Session, { prefix, flags, options }: Call): Promise<ExitCode> {
  return print(session, await promoteRollout(clientOf(session), prefix, { ...options, force: flags.force === true }));
}

async function abort(session: Session, { prefix, flags: { message }, options }: Call): Promise<ExitCode> {
  const outcome = await abortRollout(clientOf(session), prefix, {
    ...options,
    ...(message !== undefined && { reason: message }),
  });
  print(session, outcome);
  return outcome.state === 'aborted' ? exitCode.valid : exitCode.refused;
}

async function undo(session: Session, { prefix, options }: Call): Promise<ExitCode> {
  const result = await undoRollout(clientOf(session), prefix, options);
  const text = `undone: restored ${countOf(result.keys.length, 'key')}. The next plan shows that as drift\n`;
  session.terminal.out(session.output === 'json' ? formatJson(result) : text);
  return exitCode.valid;
}
