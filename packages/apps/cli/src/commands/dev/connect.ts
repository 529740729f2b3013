import { connect, SkerryError, type Client, type ClientTls } from '@skerry/client';
import { currentToken } from '@skerry/sockets';
import { CliError, exitCode } from '@skerry/processes';
import { locate } from '../../shared/cluster/admin.ts';
import type { CliContext, ConnectOptions } from '../../shared/invocation/command.ts';

/** The longest time that a command tries to reach a node. */
const connectTimeoutMsMax = 5_000;

/** Lets the client's own timeout fire first, because its error has more detail. */
const connectGraceMs = 20;

/** Opens a connection of `@skerry/client` for the commands. */
export const connectClient: CliContext['connect'] = async (given, signal, options = {}) => {
  const { node } = options;
  // The client would report a login that has expired only as a failed connection.
  await currentToken(options.accessToken);
  const endpoints = node === undefined ? given : [await socketUrlOf(node, options, signal)];
  const { home = null, failover = true, timeoutMs = Infinity, allowPlaintext = false } = options;
  options.onSearch?.();
  const region = home === null ? {} : { region: home };
  const connectTimeoutMs = Math.min(timeoutMs, connectTimeoutMsMax);
  // A copy would lose the getters that read renewed certificates.
  const tls = options.tls === undefined ? {} : { tls: options.tls as ClientTls, allowPlaintext };
  const token = options.accessToken === undefined ? {} : { accessToken: options.accessToken };
  const named = options.cluster === undefined ? {} : { cluster: options.cluster };
  // The command's own connection has already warned about the endpoints.
  const onWarning = node === undefined ? options.onWarning : () => {};
  const common = {
    ...named,
    ...(onWarning && { onWarning }),
    endpoints,
    connectTimeoutMs,
    discover: node === undefined,
    failover,
    ...region,
    ...tls,
    ...token,
  };
  const open = async (until: AbortSignal): Promise<Client> => {
    const client = await connect({ ...common, signal: until });
    if (!common.discover || !isTunneled(client, endpoints)) return client;
    await client.close({ force: true });
    return connect({ ...common, discover: false, signal: until });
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
  { tls, accessToken, tlsPolicy }: ConnectOptions,
  signal: AbortSignal,
): Promise<string> {
  const located = await locate(node, { db: via, signal, credentials: { tls, accessToken, tlsPolicy } });
  if ('problem' in located) throw new CliError(located.problem);
  return located.socketUrl;
}
