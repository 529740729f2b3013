import { statSync } from 'node:fs';
import { hiddenSecret } from '@skerry/base';
import {
  ConfigError,
  describeConfig,
  exitCodes,
  loadConfig,
  type ConfigDescription,
  type ServerConfig,
} from '@skerry/server';
import { Command, Option } from 'commander';
import { secretSettings, CliError } from '@skerry/processes';
import { withoutSecretArguments } from '../../shared/invocation/secret-arguments.ts';
import { readCredentials } from '../../shared/cluster/credentials.ts';
import { readRunningDevState } from '../../shared/cluster/dev-state.ts';
import { accessTokenIn, readSecret } from '../../shared/cluster/secret-variables.ts';
import { visible } from '../../shared/output/format.ts';
import { nodeMemory } from './memory-limit.ts';
import { workerMemoryBytes } from './memory-shares.ts';
import { configTable, shownSetting } from './print-config.ts';
import type { RebuildPeers } from './rebuild.ts';
import { compact, downgrade, runServer } from './run-server.ts';
import { readServerSettings } from './settings-file.ts';
import { onRun, type CliContext } from '../../shared/invocation/command.ts';
import { groupOptions, sharedGroups } from '../../shared/invocation/help.ts';
import { dataDirOf } from '../../shared/invocation/settings.ts';

interface ServerFlags {
  readonly config?: string;
  readonly rebuild?: boolean;
  readonly newRegion?: boolean;
  readonly soleSurvivor?: boolean;
  readonly restored?: boolean;
  readonly printConfig?: boolean;
  readonly downgrade?: boolean;
  readonly compact?: boolean;
  readonly via?: string;
  readonly [field: string]: unknown;
}

const startModes = ['newRegion', 'soleSurvivor', 'restored'] as const;
const startFlags = '--rebuild, --new-region, --sole-survivor and --restored';
/** Flags that select an action and are not settings. */
const actions: readonly string[] = ['rebuild', 'downgrade', 'compact', ...startModes];
/** A task on a stopped node exposes nothing, so it also accepts a settings file that was written for the previous release. */
const offline = { host: '127.0.0.1', allowPlaintext: true };

