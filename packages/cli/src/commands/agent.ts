import type { Client } from '@skerry/client';
import { Command, InvalidArgumentError, Option } from 'commander';
import { isUrl } from '../agent/hooks.ts';
import { logTo } from '../agent/log.ts';
import { onRun, parseCount, parseDuration, routeOf, withConnection, parseDelay, type CliContext } from '../command.ts';
import { clientOf, parsePrefix } from '../delivery/planning.ts';
import { CliError, exitCode } from '../exit-code.ts';
import { resolveSettings, type ConnectionFlags } from '../settings.ts';

interface AgentFlags extends ConnectionFlags {
  readonly prefix: string;
  readonly dir: string;
  readonly mode?: number;
  readonly instance?: string;
  readonly check?: string;
  readonly reload?: string;
  readonly commandTimeout: number;
  readonly health?: string;
  readonly healthInterval?: number;
  readonly healthTimeout?: number;
  readonly healthMisses?: number;
  readonly metricsPort?: number;
  readonly metricsHost: string;
  readonly once?: true;
  readonly timeout?: number;
}

const fileModeDefault = 0o600;
const onceTimeoutMsDefault = 10_000;

const help = `
The agent writes each version beside --dir, runs --check, switches the link, and runs --reload. If a check, reload or
health check fails on the candidate of a staged rollout, it returns to the last good stored version, and the rollout is
aborted. It also returns to that version when it stops or restarts, even while Skerry is unreachable.

Commands run in /bin/sh. SKERRY_DIR is the new version for --check, and --dir for the others. The token needs the
actions read, watch and report on the whole prefix.

With --once, the exit code is 2 if the version fails its check or reload, and 3 if neither Skerry nor the disk has one.

Examples:
  skerry agent --prefix shop/ --dir /etc/shop/current --reload "nginx -s reload" --health http://127.0.0.1:8080/healthz
  skerry agent --prefix shop/ --dir /config/current --once`;

export function agentCommand(context: CliContext): Command {
  const command = new Command('agent')
    .requiredOption('--prefix <prefix>', 'prefix to keep as files; it must end with /', parsePrefix)
    .requiredOption('--dir <path>', 'symbolic link to create; its parent directory must be writable', parseText)
    .option('--mode <octal>', 'permissions of the files (default: 600)', parseMode)
    .option('--instance <name>', 'name in rollouts (default: the host name)', parseText)
    .option('--check <command>', 'validate a new version before the switch', parseText)
    .option('--reload <command>', 'make the application load the files after a switch', parseText)
    .option('--command-timeout <ms>', 'time limit of --check and --reload', parseDelay, 30_000)
    .option('--health <url-or-command>', 'URL that must return 2xx, or command that must exit with 0', parseProbe)
    .option('--health-interval <ms>', 'time between health checks (default: 1s)', parseDelay)
    .option('--health-timeout <ms>', 'time limit of a health check (default: the interval, at least 1s)', parseDelay)
    .option('--health-misses <count>', 'misses in a row that make the instance unhealthy (default: 3)', parseCount)
    .option('--metrics-port <port>', 'serve Prometheus metrics at /metrics on this port', parseCount)
    .option('--metrics-host <address>', 'address on which to serve metrics', '127.0.0.1')
    .addOption(new Option('--once', 'write the stored values and exit').conflicts(['health', 'metricsPort']))
    .option('--timeout <ms>', 'with --once, how long to wait for Skerry (default: 10s)', parseDuration)
    .addHelpText('after', help);
  return onRun<AgentFlags>(context, withConnection(command), (flags) => run(context, flags));
}

async function run({ terminal, connect }: CliContext, flags: AgentFlags): Promise<number> {
  if (flags.timeout !== undefined && flags.once !== true)
    throw new CliError('--timeout needs --once; to limit --check and --reload, use --command-timeout');
  const { output } = resolveSettings(flags, terminal.env);
  terminal.trapAllSignals();
  const { runAgent } = await import('../agent/run-agent.ts');
  const ended = new AbortController();
  const connectClient = async (): Promise<Client> => {
    // The files are read again, because a certificate or the settings may have been replaced.
    const settings = resolveSettings(flags, terminal.env, ended.signal);
    const { endpoints, ...route } = routeOf(settings);
    return clientOf({ db: await connect(endpoints, ended.signal, { ...settings.credentials, ...route }) });
  };
  await runAgent({
    prefix: flags.prefix,
    dir: flags.dir,
    fileMode: flags.mode ?? fileModeDefault,
    instance: flags.instance,
    check: flags.check,
    reload: flags.reload,
    timeoutMs: flags.commandTimeout,
    health: flags.health,
    healthIntervalMs: flags.healthInterval,
    healthTimeoutMs: flags.healthTimeout,
    healthMisses: flags.healthMisses,
    metrics: flags.metricsPort === undefined ? null : { host: flags.metricsHost, port: flags.metricsPort },
    onceTimeoutMs: flags.once === true ? (flags.timeout ?? onceTimeoutMsDefault) : null,
    connect: connectClient,
    env: terminal.env,
    log: logTo(terminal, output),
    signal: terminal.interrupted,
  }).finally(() => ended.abort());
  return exitCode.valid;
}

/** An unset shell variable must not turn a check into a command that always passes. */
function parseText(text: string): string {
  if (text.trim() === '') throw new InvalidArgumentError('It must not be empty.');
  return text;
}

function parseMode(text: string): number {
  if (/^0?[4-7][0-7]{2}$/.test(text)) return Number.parseInt(text, 8);
  throw new InvalidArgumentError('It must be three octal digits that let the owner read, such as 640.');
}

function parseProbe(text: string): string {
  if (!isUrl(text)) return parseText(text);
  if (URL.canParse(text) && new URL(text).username + new URL(text).password === '') return text;
  throw new InvalidArgumentError('It must be a valid URL without credentials, or a command.');
}
