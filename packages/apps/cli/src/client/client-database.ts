import { connect, SkerryError, type Client, type ClientTls, type Form, type Response } from '@skerry/client';
import { getLastLog, lock } from '@skerry/recipes';
import { currentToken } from '@skerry/sockets';
import { CliError, exitCode } from '@skerry/processes';
import { timeoutSignal } from '../base/timeout-signal.ts';
import { locate } from '../cluster/admin.ts';
import type {
  CallOptions,
  Database,
  DeleteResult,
  KeyResult,
  ReceiptResult,
  WatchBatch,
  WatchTarget,
  WriteOptions,
} from '../cluster/database.ts';
import type { CliContext, ConnectOptions } from '../session/command.ts';
import { cliType } from '../types/registry.ts';

/** The longest time that a command tries to reach a node. */
const connectTimeoutMsMax = 5_000;

/** Lets the client's own timeout fire first, because its error has more detail. */
const connectGraceMs = 20;

/** Opens a connection of `@skerry/client` for the commands. */
export const connectDatabase: CliContext['connect'] = async (given, signal, options = {}) => {
  const { node } = options;
  // The client would report a login that has expired only as a failed connection.
  await currentToken(options.accessToken);
  const endpoints = node === undefined ? given : [await socketUrlOf(node, options, signal)];
  const { home = null, failover = true, timeoutMs = Infinity } = options;
  options.onSearch?.();
  const region = home === null ? {} : { region: home };
  const connectTimeoutMs = Math.min(timeoutMs, connectTimeoutMsMax);
  // A copy would lose the getters that read renewed certificates.
  const tls = options.tls === undefined ? {} : { tls: options.tls as ClientTls };
  const token = options.accessToken === undefined ? {} : { accessToken: options.accessToken };
  const named = options.cluster === undefined ? {} : { cluster: options.cluster };
  const common = {
    ...named,
    endpoints,
    connectTimeoutMs,
    discover: node === undefined,
    failover,
    ...region,
    ...tls,
    ...token,
  };
  const open = async (until: AbortSignal): Promise<Database> => {
    const client = await connect({ ...common, signal: until });
    if (!common.discover || !isTunneled(client, endpoints)) return databaseOf(client, options);
    await client.close();
    return databaseOf(await connect({ ...common, discover: false, signal: until }), options);
  };
  if (timeoutMs > connectTimeoutMsMax) return open(signal);
  // The first node may respond in time while the rest of the connection setup does not.
  const late = AbortSignal.timeout(timeoutMs + connectGraceMs);
  try {
    return await open(AbortSignal.any([signal, late]));
  } catch (error) {
    const isLate = late.aborted && !signal.aborted;
    // A refusal has a detail, and is reported as it is. No response at all is a timeout.
    const isSilent = error instanceof SkerryError && error.code === 'NO_ENDPOINT' && error.detail === '';
    if (!isLate && !isSilent) throw error;
    throw new CliError(`timeout: no node responded within ${timeoutMs} ms; nothing was sent`, exitCode.timeout);
  }
};

/**
 * Whether the node advertises a loopback address, but was reached at another port. The addresses that it announces may then be those of
 * another machine, and lead to a local cluster with the same names.
 */
function isTunneled({ connection, members }: Client, endpoints: readonly string[]): boolean {
  const advertised = members.find(({ node }) => node === connection?.node)?.clientUrl ?? '';
  if (
    !URL.canParse(advertised) ||
    !endpoints.some((given) => URL.canParse(given) && new URL(given).href === connection?.url)
  )
    return false;
  const { hostname, port } = new URL(advertised);
  return /^(localhost|127\.[\d.]+|\[::1\])$/.test(hostname) && port !== new URL(connection?.url ?? '').port;
}

async function socketUrlOf(
  { via, ...node }: NonNullable<ConnectOptions['node']>,
  { tls, accessToken }: ConnectOptions,
  signal: AbortSignal,
): Promise<string> {
  const located = await locate(node, { db: via, signal, credentials: { tls, accessToken } });
  if ('problem' in located) throw new CliError(located.problem);
  return located.socketUrl;
}