export function serverCommand(context: CliContext): Command {
  const command = new Command('server')
    .option(
      '--config <file>',
      'JSON or YAML settings file; flags override environment variables, which override the file',
    )
    .option('--print-config', 'print every setting with its value and source, and exit')
    .option(
      '--downgrade',
      "check that version 0.8 can open a stopped node's data directory, change nothing, and exit; the exit code is 1 if the upgrade was finalized",
    )
    .option('--compact', "shrink a stopped node's database file to the size of its data, and exit")
    .option('--rebuild', "move this node's data aside and rebuild it from its peers")
    .option(
      '--new-region',
      'create the region without the unreachable voters; data that only they have is lost. Use for one start only',
    )
    .option(
      '--sole-survivor',
      'recover from a lost quorum with this node as the only member; data that only other members have is ' +
        'lost. Use for one start only',
    )
    .option(
      '--restored',
      'declare that the data directories of all nodes in the region were restored from a backup. Use for one start only',
    )
    .option(
      '--via <endpoints>',
      'with --rebuild: client addresses of running nodes in the region (environment: SKERRY_ENDPOINTS)',
    )
    .addHelpText(
      'after',
      `
Exit codes: 0 clean shutdown; 1 usage error or failed start, such as a port in use; 65 corrupt data; 70 internal error;
74 disk failure; 78 invalid configuration.

Read docs/lost-disks.md before you use --rebuild, --new-region, --sole-survivor or --restored.

Examples:
  skerry server --node a --region north --data-folder ./a --bootstrap a
  skerry server --config node.json --rebuild`,
    );
  for (const field of describeConfig()) addFlag(command, field);
  groupOptions(command, {
    'Identify the node:': ['--node', '--region', '--cluster', '--data-folder'],
    'Create or join a region:': ['--bootstrap', '--join', '--auto-join', '--peers', '--history', '--cluster-version'],
    'Place partitions:': ['--partitions', '--replication', '--zone', '--weight'],
    'Replicate between regions:': [
      '--regions',
      '--voting',
      '--link',
      '--nats-servers',
      '--nats-credentials-file',
      '--nats-stream-bytes-max',
    ],
    'Listen for connections:': [
      '--host',
      '--client-port',
      '--peer-port',
      '--admin-port',
      '--advertise-client-url',
      '--advertise-peer-url',
      '--advertise-admin-url',
      '--allowed-origins',
    ],
    'Serve the etcd and Consul APIs:': [
      '--etcd-port',
      '--consul-port',
      '--advertise-etcd-url',
      '--stale-read-prefixes',
    ],
    'Secure the node:': [
      '--secure',
      '--tls-ca',
      '--tls-cert',
      '--tls-key',
      '--tls-clients',
      '--tls-proxy',
      '--bootstrap-token',
      '--open-requests-per-second',
    ],
    'Reach identity providers:': ['--issuer-proxy', '--issuer-proxy-bypass'],
    'Accept a risk:': ['--insecure', '--allow-plaintext'],
    'Log and audit:': ['--log-level', '--log-buffer-bytes', '--audit-prefixes'],
    'Tune timing and limits:': ['--timing', '--limits', '--client-limits', '--scrub-interval-ms'],
    'End the process:': ['--stop-wait-ms-max', '--stop-ms-max', '--apply-cpu-ms-max'],
    'Maintain a stopped node:': ['--compact', '--downgrade'],
    'Recover from data loss:': ['--rebuild', '--via', '--new-region', '--sole-survivor', '--restored'],
    'Test failures:': ['--unsafe-fault-injection'],
    [sharedGroups.general]: ['--config', '--print-config'],
  });
  return onRun<ServerFlags>(context, command, async (flags) => {
    const opensNoPort = flags.downgrade === true || flags.compact === true;
    const config = await configOf(opensNoPort ? { ...flags, ...offline } : flags, context);
    if (config === null) return exitCodes.config;
    if (flags.printConfig === true) return printConfig(config, flags, context);
    const given = (['rebuild', ...startModes] as const).filter((flag) => flags[flag] === true);
    if (given.length > 1) throw new CliError(`use only one of ${startFlags}`);
    const [task, other] = (['downgrade', 'compact'] as const).filter((flag) => flags[flag] === true);
    if (other !== undefined) throw new CliError('use only one of --downgrade and --compact');
    if (task !== undefined && given.length > 0)
      throw new CliError(`--${task} does not start the node, so it cannot be combined with ${startFlags}`);
    return (task === undefined ? runServer : { downgrade, compact }[task])(config, {
      terminal: context.terminal,
      order: startModes.find((order) => flags[order] === true) ?? null,
      rebuild: flags.rebuild === true ? peersOf(config, flags, context) : null,
      readConfig: () => rereadConfig(flags, context),
      rebuildHint: ['skerry server --rebuild', ...hintFlags(flags)].join(' '),
    });
  });
}

async function printConfig(config: ServerConfig, flags: ServerFlags, { terminal }: CliContext): Promise<number> {
  const file = flags.config === undefined ? {} : await readConfigFile(flags.config);
  const origins = { flags, environment: terminal.env, file, fileName: flags.config ?? '' };
  terminal.out(configTable(config, origins));
  return 0;
}

