import { setTimeout as delay } from 'node:timers/promises';
import { assertPresent, parseQuantity, splitList, timerMsMax, unlimitedWait } from '@skerry/base';
import type { RegionCount, Client } from '@skerry/client';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { CliError, exitCode } from '@skerry/processes';
import type { Terminal } from '../base/terminal.ts';
import type { NodeAddresses } from '../cluster/admin.ts';
import type { CallOptions, Regions } from '../cluster/call-options.ts';
import type { ClientInvocation } from '../cluster/client-invocation.ts';
import type { Credentials } from '../cluster/credentials.ts';
import type { OutputFormat } from '../output/format.ts';
import { keyFromArgument } from '../output/key-text.ts';
import { explainIfUnsynchronized } from '../cluster/unsynchronized.ts';
import { inGroup, sharedGroups } from './help.ts';
import { originWarnings } from './origin-warnings.ts';
import { allEndpointsOf, homeRegionOf, resolveSettings, type ConnectionFlags, type Settings } from './settings.ts';
import { localTimeNotices } from './expiry-flags.ts';

export interface ConnectOptions extends Credentials {
  /**
   * Connects only to this node, instead of to the endpoints. The connection `via` verifies the node's identity and, if
   * possible, relays to it.
   */
  readonly node?: NodeAddresses & { readonly via: Client };
  /** The home region, which serves consistent calls. If null or absent, the region of the endpoints. */
  readonly home?: string | null;
  /** If false, consistent calls stay in the home region even while it is unreachable. Default true. */
  readonly failover?: boolean;
  /** How long to look for a reachable node. Default 5000. */
  readonly timeoutMs?: number;
  /** Called when the search for a node begins, after the client library has loaded. */
  readonly onSearch?: () => void;
  /** Receives the client's warnings. The default is {@link CliContext.warn}. */
  readonly onWarning?: ((message: string) => void) | undefined;
}

/** The state that all commands share. There is one per run of the program. */
export interface CliContext {
  /** The credentials for every connection. The running command sets them from its settings. */
  credentials?: Credentials;
  readonly terminal: Terminal;
  /** Prints a warning. The settings and the client share this function, so that only one of them warns about the endpoints. */
  readonly warn?: (message: string) => void;
  /**
   * Connects to the cluster. Rejects if no node can be reached. Once connected, calls retry the nodes that are down.
   */
  readonly connect: (endpoints: readonly string[], signal: AbortSignal, options?: ConnectOptions) => Promise<Client>;
  /** Ends the notices about long waits, for a command that reports its own waits from then on. */
  readonly endWaitNotices?: () => void;
  /** The exit code, set by the command that ran. */
  exit: number;
}

/**
 * Makes `body` the action of `command`. It receives the flags and the arguments, and its result becomes the exit code.
 * Commander parses the flags, so `Flags` must match the declared options.
 */
export function onRun<Flags extends object>(
  context: CliContext,
  command: Command,
  body: (flags: Flags, args: readonly string[]) => Promise<number> | number,
): Command {
  const notices = localTimeNotices(command);
  return command.action(async (): Promise<void> => {
    for (const notice of notices.splice(0)) context.terminal.err(notice);
    context.exit = await body(command.opts<Flags>(), unescapedArgs(command));
  });
}

/**
 * Returns the arguments. A leading key or prefix is unescaped, so that the output of `kv ls --keys-only` is valid
 * input.
 */
function unescapedArgs({ args, registeredArguments: [first] }: Command): readonly string[] {
  const [named, ...rest] = args;
  return named !== undefined && (first?.name() === 'key' || first?.name() === 'prefix')
    ? [keyFromArgument(named), ...rest]
    : args;
}

/** Adds the flags of {@link ConnectionFlags}. */
export function withConnection(command: Command): Command {
  return inGroup(withOutput(command), sharedGroups.connection, addConnectionOptions);
}