function databaseOf(client: Client, { onAway, onBehind }: ConnectOptions): Database {
  const bytes = { as: 'bytes' as const };
  const noted = <Result extends { readonly region?: string | null | undefined }>(result: Result): Result => {
    const { region } = result;
    if (typeof region === 'string' && region !== client.home)
      onAway?.(
        region,
        client.home,
        client.knownRegions.map((known) => known.region),
      );
    if ('behind' in result && result.behind === true) onBehind?.();
    return result;
  };
  return {
    client,
    get: async (key, options) => keyResult(noted(await client.get(key, { ...options, ...bytes }))),
    set: async (key, value, options) => keyResult(noted(await client.set(key, value, options))),
    setWithFlags: async (key, register, options) =>
      noted(await client.txn({ then: [{ set: key, ...register }] }, options)).valid,
    delete: async (key, options) => noted(await deleteKey(client, key, options)),
    createTogether: async (values, options) => {
      const { timeout, outcome, succeeded, region } = await client.txn(
        {
          if: values.map(({ key }) => ({ key, version: null })),
          then: values.map(({ key, value, flags }) => ({ set: key, value, ...(flags !== undefined && { flags }) })),
        },
        options,
      );
      return noted({ valid: outcome === 'applied' && succeeded, timeout, region });
    },
    swap: async (key, { newValue, oldValue }, options) =>
      keyResult(noted(await client.swap(key, newValue, oldValue, options))),
    deletePrefix: async (prefix, options) => noted(await client.deletePrefix(prefix, { ...options, all: true })),
    read: async (key, type, options) => noted(await (await cliType(type)).read(client, key, options)),
    update: async (key, change, options) =>
      noted(await (await cliType(change.type)).update(client, { key, change }, options)),
    list: async (prefix, options) => noted(await client.list(prefix, { ...options, ...bytes })),
    watch: async function* (target, signal) {
      for await (const batch of watch(client, target, signal)) yield noted(batch);
    },
    receipt: (receipt, options) => askReceipt(client, receipt, options),
    resolve: async (ticket, options) => {
      const undecided: KeyResult = {
        valid: false,
        timeout: true,
        value: null,
        version: null,
        outcome: 'undecided',
        ticket,
        region: null,
      };
      return withinDeadline(options, async (signal) => keyResult(await client.resolve(ticket, { signal })), undecided);
    },
    conflicts: async (prefix, options) => noted(await client.conflicts(prefix, { ...options, ...bytes })),
    history: {
      list: async (key, options) => noted(await client.history(key, { ...options, ...bytes })),
      diff: async (key, options) => noted(await client.diff(key, { ...options, ...bytes })),
      rollback: (key, options) => client.rollback(key, { ...options, ...bytes }),
      purge: (key, options) => client.purge(key, options),
      status: (options) => client.historyStatus(options),
      setEnabled: (enabled, options) => client.setHistory(enabled, options),
    },
    validate: (values, options) => client.validate(values, options),
    status: (options) => client.status(options),
    region: () => client.connection?.region ?? null,
    home: () => client.home,
    cluster: () => client.connection?.cluster ?? null,
    endpoint: () => client.connection?.url ?? null,
    members: async () => {
      noted({ region: client.connection?.region ?? null });
      return client.members;
    },
    changeMembers: (change) => client.changeMembers(change),
    transferLeadership: (target) => client.transferLeadership(target),
    regions: (options) => client.regions(options),
    addRegion: (region, urls, options) => client.addRegion(region, urls, options),
    evictRegion: (region, options) => client.evictRegion(region, options),
    removeRegion: (region, options) => client.removeRegion(region, options),
    votingRegions: (options) => client.voters(options),
    lockRegions: (options) => client.lockRegions(options),
    setLockRegion: (prefix, region, options) => client.setLockRegion(prefix, region, options),
    changeRules: (options) => client.changeRules(options),
    setChangeRule: async (rule, options) => noted(await client.setChangeRule(rule, options)),
    deleteChangeRule: async (rule, options) => noted(await client.deleteChangeRule(rule, options)),
    setVoting: (region, voting, options) => client.setVoting(region, voting, options),
    forceVoters: (region, options) => client.forceVoters(region, options),
    replicated: async (options) => noted(await client.replicated(options)),
    splitPartitions: (count, options) => client.splitPartitions(count, options),
    lock: (name, options) => lock(client, name, options),
    getLastLog: (server, rawLogs, signal) => getLastLog(client, server, rawLogs, { signal }),
    close: () => client.close(),
  };
}

