import { resolve } from 'node:path';
import type { Client } from '@skerry/client';
import { Command, InvalidArgumentError, Option } from 'commander';
import { isUrl, runAgent, layersProblem, splitLayers, type LayoutName, type Log } from '@skerry/agent';
import { CliError } from '@skerry/processes';
import {
  commandWordsOf,
  restartOptionsOf,
  waitMsDefault,
  withRestartFlags,
  type RestartFlags,
} from './restart-flags.ts';
import { CredentialFileError } from '../../../shared/cluster/credentials.ts';
import { parsePrefix } from '../../shared/plan/planning.ts';
import {
  onRun,
  parseCount,
  parseDuration,
  routeOf,
  withConnection,
  parseDelay,
  type CliContext,
} from '../../../shared/invocation/command.ts';
import { groupOptions } from '../../../shared/invocation/help.ts';
import {
  resolveCluster,
  resolveOutput,
  resolveHome,
  resolveSettings,
  type ConnectionFlags,
} from '../../../shared/invocation/settings.ts';
import { formatJson, visible, type OutputFormat } from '../../../shared/output/format.ts';

interface AgentFlags extends ConnectionFlags, RestartFlags {
  readonly prefix: string;
  readonly dir: string;
  readonly cache?: string;
  readonly layout?: LayoutName;
  readonly layers?: readonly string[];
  readonly mode?: number;
  readonly executable?: readonly string[];
  readonly ageIdentity?: string;
  readonly sops?: true;
  readonly allowCiphertext?: true;
  readonly local?: true;
  readonly logCommandOutput?: true;
  readonly instance?: string;
  readonly check?: string;
  readonly reload?: string;
  readonly commandTimeout: number;
  readonly healthInterval?: number;
  readonly healthTimeout?: number;
  readonly healthMisses?: number;
  readonly metricsPort?: number;
  readonly metricsHost: string;
}

const fileModeDefault = 0o600;

const help = `
The agent writes each version to a hidden directory, runs --check, switches to it atomically, and runs --reload. If a
check, reload or health check fails on the candidate of a staged rollout, it returns to the last good stored version,
and the rollout is aborted. It also returns to that version when it stops or restarts, even while Skerry is unreachable.
Every few seconds, it restores deleted or edited files and reloads.

With --layout volume, --dir is a directory whose files link to the current version, which file watchers can
follow. This is the default if --dir is an empty directory or already has that layout. With --layout link, --dir is a
symbolic link, and its parent directory must be writable.

--layers merges directories of the prefix, and a later one replaces files of the same name. {region} stands for --home,
or else for the home region of the first connection, which the agent saves.

The agent saves the name of its cluster with the files. If another cluster responds, it keeps the files and reports
unhealthy, until its own cluster is back or --cluster names the other one.

With --age-identity or --sops, layers are merged by the decrypted names, and a version that cannot be decrypted fails
like a check. sops gets the identity as SOPS_AGE_KEY_FILE, and finds other keys as usual, but uses only a Vault that
VAULT_ADDR or SOPS_HC_VAULT_ALLOWLIST names. While a version has secrets, the output of commands is discarded, because
it could contain them. A version with a file that would stay encrypted fails too, unless you pass --allow-ciphertext.

--cache keeps the last good stored version on a disk, as Skerry stores it. If a reboot empties --dir, the agent decrypts
that version again, and starts without Skerry. Each agent needs its own directory.

With --local, a write that was accepted without a quorum reaches the files before it is committed. It is never saved as
the last good version, and the files return to the stored values if it loses.

In a pattern of --executable, * matches within one segment of a file's path, and ** matches anything.

--check, --reload and --health run in /bin/sh. SKERRY_DIR is the new version for --check, and --dir for the others. The
token needs the actions read, watch and report on the whole prefix.

A command after -- runs without a shell, with the agent's descriptors and environment, but without Skerry's
credentials and the SOPS_AGE_ variables. --env-from names files after layers and decryption, and a later
file wins. A changed environment restarts the command. A change of other files runs --reload, with the command's process
ID in SKERRY_COMMAND_PID, or restarts the command if there is no --reload. The agent logs to standard error. TERM,
INT, QUIT and --stop-signal stop both. HUP, USR1, USR2 and other signals, such as TTIN, go to the command.

With a command or --max-unavailable, a healthy instance waits for a slot before it restarts. It returns from a stored
version that does not start, and the other instances then try that version one at a time.

If the command exits after it has started on stored values, or no version is left to return to, the agent exits with the
command's status. If the command could never be run, the exit code is 2 for an empty prefix, a missing file or a failed
check, 3 if Skerry does not respond and the disk has no version, and 126 or 127 if the program cannot be run or found.

With --once, the exit code is 2 if the version fails its check or reload, or if neither the prefix nor the disk has any
files. It is 3 if Skerry does not respond and the disk has no version.

Examples:
  skerry agent --prefix shop/ --dir /etc/shop --layout volume --reload "nginx -s reload" --health http://127.0.0.1:8080/healthz
  skerry agent --prefix shop/ --dir /config --layers "default,{region}" --home north --once
  skerry agent --prefix prod/shop/ --dir /run/shop --age-identity /etc/shop/age.key --sops
  skerry agent --prefix prod/orders/ --dir /run/orders --env-from app.env --health http://127.0.0.1:8080/healthz -- gunicorn orders:app
  skerry agent --prefix shop/ --dir /etc/shop --reload "systemctl restart shop" --health http://127.0.0.1:8080/healthz --start-timeout 60s --max-unavailable 1`;

