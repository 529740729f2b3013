import { resolve } from 'node:path';
import { isName, splitList, tlsPolicyOf, withoutCredentials } from '@skerry/base';
import { CliError } from '@skerry/processes';
import { readCredentials, type Credentials, type CredentialSettings } from '../cluster/credentials.ts';
import { readDevState, readRunningDevState, requireRunningDevState, type DevState } from '../cluster/dev-state.ts';
import { localNodeEndpoint } from '../cluster/local-node.ts';
import { accessTokenIn } from '../cluster/secret-variables.ts';
import { withLogin } from '../login/login-token.ts';
import type { OutputFormat } from '../output/format.ts';
import { parseOutput, readConfigFile, type ConfigFile, type RegionEndpoints } from './config-file.ts';

/** The flags of every command that connects to a cluster, as commander parses them. */
export interface ConnectionFlags extends CredentialSettings {
  readonly endpoint?: readonly string[];
  readonly output?: OutputFormat;
  readonly config?: string;
  readonly cluster?: string;
  readonly home?: string;
  readonly failover?: boolean;
  readonly allowPlaintext?: boolean;
}

export interface Settings {
  readonly endpoints: readonly string[];
  /** The home region that the user named. If null, the first of `regions`, or else the region of the endpoints. */
  readonly home: string | null;
  /** Whether calls fail over to another region while the home region is unreachable. */
  readonly failover: boolean;
  /** All regions of the profile or the dev cluster from which `endpoints` were selected. Empty if the user listed the endpoints. */
  readonly regions: readonly RegionEndpoints[];
  /** True if no endpoints are set, so that the command uses the dev cluster's default region. */
  readonly isDevCluster: boolean;
  readonly output: OutputFormat;
  readonly credentials: Credentials;
}

export const defaultDataDir = '.skerry';

type Environment = Readonly<Record<string, string | undefined>>;

interface SettingsContext {
  readonly interrupted?: AbortSignal;
  /** Receives the warning that advertised addresses without TLS are skipped. */
  readonly warn?: ((message: string) => void) | undefined;
}

/**
 * Resolves the settings. A flag overrides the environment, which overrides the config file.
 *
 * If no endpoints are set, uses those of the home region in the profile's `regions`. Without those, it uses the running
 * dev cluster's first region, and the home region in case the first is down. Next comes the node that the environment describes, as in its container. Throws if there is none either,
 * because another cluster may listen on the default port.
 */
export function resolveSettings(
  flags: ConnectionFlags,
  env: Environment,
  { interrupted, warn = () => {} }: SettingsContext = {},
): Settings {
  const file = configOf(flags, env);
  const home = homeOf(flags, env, file);
  const listed =
    requireSome('--endpoint', flags.endpoint) ??
    listOrUndefined(env['SKERRY_ENDPOINTS']) ??
    requireSome('endpoints', file.endpoints);
  const profile = listed === undefined ? file.regions : undefined;
  const named = listed ?? (profile === undefined ? localNode(env) : homeEndpoints(profile, home));
  const dev = named === undefined ? devState(env) : devStateWith(named, env);
  const regions = profile ?? (named === undefined ? regionsOf(dev) : []);
  const endpoints = named ?? endpointsOf(regions.filter(({ region }, index) => index === 0 || region === home));
  const sources = [flags, credentialsIn(env), file, credentialsFor(dev)];
  const scheme = sources.some(({ tlsCa, tlsCert }) => tlsCa || tlsCert) ? 'wss' : 'ws';
  for (const endpoint of [...endpoints, ...endpointsOf(regions)]) requireEndpoint(endpoint, scheme);
  const failover = flags.failover ?? parseSwitch(env['SKERRY_FAILOVER'], 'SKERRY_FAILOVER') ?? file.failover ?? true;
  const cluster = clusterOf(flags, env, file);
  const given = readCredentials(sources);
  const allowPlaintext =
    flags.allowPlaintext ?? parseSwitch(env['SKERRY_ALLOW_PLAINTEXT'], 'SKERRY_ALLOW_PLAINTEXT') ?? file.allowPlaintext;
  // A command may turn to another region of the profile, so check the endpoints of all regions before it sends anything.
  tlsPolicyOf(endpointsOf(regions), { warn, tls: given.tls, allowPlaintext });
  const credentials = {
    ...given,
    tlsPolicy: tlsPolicyOf(endpoints, { warn, tls: given.tls, allowPlaintext }),
    ...(allowPlaintext === true && { allowPlaintext }),
    ...(cluster !== null && { cluster }),
  };
  return {
    endpoints,
    regions,
    home,
    failover,
    isDevCluster: named === undefined,
    output: outputOf(flags, env, file),
    credentials: withLogin(credentials, endpoints, { env, ...(interrupted && { interrupted }) }),
  };
}

/** The region in which a command starts. Null if only the endpoints tell. */
export function homeRegionOf({ home, regions }: Pick<Settings, 'home' | 'regions'>): string | null {
  return home ?? regions[0]?.region ?? null;
}

/** The endpoints of the settings, followed by those of all other regions. */
export function allEndpointsOf({ endpoints, regions }: Pick<Settings, 'endpoints' | 'regions'>): string[] {
  return [...endpoints, ...endpointsOf(regions).filter((endpoint) => !endpoints.includes(endpoint))];
}

/** A region that was added after the profile was written is found through the others. */
function homeEndpoints(regions: readonly RegionEndpoints[], home: string | null): readonly string[] {
  return regions.find(({ region }) => region === homeRegionOf({ home, regions }))?.endpoints ?? endpointsOf(regions);
}