/** A consistent delete tests and deletes in one transaction, so that `existed` is exact. */
async function deleteKey(client: Client, key: string, options: WriteOptions): Promise<DeleteResult> {
  if (!options.consistent) return keyResult(await client.delete(key, options));
  if ((options.regions ?? 1) !== 1) return deleteInRegions(client, key, options);
  const { valid, timeout, outcome, succeeded, ticket, region, replicatedTo } = await client.txn(
    { if: [{ key, version: null }], else: [{ delete: key }] },
    options,
  );
  return {
    valid,
    timeout,
    value: null,
    version: null,
    outcome,
    region,
    ...(ticket === undefined ? {} : { ticket }),
    ...(replicatedTo && { replicatedTo }),
    ...(outcome === 'applied' ? { existed: !succeeded } : {}),
  };
}

/**
 * Uses a plain delete, because a transaction would wait for other regions before it deletes. The existence checks are
 * sent before the delete's two steps, and only set `existed`.
 */
async function deleteInRegions(client: Client, key: string, options: WriteOptions): Promise<DeleteResult> {
  const exists = async ({ bypass: _, ...call }: WriteOptions): Promise<boolean> => {
    const { valid, succeeded } = await client.txn({ if: [{ key, version: null }] }, call);
    return valid && !succeeded;
  };
  const isHere = await exists({ ...options, regions: 1 });
  const [existed, response] = await Promise.all([isHere || exists(options), client.delete(key, options)]);
  return { ...keyResult(response), ...((existed || response.valid) && response.outcome === 'applied' && { existed }) };
}

function keyResult(response: Response<string | Uint8Array>): KeyResult {
  const { value, ...rest } = response;
  return { ...rest, value: typeof value === 'string' ? Buffer.from(value) : value };
}

async function* watch(
  client: Client,
  { key, prefix, cursor }: WatchTarget,
  signal: AbortSignal,
): AsyncGenerator<WatchBatch> {
  const options = { as: 'bytes' as Form & 'bytes', prefix, signal, ...(cursor === null ? {} : { cursor }) };
  try {
    for await (const batch of client.watch(key, options)) yield { ...batch, reset: batch.reset !== undefined };
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}

async function askReceipt(
  client: Client,
  name: string,
  options: CallOptions & { waitUntilKnown: boolean },
): Promise<ReceiptResult> {
  const receipt = client.receipt(name);
  if (options.regions !== undefined) {
    const { reason, timeout = false, ...status } = await receipt.wait(options);
    return { ...status, timeout, ...(reason === null ? {} : { reason }) };
  }
  const ask = async (signal: AbortSignal): Promise<ReceiptResult> => {
    const { state, reason, version, region } = await (options.waitUntilKnown
      ? receipt.wait({ signal })
      : receipt.state({ signal }));
    return { state, version, timeout: false, region, ...(reason === null ? {} : { reason }) };
  };
  return withinDeadline(options, ask, { state: 'accepted', version: null, timeout: true, region: null });
}

const timeoutMsDefault = 1_000;

/** Adds a deadline to a client call that has none. Returns `late` when the deadline passes. */
async function withinDeadline<Result>(
  options: CallOptions,
  call: (signal: AbortSignal) => Promise<Result>,
  late: Result,
): Promise<Result> {
  if (options.blocking) return call(options.signal);
  const deadline = timeoutSignal(options.timeoutMs ?? timeoutMsDefault);
  try {
    return await call(AbortSignal.any([options.signal, deadline]));
  } catch (error) {
    if (error instanceof SkerryError && deadline.aborted) return late;
    throw error;
  }
}