export function agentCommand(context: CliContext): Command {
  const command = withRestartFlags(new Command('agent'))
    .requiredOption('--prefix <prefix>', 'prefix to keep as files; it must end with /', parsePrefix)
    .requiredOption('--dir <path>', 'where the application reads the files', parseText)
    .addOption(new Option('--layout <layout>', 'how --dir switches between versions').choices(['volume', 'link']))
    .option('--layers <directories>', 'merge these directories of the prefix, such as default,{region}', parseLayers)
    .option('--mode <octal>', 'permissions of the files (default: 600)', parseMode)
    .option('--executable <pattern>', 'make the matching files executable; repeatable', parsePatterns)
    .option('--cache <directory>', 'keep the stored values here, still encrypted, to start without Skerry', parseText)
    .option('--local', 'also follow the pending writes of the node, which needs no quorum (consistent=false)')
    .option('--age-identity <file>', 'decrypt each NAME.age to NAME with the keys in this file', parseText)
    .option('--sops', 'decrypt each NAME.sops.EXT to NAME.EXT by running sops')
    .option('--allow-ciphertext', 'deliver the encrypted files that the agent does not decrypt, instead of failing')
    .option('--log-command-output', 'log what the commands and sops print, even if it may contain secrets')
    .option('--instance <name>', 'name in rollouts (default: the host name)', parseText)
    .option('--check <command>', 'validate a new version before the switch', parseText)
    .option('--reload <command>', 'make the application load the files after a switch', parseText)
    .option('--command-timeout <ms>', 'time limit of --check, --reload and each run of sops', parseDelay, 30_000)
    .option('--health <url-or-command>', 'URL that must return 2xx, or command that must exit with 0', parseProbe)
    .option('--health-interval <ms>', 'time between health checks (default: 1s)', parseDelay)
    .option('--health-timeout <ms>', 'time limit of a health check (default: the interval, at least 1s)', parseDelay)
    .option('--health-misses <count>', 'misses in a row that make the instance unhealthy (default: 3)', parseCount)
    .option('--metrics-port <port>', 'serve Prometheus metrics at /metrics on this port', parseCount)
    .option('--metrics-host <address>', 'address on which to serve metrics', '127.0.0.1')
    .addOption(new Option('--once', 'write the stored values and exit').conflicts(['health', 'metricsPort']))
    .option('--timeout <ms>', 'with --once or a command, how long to wait for Skerry (default: 10s)', parseDuration)
    .addHelpText('after', help);
  groupOptions(command, {
    'Write the files:': ['--prefix', '--dir', '--layout', '--layers', '--mode', '--executable', '--cache', '--local'],
    'Check and reload the application:': ['--check', '--reload', '--command-timeout', '--log-command-output'],
    'Run the application as a command:': ['--env-from', '--stop-signal', '--stop-timeout'],
    'Limit restarts:': ['--max-unavailable', '--start-timeout', '--min-healthy'],
    'Report health to rollouts:': [
      '--instance',
      '--health',
      '--health-interval',
      '--health-timeout',
      '--health-misses',
    ],
    'Decrypt secrets:': ['--age-identity', '--sops', '--allow-ciphertext'],
    'Wait for Skerry, or run once:': ['--once', '--timeout'],
    'Serve metrics:': ['--metrics-port', '--metrics-host'],
  });
  return onRun<AgentFlags>(context, withConnection(command), (flags) => run(context, flags, commandWordsOf(command)));
}