function endpointsOf(regions: readonly RegionEndpoints[]): string[] {
  return regions.flatMap(({ endpoints }) => endpoints);
}

/** Resolves only the output format, for commands that do not connect to a cluster. */
export function resolveOutput(flags: ConnectionFlags, env: Environment): OutputFormat {
  return outputOf(flags, env, configOf(flags, env));
}

/** Resolves only the home region that the user named. */
export function resolveHome(flags: ConnectionFlags, env: Environment): string | null {
  return homeOf(flags, env, configOf(flags, env));
}

/** Resolves only the cluster that the user named. */
export function resolveCluster(flags: ConnectionFlags, env: Environment): string | null {
  return clusterOf(flags, env, configOf(flags, env));
}

function clusterOf(flags: ConnectionFlags, env: Environment, file: ConfigFile): string | null {
  const name = flags.cluster ?? (env['SKERRY_CLUSTER'] || (file.cluster ?? null));
  if (name === null || isName(name)) return name;
  throw new CliError(
    `${JSON.stringify(name)} is not a cluster name; give --cluster the value of the nodes' setting cluster`,
  );
}

function homeOf(flags: ConnectionFlags, env: Environment, file: ConfigFile): string | null {
  return flags.home ?? (env['SKERRY_HOME'] || (file.home ?? null));
}

function configOf(flags: ConnectionFlags, env: Environment): ConfigFile {
  const path = flags.config ?? env['SKERRY_CONFIG'];
  return path === undefined ? {} : readConfigFile(path);
}

function outputOf(flags: ConnectionFlags, env: Environment, file: ConfigFile): OutputFormat {
  return flags.output ?? parseOutput(env['SKERRY_OUTPUT'], 'SKERRY_OUTPUT') ?? file.output ?? 'table';
}

/** The dev cluster's directory: from the flag, else from the environment, else `./.skerry`. */
export function dataDirOf(flag: string | undefined, env: Environment): string {
  return flag ?? (env['SKERRY_DATA'] || defaultDataDir);
}

export function credentialsIn(env: Environment): CredentialSettings {
  return {
    tlsCa: env['SKERRY_TLS_CA'] ?? '',
    tlsCert: env['SKERRY_TLS_CERT'] ?? '',
    tlsKey: env['SKERRY_TLS_KEY'] ?? '',
    ...accessTokenIn(env),
  };
}

/** The certificate files that a dev cluster generated. All are empty if `dev` is null. */
export function credentialsFor(dev: DevState | null): CredentialSettings {
  const { ca = '', cert = '', key = '' } = dev?.tls ?? {};
  return { tlsCa: ca, tlsCert: cert, tlsKey: key };
}

function parseSwitch(value: string | undefined, where: string): boolean | undefined {
  if (value === undefined || value === '') return undefined;
  if (value === 'true' || value === '1') return true;
  if (value === 'false' || value === '0') return false;
  throw new CliError(`${where} must be true or false, not ${JSON.stringify(value)}`);
}

function listOrUndefined(text: string | undefined): string[] | undefined {
  const parts = splitList(text ?? '');
  return parts.length === 0 ? undefined : parts;
}

function requireSome(where: string, endpoints: readonly string[] | undefined): readonly string[] | undefined {
  if (endpoints?.length === 0) throw new CliError(`${where} must list at least one address`);
  return endpoints;
}

const otherClusterHint =
  '. Nothing was sent. To use another cluster, set --endpoint or SKERRY_ENDPOINTS, or set SKERRY_DATA to ' +
  'the directory of a dev cluster';

/** The image sets `SKERRY_DATA_FOLDER`, and a dev cluster is no remedy there. */
function localNode(env: Environment): string[] | undefined {
  if (!env['SKERRY_DATA_FOLDER'] || env['SKERRY_DATA'] || readRunningDevState(defaultDataDir) !== null)
    return undefined;
  const endpoint = localNodeEndpoint(env);
  if (endpoint !== null) return [endpoint];
  throw new CliError(
    'no endpoint is set. Nothing was sent. Set --endpoint or SKERRY_ENDPOINTS to the client address of a node, such as ws://127.0.0.1:7110',
  );
}

function devState(env: Environment): DevState {
  return requireRunningDevState(resolve(dataDirOf(undefined, env)), otherClusterHint);
}

/** Returns the dev cluster if all of `endpoints` belong to it, in any region, so that its certificates are used. */
function devStateWith(endpoints: readonly string[], env: Environment): DevState | null {
  const dev = readDevState(resolve(dataDirOf(undefined, env)));
  return endpoints.every((endpoint) => endpointsOf(regionsOf(dev)).includes(endpoint)) ? dev : null;
}

function regionsOf(dev: DevState | null): RegionEndpoints[] {
  return dev?.regions.map(({ name, nodes }) => ({ region: name, endpoints: nodes.map(({ client }) => client) })) ?? [];
}

/** `scheme` is suggested for an address that has none. */
function requireEndpoint(text: string, scheme: 'ws' | 'wss'): void {
  try {
    const { protocol } = new URL(text);
    if (protocol === 'ws:' || protocol === 'wss:') return;
  } catch {
    // The error is reported below.
  }
  const meant = text.replace(/^http/, 'ws').replace(/^(?!wss?:)/, `${scheme}://`);
  const isLikely = /^wss?:\/\/[^/\s]+:\d+\/?$/.test(meant);
  throw new CliError(
    `${withoutCredentials(text)} is not an endpoint; ${isLikely ? `use ${withoutCredentials(meant)}` : 'expected an address such as ws://127.0.0.1:7110'}`,
  );
}