function peersOf(config: ServerConfig, flags: ServerFlags, context: CliContext): RebuildPeers {
  const given = flags.via ?? context.terminal.env['SKERRY_ENDPOINTS'];
  const dev = readRunningDevState(dataDirOf(undefined, context.terminal.env))?.regions.find(
    ({ name }) => name === config.region,
  );
  const endpoints =
    given?.split(',').map((text) => text.trim()) ??
    dev?.nodes.filter(({ name }) => name !== config.node).map(({ client }) => client);
  if (endpoints === undefined)
    throw new CliError(
      '--rebuild needs the client address of a running node in the region, such as --via ws://host:7110',
    );
  // The node connects with its own certificate, and a token authorizes it.
  const credentials = readCredentials([
    { tlsCa: config.tlsCa ?? '', tlsCert: config.tlsCert ?? '', tlsKey: config.tlsKey ?? '' },
    accessTokenIn(context.terminal.env),
    { accessToken: config.bootstrapToken ?? '' },
  ]);
  context.credentials = { ...credentials, cluster: config.cluster };
  return { connect: (signal) => context.connect(endpoints, signal, { failover: false }) };
}

/** The flags that were given, so that the command line for a rebuild can be copied. */
function hintFlags(flags: ServerFlags): string[] {
  const names = new Map(describeConfig().map(({ field, flag }) => [field as string, flag]));
  return Object.entries(withoutActions(flags)).map(([field, value]) => {
    const flag = names.get(field) ?? `--${field}`;
    if (value === true) return flag;
    return `${flag} ${
      field === 'bootstrapToken'
        ? hiddenSecret
        : String(value)
            .split(/,(?=\s*\w+:\/\/)/)
            .map(shownSetting)
            .join(',')
    }`;
  });
}

function withoutActions(flags: Readonly<Record<string, unknown>>): Record<string, unknown> {
  return Object.fromEntries(Object.entries(flags).filter(([name]) => !actions.includes(name)));
}

function addFlag(command: Command, setting: ConfigDescription): void {
  const { flag, kind, description, environment, default: value, isListed } = setting;
  const text = `${description.replace(/\.$/, '')} (${environment}${value === null ? '' : `; default: ${value}`})`;
  command.addOption(
    new Option(kind === 'boolean' ? `${flag} [boolean]` : `${flag} <${kind}>`, text).hideHelp(!isListed),
  );
}

/** Prints the problems and returns null if the configuration is invalid. */
async function configOf(flags: ServerFlags, context: CliContext): Promise<ServerConfig | null> {
  try {
    return await readConfig(flags, context);
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    // A flag whose value is missing, as after an unset shell variable, takes the next flag as its value.
    const values = Object.values(flags).map(String);
    const lines = error.problems.map((problem) => `  ${visible(withoutSecretArguments(problem, values))}\n`).join('');
    context.terminal.err(`skerry: invalid configuration\n${lines}`);
    return null;
  }
}

/** Throws `ConfigError` if the configuration is invalid. */
async function readConfig(
  { config, via: _, printConfig: __, ...flags }: ServerFlags,
  { terminal }: CliContext,
): Promise<ServerConfig> {
  const file = config === undefined ? {} : await readConfigFile(config);
  const bytesMax = workerMemoryBytes(nodeMemory());
  const defaults = { clientLimits: { documentMemoryBytesMax: bytesMax, validationMemoryBytesMax: bytesMax } };
  return loadConfig(
    { defaults, file, environment: withSecrets(terminal.env), flags: withoutActions(flags) },
    (warning) => terminal.err(`Warning: ${warning}\n`),
  );
}

function withSecrets(env: CliContext['terminal']['env']): CliContext['terminal']['env'] {
  try {
    return { ...env, ...Object.fromEntries(secretSettings.map((name) => [name, readSecret(env, name)])) };
  } catch (error) {
    throw new ConfigError([(error as Error).message]);
  }
}

/** Reading a pipe again would block the node until another writer appears. */
async function rereadConfig(flags: ServerFlags, context: CliContext): Promise<ServerConfig> {
  if (flags.config !== undefined && statSync(flags.config, { throwIfNoEntry: false })?.isFile() === false)
    throw new ConfigError([`${flags.config}: only a regular file can be reloaded`]);
  return readConfig(flags, context);
}

async function readConfigFile(path: string): Promise<Record<string, unknown>> {
  try {
    return await readServerSettings(path);
  } catch (error) {
    throw new ConfigError([`${path}: ${(error as Error).message}`]);
  }
}
