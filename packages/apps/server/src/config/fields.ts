import { isHttpUrl, isName, isSocketUrl } from '@skerry/base';
import { defaultDirectLinkLimits, type DirectLinkLimits } from '@skerry/link-direct';
import { defaultLimits, defaultTiming, type NodeLimits, type NodeTiming } from '@skerry/replica';
import { isProxyUrl } from '@skerry/sockets';
import { z } from 'zod';
import { defaultClientLimits, type ClientLimits } from '@skerry/node';
import { clusterVersionSchema } from './cluster-version.ts';
import { auditPrefixProblem, credentialsProblem, refusing, tokenProblem } from './refusals.ts';
import { dashed, environmentName, type ConfigFieldKind } from './text.ts';
import { defaultPeerLimits, type PeerLimits } from './limits.ts';
import { readOrigin } from '../network/origins.ts';

/** The reference of 0.8 lists this limit, so a settings file may contain it. */
const limitsWithoutEffect: { readonly runsBytesMax: number } = { runsBytesMax: 8 * 1_024 * 1_024 };

/** A node of the same region, and the address of its peer port. */
export interface PeerAddress {
  readonly node: string;
  /** `ws://host:port` */
  readonly peerUrl: string;
}

/** Another region, and the peer addresses of some of its nodes. */
export interface RegionAddress {
  readonly region: string;
  /** Each URL has the form `ws://host:port`. If the list is empty, the other region's nodes connect to this node. */
  readonly urls: readonly string[];
}

export type LinkKind = 'direct' | 'nats';

export type LogLevel = 'trace' | 'debug' | 'info' | 'warn' | 'error' | 'fatal' | 'silent';

/** All settings of a node, built and validated by {@link loadConfig}. {@link fields} describes each setting. */
export interface ServerConfig {
  readonly node: string;
  readonly region: string;
  readonly cluster: string;
  readonly dataFolder: string;
  readonly partitions: number;
  readonly replication: number;
  readonly zone: string | null;
  readonly weight: number;
  readonly host: string;
  readonly clientPort: number;
  readonly peerPort: number;
  readonly adminPort: number;
  readonly etcdPort: number | null;
  readonly consulPort: number | null;
  readonly staleReadPrefixes: readonly string[];
  readonly peers: readonly PeerAddress[];
  readonly bootstrap: readonly string[];
  readonly join: boolean;
  readonly autoJoin: boolean;
  readonly history: boolean;
  readonly clusterVersion: string | null;
  readonly regions: readonly RegionAddress[];
  readonly voting: boolean;
  readonly link: LinkKind;
  readonly natsServers: readonly string[];
  readonly natsCredentialsFile: string | null;
  readonly natsStreamBytesMax: number;
  readonly advertiseClientUrl: string | null;
  readonly advertisePeerUrl: string | null;
  readonly advertiseAdminUrl: string | null;
  readonly advertiseEtcdUrl: string | null;
  readonly allowedOrigins: readonly string[];
  readonly tlsCa: string | null;
  readonly tlsCert: string | null;
  readonly tlsKey: string | null;
  readonly tlsClients: boolean;
  readonly bootstrapToken: string | null;
  readonly openRequestsPerSecond: number | null;
  readonly secure: boolean;
  readonly tlsProxy: boolean;
  readonly insecure: boolean;
  readonly allowPlaintext: boolean;
  readonly issuerProxy: string | null;
  readonly issuerProxyBypass: readonly string[];
  readonly auditPrefixes: readonly string[];
  readonly logLevel: LogLevel;
  readonly logBufferBytes: number;
  readonly timing: NodeTiming;
  readonly limits: NodeLimits & typeof limitsWithoutEffect;
  readonly clientLimits: ClientLimits;
  readonly peerLimits: PeerLimits;
  readonly linkLimits: DirectLinkLimits;
  readonly journalFileBytes: number;
  readonly scrubIntervalMs: number;
  readonly applyCpuMsMax: number;
  readonly stopMsMax: number;
  readonly stopWaitMsMax: number;
  readonly unsafeFaultInjection: boolean;
}