function addConnectionOptions(command: Command): void {
  command
    .option(
      '--endpoint <addresses>',
      'comma-separated node addresses (environment: SKERRY_ENDPOINTS; default: the dev cluster in SKERRY_DATA ' +
        'or ./.skerry)',
      collectList,
    )
    .option(
      '--cluster <name>',
      'reject nodes of a cluster with another name (environment: SKERRY_CLUSTER; default: accept any cluster)',
    )
    .option(
      '--home <region>',
      'home region, which serves consistent calls (environment: SKERRY_HOME; default: the first region of the profile, or the region of the endpoints)',
    )
    .addOption(new Option('--failover', 'fail over to another region when the home region is unreachable').hideHelp())
    .option(
      '--no-failover',
      'wait for an unreachable home region instead of failing over, except with --local (environment: ' +
        'SKERRY_FAILOVER=false)',
    )
    .option('--tls-ca <file>', 'PEM file of CA certificates to trust for wss:// endpoints (environment: SKERRY_TLS_CA)')
    .option('--tls-cert <file>', 'client certificate for mutual TLS (environment: SKERRY_TLS_CERT)')
    .option('--tls-key <file>', 'private key of the client certificate (environment: SKERRY_TLS_KEY)')
    .option(
      '--allow-plaintext',
      'accept a ws:// endpoint despite --tls-ca or --tls-cert; the token then travels in clear text (environment: ' +
        'SKERRY_ALLOW_PLAINTEXT=true)',
    )
    .option('--access-token <token>', 'access token to authenticate with (environment: SKERRY_ACCESS_TOKEN)')
    .option('--config <file>', 'JSON file of settings such as endpoints and tlsCa (environment: SKERRY_CONFIG)');
}

export function withOutput(command: Command): Command {
  return command.addOption(
    new Option('-o, --output <format>', 'output format (environment: SKERRY_OUTPUT; default: table)')
      .choices(['json', 'table'])
      .helpGroup(sharedGroups.general),
  );
}

export function withDeadline(command: Command): Command {
  return inGroup(command, sharedGroups.consistency, () =>
    command
      .option('--no-wait', 'time out after one second (blocking=false)')
      .option('--timeout <ms>', 'time out after this many milliseconds, or a duration such as 5s', parseDuration),
  );
}

export function withWaitRegions(command: Command): Command {
  return inGroup(command, sharedGroups.consistency, () =>
    command.option(
      '--wait-regions <count>',
      'wait for this many regions: a number, majority (of the voting regions) or all',
      (text) => parseRegionCount(text),
    ),
  );
}

/** Lets the command's `--wait-regions` accept `global`. */
export function withGlobal(command: Command): Command {
  const option = assertPresent(
    command.options.find(({ long }) => long === '--wait-regions'),
    '--wait-regions',
  );
  option.description += '; global makes the call linearizable across all regions';
  option.argParser((text: string) => (text === 'global' ? text : parseRegionCount(text, 'majority, all, global')));
  return command;
}

function parseRegionCount(text: string, names = 'majority, all'): RegionCount {
  if (text === 'global')
    throw new InvalidArgumentError('Only kv get, kv set, kv del, kv swap and kv txn can be global.');
  if (text === 'majority' || text === 'all') return text;
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text);
  throw new InvalidArgumentError(`It must be ${names} or a positive integer.`);
}

export interface DeadlineFlags<R extends Regions = RegionCount> {
  readonly waitRegions?: R;
  readonly wait: boolean;
  readonly timeout?: number;
}

/** Call options for the deadline flags; the user's interrupt aborts the call. */
export function callOptions<R extends Regions = RegionCount>(
  flags: DeadlineFlags<R>,
  terminal: Terminal,
): CallOptions<NoInfer<R>> {
  const signal = terminal.interrupted;
  const regions = flags.waitRegions === undefined ? {} : { regions: flags.waitRegions };
  if (flags.timeout !== undefined) return { blocking: false, timeoutMs: flags.timeout, signal, ...regions };
  return { ...(flags.wait ? unlimitedWait : { blocking: false }), signal, ...regions };
}

/** Like {@link callOptions}, for one read or write of keys, which has the client's default timeout (I39). */
export function keyCallOptions<R extends Regions = RegionCount>(
  flags: DeadlineFlags<R>,
  terminal: Terminal,
): CallOptions<NoInfer<R>> {
  return callOptions(flags.wait ? { timeout: 30_000, ...flags } : flags, terminal);
}