async function run({ terminal, connect }: CliContext, flags: AgentFlags, words: readonly string[]): Promise<number> {
  const restartOptions = restartOptionsOf(flags, words);
  // Commander would quote an invalid argument, and later messages name the file.
  if (/AGE-SECRET-KEY-/i.test(flags.ageIdentity ?? ''))
    throw new CliError('--age-identity takes the path of an identity file, not the key itself');
  if (flags.once === true) resolveSettings(flags, terminal.env);
  else requireValidSettings(flags, terminal.env);
  terminal.trapAllSignals();
  // Standard output belongs to the command.
  const write = (line: string): void => (words.length > 0 ? terminal.err(line) : terminal.out(line));
  const log = logTo(write, resolveOutput(flags, terminal.env));
  terminal.useOutputAsLog((dropped, reason) =>
    log('problem', `dropped ${dropped} log lines: ${reason}`, { kind: 'log', dropped }),
  );
  const ended = new AbortController();
  const warn = (message: string): void => log('problem', message, { kind: 'tls' });
  const connectClient = async (home: string | null, cluster: string | null): Promise<Client> => {
    // The files are read again, because a certificate or the settings may have been replaced.
    const named = { ...(home !== null && { home }), ...(cluster !== null && { cluster }) };
    const settings = resolveSettings({ ...flags, ...named }, terminal.env, { interrupted: ended.signal, warn });
    const { endpoints, ...route } = routeOf(settings);
    return connect(endpoints, ended.signal, { ...settings.credentials, ...route, onWarning: warn });
  };
  return runAgent({
    ...restartOptions,
    prefix: flags.prefix,
    dir: flags.dir,
    cacheDir: flags.cache,
    layout: flags.layout,
    layers: flags.layers ?? [],
    home: resolveHome(flags, terminal.env),
    cluster: resolveCluster(flags, terminal.env),
    fileMode: flags.mode ?? fileModeDefault,
    executable: flags.executable ?? [],
    ageIdentity: flags.ageIdentity === undefined ? null : resolve(flags.ageIdentity),
    sops: flags.sops === true,
    allowsCiphertext: flags.allowCiphertext === true,
    consistent: flags.local !== true,
    logCommandOutput: flags.logCommandOutput === true,
    instance: flags.instance,
    check: flags.check,
    reload: flags.reload,
    timeoutMs: flags.commandTimeout,
    health: flags.health,
    healthIntervalMs: flags.healthInterval,
    healthTimeoutMs: flags.healthTimeout,
    healthMisses: flags.healthMisses,
    metrics: flags.metricsPort === undefined ? null : { host: flags.metricsHost, port: flags.metricsPort },
    onceTimeoutMs: flags.once === true ? (flags.timeout ?? waitMsDefault) : null,
    connect: connectClient,
    env: terminal.env,
    descriptors: terminal.descriptors ?? [],
    log,
    signal: terminal.interrupted,
    divertSignals: (signals, onSignal) => terminal.divertSignals(signals, onSignal),
  }).finally(() => ended.abort());
}

/** Another service may write the token or a certificate later. Until then, the agent runs from its files and retries. */
function requireValidSettings(flags: AgentFlags, env: CliContext['terminal']['env']): void {
  try {
    resolveSettings(flags, { ...env, SKERRY_ACCESS_TOKEN_FILE: '' });
  } catch (error) {
    if (!(error instanceof CredentialFileError)) throw error;
  }
}

function parseLayers(text: string): string[] {
  const layers = splitLayers(text);
  const problem = layersProblem(layers);
  if (problem !== null) throw new InvalidArgumentError(`It ${problem}.`);
  return layers;
}

function parsePatterns(text: string, before: readonly string[] = []): string[] {
  if (/^\.?\/|\/$/.test(text))
    throw new InvalidArgumentError('It must match the paths of files relative to --dir, such as bin/* or **.sh.');
  return [...before, parseText(text)];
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

/** Writes one line for each event. */
function logTo(write: (line: string) => void, output: OutputFormat): Log {
  return (event, message, fields) => {
    const time = new Date().toISOString();
    write(output === 'json' ? formatJson({ time, event, message, ...fields }) : `${time} ${visible(message)}\n`);
  };
}