interface ConfigField {
  readonly kind: ConfigFieldKind;
  readonly schema: z.ZodType;
  readonly description: string;
  /** The default that `--help` shows. Null if the setting is required or has no default. */
  readonly default: string | null;
  /** True if a running node applies a new value when it reloads its settings. */
  readonly reloads: boolean;
  /** False for an internal tuning value, which `--help` and the reference omit, and which any release may change. */
  readonly isListed: boolean;
  /** For a group of overrides: its members, each with its default. */
  readonly parts: readonly ConfigPart[];
}

interface ConfigPart {
  readonly name: string;
  readonly default: number;
  readonly reloads: boolean;
}

const name = z.string().refine(isName, {
  // The quotes reveal a trailing space or a full-width letter.
  error: ({ input }) =>
    `must be 1 to 64 characters from A-Z a-z 0-9 . _ - and start and end with a letter or digit, not ${JSON.stringify(input)}`,
});
const port = z.int().min(0).max(65_535);
const webSocketUrl = z
  .url({ protocol: /^wss?$/, error: 'must be a ws:// or wss:// address', abort: true })
  .refine(isSocketUrl, 'must be a ws:// or wss:// address of at most 1024 characters, without #');
const natsUrl = z.url({ protocol: /^(nats|tls)$/, error: 'must be a nats:// or tls:// address' });
const webUrl = z
  .url({ protocol: /^https?$/, error: 'must be an http:// or https:// address', abort: true })
  .refine(isHttpUrl, 'must have at most 1024 characters');
const file = z.string().min(1).nullable();
const originSchema = z.string().transform((text, context) => {
  const origin = readOrigin(text);
  if (origin === null)
    context.addIssue({ code: 'custom', message: 'must be an origin such as https://app.example.com, or *' });
  return origin;
});
const logLevels = ['trace', 'debug', 'info', 'warn', 'error', 'fatal', 'silent'] as const;

/**
 * A group of positive integers that can be overridden by name. Unknown names are rejected. `fixed` lists the members
 * that need a restart.
 */
function overrides<Defaults extends { readonly [Name in keyof Defaults]: number }>(
  defaults: Defaults,
  description: string,
  fixed: 'all' | readonly (keyof Defaults)[],
): ConfigField {
  const parts = Object.entries<number>(defaults).map(([part, value]) => ({
    name: part,
    default: value,
    reloads: fixed !== 'all' && !fixed.includes(part as keyof Defaults),
  }));
  const shape = Object.fromEntries(
    parts.map((part) => [part.name, z.int().min(Math.min(1, part.default)).default(part.default)]),
  );
  const schema = z.strictObject(shape).prefault({});
  return { kind: 'overrides', schema, description, default: null, reloads: false, isListed: true, parts };
}

function required(kind: ConfigFieldKind, schema: z.ZodType, description: string): ConfigField {
  return { kind, schema, description, default: null, reloads: false, isListed: true, parts: [] };
}

function optional(kind: ConfigFieldKind, schema: z.ZodType, value: unknown, description: string): ConfigField {
  const shown =
    value === null
      ? null
      : Array.isArray(value)
        ? value.join(',')
        : typeof value === 'string'
          ? value
          : JSON.stringify(value);
  return {
    kind,
    schema: schema.default(value),
    description,
    default: shown,
    reloads: false,
    isListed: true,
    parts: [],
  };
}

function reloadable(field: ConfigField): ConfigField {
  return { ...field, reloads: true };
}

function unlisted(field: ConfigField): ConfigField {
  return { ...field, isListed: false };
}

export const defaultClusterName = 'skerry';