/** Like {@link callOptions}, for the calls that never wait for other regions. */
export function waitOptions(flags: DeadlineFlags, terminal: Terminal): Omit<CallOptions, 'regions'> {
  const { regions: _, ...options } = callOptions(flags, terminal);
  return options;
}

/** The connection and output settings of a command that calls a cluster. */
export interface Invocation extends ClientInvocation {
  readonly terminal: Terminal;
  readonly output: OutputFormat;
  /** The home region that a flag, the environment or the configuration file names. */
  readonly home: string | null;
  /** See {@link Settings.isDevCluster}. */
  readonly isDevCluster?: boolean;
}

const connectAgainMs = 250;

type TimedFlags = ConnectionFlags & Partial<DeadlineFlags<Regions>>;
type InvocationBody<Flags> = (invocation: Invocation, flags: Flags, args: readonly string[]) => Promise<number>;

/**
 * Like {@link onRun}, with a connection that is closed afterwards. `--timeout` covers connecting and the call together.
 */
export function onInvocation<Flags extends ConnectionFlags>(
  context: CliContext,
  command: Command,
  body: InvocationBody<Flags>,
): Command {
  return onRun<Flags>(context, command, (flags, args) =>
    runInvocation(context, flags, (invocation, connectMs) =>
      body(invocation, { ...flags, ...remainingTimeout(flags, connectMs) }, args),
    ),
  );
}

/** Like {@link onInvocation}, for a command that makes many calls. Connecting and each call get the full `--timeout`. */
export function onLongInvocation<Flags extends ConnectionFlags>(
  context: CliContext,
  command: Command,
  body: InvocationBody<Flags>,
): Command {
  return onRun<Flags>(context, command, (flags, args) =>
    runInvocation(context, flags, (invocation) => body(invocation, flags, args)),
  );
}

/** Like {@link onInvocation}, but keeps trying while no node can be reached, as when the cluster is starting. */
export function onRetryingInvocation<Flags extends ConnectionFlags>(
  context: CliContext,
  command: Command,
  body: InvocationBody<Flags>,
): Command {
  return onRun<Flags>(context, command, (flags, args) =>
    runRetryingInvocation(context, flags, (invocation, left) => body(invocation, left, args)),
  );
}

/** Like {@link onRetryingInvocation} if `--timeout` limits the wait, and like {@link onInvocation} otherwise. */
export function onInvocationUntilTimeout<Flags extends TimedFlags>(
  context: CliContext,
  command: Command,
  body: InvocationBody<Flags>,
): Command {
  return onRun<Flags>(context, command, (flags, args) =>
    flags.timeout === undefined
      ? runInvocation(context, flags, (invocation) => body(invocation, flags, args))
      : runRetryingInvocation(context, flags, (invocation, left) => body(invocation, left, args)),
  );
}

async function runRetryingInvocation<Flags extends ConnectionFlags>(
  context: CliContext,
  flags: Flags,
  body: (invocation: Invocation, left: Flags) => Promise<number>,
): Promise<number> {
  const { terminal } = context;
  const startMs = performance.now();
  const leftFlags = (): Flags & TimedFlags => ({ ...flags, ...remainingTimeout(flags, performance.now() - startMs) });
  for (let attempt = 0; ; attempt++) {
    try {
      return await runInvocation(context, leftFlags(), (invocation) => body(invocation, leftFlags()));
    } catch (error) {
      const { code, message } = error as Error & { readonly code?: unknown };
      if (code !== 'NO_ENDPOINT') throw error;
      if ((leftFlags().timeout ?? Infinity) <= connectAgainMs)
        throw new CliError(`timed out while waiting: ${message}`, exitCode.timeout);
      if (attempt === 0) terminal.err(`Waiting: ${message}\n`);
      await delay(connectAgainMs, undefined, { signal: terminal.interrupted });
    }
  }
}

/** Resolves the settings of the running command, whose credentials then apply to all its connections. */
export function settingsOf(context: CliContext, flags: ConnectionFlags): Settings {
  const { env, interrupted } = context.terminal;
  const settings = resolveSettings(flags, env, { interrupted, warn: context.warn });
  context.credentials = settings.credentials;
  return settings;
}