export const fields: { readonly [Name in keyof ServerConfig]: ConfigField } = {
  node: required('text', name, 'Name of this node, unique within its region.'),
  region: required('text', name, 'Name of the region (datacenter) that this node belongs to.'),
  cluster: optional(
    'text',
    name,
    defaultClusterName,
    'Name of the cluster, which should be unique. Nodes and clients that specify another name are rejected.',
  ),
  dataFolder: required('text', z.string().min(1), 'Data directory of this node, created if it does not exist.'),
  partitions: optional(
    'number',
    z.int().min(1).max(1_024),
    1,
    'Initial number of partitions (Raft groups). Must be the same on every node in every region, and stays unchanged after a split.',
  ),
  replication: optional(
    'number',
    z.int().min(0).max(100),
    0,
    'Replication factor: replicas per partition in this region, or 0 for one on every node. A change takes effect once all nodes have the same value.',
  ),
  zone: optional(
    'text',
    name.nullable(),
    null,
    'Failure domain of this node, such as a rack. With replication set, the replicas of a partition are spread across zones.',
  ),
  weight: optional(
    'number',
    z.number().min(0.1).max(10),
    1,
    'Relative share of replicas placed on this node when replication is set, from 0.1 to 10.',
  ),
  host: optional(
    'text',
    z.string().min(1),
    '127.0.0.1',
    'Address to listen on. It applies to all ports. Beyond loopback, the node needs TLS and access control, or insecure.',
  ),
  clientPort: optional('number', port, 7_110, 'Port for clients and the HTTP API; 0 picks a free port.'),
  peerPort: optional('number', port, 7_111, 'Port for other nodes and regions; 0 picks a free port.'),
  adminPort: optional(
    'number',
    port,
    7_112,
    'Port for health checks, metrics, the console and administration; 0 picks a free port.',
  ),
  etcdPort: optional(
    'number',
    port.nullable(),
    null,
    'Port for the etcd v3 API; off if unset, and 0 picks a free port.',
  ),
  consulPort: optional(
    'number',
    port.nullable(),
    null,
    'Port for the Consul API; off if unset, and 0 picks a free port.',
  ),
  staleReadPrefixes: reloadable(
    optional(
      'list',
      z.array(z.string()),
      [],
      'Key prefixes under which etcd and Consul reads use the local copy when there is no quorum.',
    ),
  ),
  peers: optional(
    'peers',
    z.array(z.strictObject({ node: name, peerUrl: webSocketUrl })),
    [],
    'Seed nodes in this region, as node=ws://host:port. The node discovers other members through them.',
  ),
  bootstrap: optional(
    'list',
    z.array(name),
    [],
    'Names of the initial voters of a new region. Use the same list on each voter.',
  ),
  join: optional(
    'boolean',
    z.boolean(),
    false,
    'Join an existing region instead of creating one. Add the node with skerry member add.',
  ),
  autoJoin: optional(
    'boolean',
    z.boolean(),
    false,
    'A node without data joins its existing region, or is rebuilt, once every partition has a healthy majority. Set it on all nodes.',
  ),
  history: optional(
    'boolean',
    z.boolean(),
    true,
    'A new region records history. In an existing region, use skerry history enable or disable.',
  ),
  clusterVersion: optional(
    'text',
    clusterVersionSchema.nullable(),
    null,
    'Cluster version at which a new region starts and stays until skerry upgrade finalize. If unset, it starts at the previous release, and finalizes by itself once all regions are known to be new.',
  ),
  regions: optional(
    'regions',
    z.array(z.strictObject({ region: name, urls: z.array(webSocketUrl).max(64) })),
    [],
    'Other regions and some of their peer addresses, as region=ws://host:port|ws://host:port.',
  ),
  voting: optional(
    'boolean',
    z.boolean(),
    true,
    'Whether this region counts for majorities and global locks. Use the same value on all its nodes. The command skerry region set-voting overrides it.',
  ),
  link: optional(
    'text',
    z.enum(['direct', 'nats']),
    'direct',
    'Transport for replication between regions: direct (WebSockets) or nats (JetStream).',
  ),
  natsServers: optional(
    'list',
    z.array(natsUrl.superRefine(refusing(credentialsProblem))),
    [],
    'NATS servers, as nats://host:port or tls://host:port. Required when link is nats. The node uses one at a time.',
  ),
  natsCredentialsFile: optional(
    'text',
    // Paths appear in logs and in --print-config, so a secret in place of the path must not be accepted.
    file.refine(
      (path) => !/S[UAO][A-Z2-7]{50}|eyJ[\w-]+\.eyJ/.test(path ?? ''),
      'must be the path of a file, not its contents',
    ),
    null,
    'NATS credentials file (.creds), or a file with an NKey seed. The node reads it again for each connection.',
  ),
  natsStreamBytesMax: optional(
    'number',
    z.int().min(1_024 * 1_024),
    1_024 * 1_024 * 1_024,
    "JetStream storage that this region's stream reserves. Use the same value on all its nodes. A node resizes the stream when it connects.",
  ),
  advertiseClientUrl: optional(
    'text',
    webSocketUrl.nullable(),
    null,
    'URL that clients use to reach this node. Defaults to the listen address.',
  ),
  advertisePeerUrl: optional(
    'text',
    webSocketUrl.nullable(),
    null,
    'URL that other nodes use to reach this node. Defaults to the listen address.',
  ),
  advertiseAdminUrl: optional(
    'text',
    webUrl.nullable(),
    null,
    'URL of the admin port. Defaults to the listen address. All three URLs are required when host is 0.0.0.0 or ::.',
  ),
  advertiseEtcdUrl: optional(
    'text',
    webUrl.nullable(),
    null,
    "URL that etcd's member list reports for this node. Defaults to the host of the client URL, with etcdPort.",
  ),
  allowedOrigins: reloadable(
    optional(
      'list',
      z.array(originSchema),
      [],
      'Additional browser origins to allow (CORS), as https://host, or * for all. Localhost origins are allowed automatically unless TLS, bootstrapToken, secure or tlsProxy is set.',
    ),
  ),
  tlsCa: optional(
    'text',
    file,
    null,
    'PEM file of trusted CA certificates. With tlsCert and tlsKey, enables TLS on all ports and mutual TLS between nodes.',
  ),
  tlsCert: optional('text', file, null, 'PEM file with the node certificate (see skerry certs create).'),
  tlsKey: optional('text', file, null, 'PEM file with the unencrypted private key of the node.'),
  tlsClients: optional(
    'boolean',
    z.boolean(),
    false,
    'Require a client certificate signed by a CA in tlsCa on the client, etcd and Consul ports (mutual TLS).',
  ),
  bootstrapToken: reloadable(
    optional(
      'text',
      z.string().trim().superRefine(refusing(tokenProblem)).nullable(),
      null,
      'Administrator token of at least 16 characters, used to create other tokens. Setting it enables access control.',
    ),
  ),
  openRequestsPerSecond: reloadable(
    optional(
      'number',
      z.int().min(1).nullable(),
      null,
      'Rate limit for all callers of this node combined while access control is off. Unlimited if unset.',
    ),
  ),
  secure: optional(
    'boolean',
    z.boolean(),
    false,
    'Always require an access token, even before the node has any access rules.',
  ),
  tlsProxy: optional(
    'boolean',
    z.boolean(),
    false,
    'A proxy ends TLS, so listen beyond loopback without TLS, and always require an access token. The peer port checks no tokens, so only nodes may reach it.',
  ),
  insecure: optional(
    'boolean',
    z.boolean(),
    false,
    'Listen beyond loopback without TLS or without access control. Anyone who can connect may then read, change and delete all data.',
  ),
  allowPlaintext: optional(
    'boolean',
    z.boolean(),
    false,
    'Advertise, relay to and use addresses without TLS although the node or its caller uses TLS. Tokens and data then travel in clear text.',
  ),
  issuerProxy: reloadable(
    optional(
      'text',
      z
        .string()
        .refine(
          isProxyUrl,
          'must be an http:// or https:// address without a path; percent-encode a user and a password',
        )
        .superRefine(refusing(credentialsProblem))
        .nullable(),
      null,
      'Outbound proxy for fetching the signing keys of issuers, as http://[user:password@]host:port. The node ignores HTTPS_PROXY.',
    ),
  ),
  issuerProxyBypass: reloadable(
    optional(
      'list',
      z.array(z.string()),
      [],
      'Domains, IP addresses and CIDR blocks that the node reaches without issuerProxy, as in NO_PROXY. Loopback never uses the proxy.',
    ),
  ),
  auditPrefixes: reloadable(
    optional(
      'list',
      z.array(z.string().superRefine(refusing(auditPrefixProblem))),
      [],
      'Key prefixes whose requests are recorded in the audit log.',
    ),
  ),
  logLevel: reloadable(
    optional('text', z.enum(logLevels), 'info', 'One of trace, debug, info, warn, error, fatal or silent.'),
  ),
  logBufferBytes: optional(
    'number',
    z.int().min(1),
    4 * 1_024 * 1_024,
    'Log output buffered for a slow reader. Further lines are dropped.',
  ),
  timing: overrides(defaultTiming, 'Timeouts and intervals, as name=number pairs.', 'all'),
  limits: overrides(
    { ...defaultLimits, ...limitsWithoutEffect },
    'Size, queue and retention limits, as name=number pairs.',
    ['keyBytesMax', 'valueBytesMax', 'batchBytesMax', 'uncommittedBytesMax', 'runsBytesMax'],
  ),
  clientLimits: overrides(defaultClientLimits, 'Limits for client connections, as name=number pairs.', [
    'frameBytesMax',
    'httpUnreadMs',
    'httpJsonBytesMax',
    'idempotencyKeepMs',
    'documentWorkMsMax',
    'documentMemoryBytesMax',
    'validationWorkMsMax',
    'validationParseMsMax',
    'validationMemoryBytesMax',
  ]),
  peerLimits: unlisted(
    overrides(defaultPeerLimits, 'Limits for connections within a region, as name=number pairs.', ['frameBytesMax']),
  ),
  linkLimits: unlisted(
    overrides(defaultDirectLinkLimits, 'Limits for direct links between regions, as name=number pairs.', 'all'),
  ),
  journalFileBytes: unlisted(
    optional(
      'number',
      z
        .int()
        .min(64 * 1_024)
        .max(256 * 1_024 * 1_024),
      8 * 1_024 * 1_024,
      'Size of each journal (write-ahead log) file. Up to six are kept on disk, and five in memory.',
    ),
  ),
  scrubIntervalMs: optional(
    'number',
    z.int().min(0),
    6 * 3_600_000,
    'Interval between scans of all stored records, which verify checksums and compare replicas; 0 disables them.',
  ),
  applyCpuMsMax: optional(
    'number',
    z.int().refine((ms) => ms === 0 || ms >= 100, 'must be 0 or at least 100'),
    20_000,
    'CPU time after which a log entry that has not finished applying ends the process; 0 disables this watchdog.',
  ),
  stopWaitMsMax: optional(
    'number',
    z.int().min(0),
    0,
    'How long a node keeps serving after SIGTERM while a partition would lose its quorum without it.',
  ),
  stopMsMax: reloadable(
    optional(
      'number',
      z.int().min(1),
      3_000,
      'Time that a graceful shutdown may take to transfer leadership and finish requests.',
    ),
  ),
  unsafeFaultInjection: optional(
    'boolean',
    z.boolean(),
    false,
    'Allow callers of the admin port to disconnect this node from others. Only for tests and demos.',
  ),
};

export interface ConfigDescription extends Omit<ConfigField, 'schema'> {
  readonly field: keyof ServerConfig;
  /** For example `--client-port`. */
  readonly flag: string;
  /** For example `SKERRY_CLIENT_PORT`. */
  readonly environment: string;
}

/** Describes all settings, for `--help` and the documentation. */
export function describeConfig(): ConfigDescription[] {
  return Object.entries(fields).map(([field, { schema: _, ...described }]) => ({
    ...described,
    field: field as keyof ServerConfig,
    flag: `--${dashed(field, '-')}`,
    environment: environmentName(field),
    default: described.default === '' ? null : described.default,
  }));
}