/** Connects, runs `body`, and closes the connection. Connecting gets the full `--timeout`. */
export async function runInvocation(
  context: CliContext,
  flags: TimedFlags,
  body: (invocation: Invocation, connectMs: number) => Promise<number>,
): Promise<number> {
  const { terminal } = context;
  const settings = settingsOf(context, flags);
  const { home, output, isDevCluster } = settings;
  let startedMs = performance.now();
  const onSearch = (): void => {
    startedMs = performance.now();
  };
  const bound = flags.timeout === undefined ? {} : { timeoutMs: flags.timeout };
  const { endpoints, ...route } = routeOf(settings);
  const db = await context.connect(endpoints, terminal.interrupted, {
    ...route,
    onSearch,
    ...bound,
  });
  const checkOrigin = originWarnings(db, terminal, { isGlobal: flags.waitRegions === 'global' });
  try {
    const code = await body({ db, checkOrigin, terminal, output, home, isDevCluster }, performance.now() - startedMs);
    if (code === exitCode.timeout) await explainIfUnsynchronized(db, terminal);
    return code;
  } catch (error) {
    if (error instanceof CliError && error.code === exitCode.timeout) await explainIfUnsynchronized(db, terminal);
    throw error;
  } finally {
    await db.close({ force: true });
  }
}

/** The endpoints to connect to, and the region to stay in. */
export function routeOf(settings: Settings): Pick<Settings, 'endpoints' | 'home' | 'failover'> {
  const { endpoints, failover } = settings;
  // An unreachable region cannot announce the other regions, so add their endpoints here. Set the home region
  // explicitly, so that it remains the first region even then.
  return { endpoints: failover ? allEndpointsOf(settings) : endpoints, home: homeRegionOf(settings), failover };
}

/** Returns the `timeout` flag reduced by `passedMs`. Less than 10 ms is ignored. */
export function remainingTimeout({ timeout }: TimedFlags, passedMs: number): Partial<DeadlineFlags> {
  return timeout === undefined || passedMs < 10 ? {} : { timeout: Math.max(1, Math.ceil(timeout - passedMs)) };
}

/** A cursor, a receipt or a ticket, without the white space that a file or a copy adds. */
export function parseHandle(text: string): string {
  return text.trim();
}

/** Collects the values of a repeatable flag. */
export function collect(text: string, before: readonly string[] = []): string[] {
  return [...before, text];
}

/** Parses an integer of at least 1. */
export function parseCount(text: string): number {
  return parseInteger(text, 1);
}

/** Parses an integer of at least 0. */
export function parseIndex(text: string): number {
  return parseInteger(text, 0);
}

/** Milliseconds, from a number or a duration such as `5s`. */
export function parseDuration(text: string): number {
  return parsePositive('duration', text);
}

/** A duration for a single timer, such as a polling interval. */
export function parseDelay(text: string): number {
  const ms = parseDuration(text);
  if (ms > timerMsMax) throw new InvalidArgumentError(`It must be at most ${timerMsMax} ms.`);
  return ms;
}

/** Bytes, from a number or a size such as `1MiB`. */
export function parseSize(text: string): number {
  return parsePositive('size', text);
}

function parsePositive(kind: 'duration' | 'size', text: string): number {
  let value: number;
  try {
    value = parseQuantity(kind, text);
  } catch (error) {
    throw new InvalidArgumentError(`It ${(error as Error).message}.`);
  }
  if (Number.isSafeInteger(value) && value >= 1) return value;
  throw new InvalidArgumentError(`It must be an integer of at least 1 ${kind === 'size' ? 'byte' : 'ms'}.`);
}

function parseInteger(text: string, min: number): number {
  const value = Number(text);
  if (/^\d+$/.test(text) && Number.isSafeInteger(value) && value >= min) return value;
  throw new InvalidArgumentError(`It must be an integer of at least ${min}.`);
}

/** Collects the comma-separated values of a repeatable flag. */
export function collectList(text: string, before: readonly string[] | undefined): string[] {
  return [...(before ?? []), ...splitList(text)];
}
