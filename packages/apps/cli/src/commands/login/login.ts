import { unverifiedClaims } from '@skerry/base';
import { loginPath, type LoginIssuer, type LoginOptions, type LoginTokens } from '@skerry/protocol';
import { Command, InvalidArgumentError, Option } from 'commander';
import { CliError, exitCode } from '@skerry/processes';
import type { Self } from '../../shared/invocation/access-api.ts';
import { accessTokenIn } from '../../shared/cluster/secret-variables.ts';
import { loginInBrowser } from './browser-login.ts';
import { loginDirectory, LoginFile } from '../../shared/login/login-store.ts';
import { Provider } from '../../shared/login/provider.ts';
import { retrying } from '../../shared/login/provider-requests.ts';
import { formatJson, visible } from '../../shared/output/format.ts';
import { onRun, parseCount, settingsOf, withConnection, type CliContext } from '../../shared/invocation/command.ts';
import { ApiError, callApi, type Api } from '../../shared/invocation/http-api.ts';
import { allEndpointsOf, type ConnectionFlags } from '../../shared/invocation/settings.ts';

interface LoginFlags extends ConnectionFlags {
  readonly issuer?: string;
  readonly device?: boolean;
  readonly port?: number;
}

/** A person is waiting, so a login outlasts two timeouts of the provider, and a logout only brief failures. */
const [loginRetryForMs, logoutRetryForMs] = [25_000, 2_000];

export function loginCommand(context: CliContext): Command {
  const command = withConnection(new Command('login'))
    .option('--issuer <name>', 'issuer to sign in with, if the cluster has several')
    .option('--device', 'show a code to enter in a browser on another machine')
    .addOption(
      new Option('--port <port>', 'port of the redirect URI http://127.0.0.1:PORT/callback (default: any free one)')
        .argParser(parsePort)
        .conflicts('device'),
    )
    .addHelpText(
      'after',
      `
The login is stored in ~/.config/skerry/logins, and refreshed when needed. Later commands use it if they have the same
endpoints, or some of them, and no other token. BROWSER names the program that opens the provider's page.
Requests to the provider honor HTTPS_PROXY and NO_PROXY, except on loopback.`,
    );
  return onRun<LoginFlags>(context, command, (flags) =>
    login(context, flags).catch((error: unknown) => {
      context.terminal.interrupted.throwIfAborted();
      throw error;
    }),
  );
}

async function login(context: CliContext, flags: LoginFlags): Promise<number> {
  const { terminal } = context;
  const { endpoints, regions, output, credentials } = settingsOf(context, flags);
  const directory = loginDirectory(terminal.env);
  if (directory === null) throw new CliError('there is nowhere to store the login: set HOME or XDG_CONFIG_HOME');
  const { tls, cluster: named } = credentials;
  const { cluster, issuers } = await loginOptions({ endpoints, credentials: { tls, cluster: named } }, context);
  const issuer = chooseIssuer(issuers, flags.issuer);
  terminal.err(`Signing in to cluster ${visible(cluster)} with ${visible(issuer.url)}\n`);
  const requests = { env: terminal.env, interrupted: terminal.interrupted, retryForMs: loginRetryForMs };
  const accept = async (tokens: LoginTokens): Promise<Self> => {
    const api = { endpoints, credentials: { tls, cluster: named, accessToken: tokens.token } };
    const readSelf = (): Promise<Self> => callApi<Self>(api, context, { path: '/v1/access/self' });
    // The person has already approved the login, and would have to do so again.
    const isOutage = (error: unknown): boolean => !(error instanceof ApiError) || error.status >= 500;
    const self = await retrying(readSelf, requests, isOutage).catch((error: unknown) => {
      const isRefused = error instanceof ApiError && error.status === 401;
      throw isRefused ? new CliError(`${error.message}\nIts claims are: ${claimsText(tokens.token)}`) : error;
    });
    const all = allEndpointsOf({ endpoints, regions });
    for (const earlier of LoginFile.find(terminal.env, all, 'some')) await earlier.delete();
    await LoginFile.create(directory, { cluster, endpoints: all, issuer, ...tokens });
    return self;
  };
  const provider = await Provider.discover(issuer, requests);
  const show = (address: string, code: string): void =>
    terminal.err(`Go to ${visible(address)} and enter the code ${visible(code)}\n`);
  const warn = (failure: string): void =>
    terminal.err(`Warning: the provider is unavailable (${visible(failure)}); still waiting\n`);
  const self =
    flags.device === true
      ? await accept(await provider.authorizeDevice({ show, warn }))
      : await loginInBrowser(provider, { terminal, port: flags.port ?? 0, accept });
  const roles = self.login?.roles.join(', ') ?? 'none';
  terminal.out(
    output === 'json' ? formatJson(self) : `signed in as ${visible(self.author ?? self.name)}; roles: ${roles}\n`,
  );
  if (accessTokenIn(terminal.env).accessToken !== '')
    terminal.err(
      'Warning: commands use the token in the environment instead of this login; unset SKERRY_ACCESS_TOKEN\n',
    );
  return exitCode.valid;
}

/** The claims that a binding could name, so that the user can tell an administrator. */
function claimsText(token: string): string {
  const claims = Object.entries(unverifiedClaims(token) ?? {});
  return JSON.stringify(
    Object.fromEntries(claims.filter(([name]) => !/^(exp|iat|nbf|jti|nonce|sid|\w+_hash)$/.test(name))),
  );
}

async function loginOptions(api: Api, context: CliContext): Promise<LoginOptions> {
  try {
    return await callApi<LoginOptions>(api, context, { path: loginPath });
  } catch (error) {
    if (!(error instanceof ApiError) || error.status !== 404) throw error;
    throw new CliError('the endpoint has no login; a proxy must pass on /v1/access');
  }
}

function chooseIssuer(issuers: readonly LoginIssuer[], name: string | undefined): LoginIssuer {
  const [only, second] = issuers.filter((issuer) => issuer.name === (name ?? issuer.name));
  if (only !== undefined && second === undefined) return only;
  if (issuers.length === 0)
    throw new CliError('the cluster has no issuer to sign in with; add one with skerry access issuer set --client-id');
  throw new CliError(`choose an issuer with --issuer: ${issuers.map((issuer) => issuer.name).join(', ')}`);
}

function parsePort(text: string): number {
  const port = parseCount(text);
  if (port > 65_535) throw new InvalidArgumentError('It must be at most 65535.');
  return port;
}

export function logoutCommand(context: CliContext): Command {
  return onRun<ConnectionFlags>(context, withConnection(new Command('logout')), async (flags) => {
    const { terminal } = context;
    const { endpoints, output } = settingsOf(context, flags);
    const files = LoginFile.find(terminal.env, endpoints, 'some');
    const requests = { env: terminal.env, interrupted: terminal.interrupted, retryForMs: logoutRetryForMs };
    for (const file of files) {
      const { issuer, refreshToken = null } = file.read() ?? {};
      await file.delete();
      try {
        if (issuer !== undefined && refreshToken !== null)
          await (await Provider.discover(issuer, requests)).revoke(refreshToken);
      } catch (error) {
        terminal.err(`Warning: the refresh token was deleted, but not revoked: ${visible((error as Error).message)}\n`);
      }
    }
    const text = files.length > 0 ? 'signed out\n' : 'not signed in\n';
    terminal.out(output === 'json' ? formatJson({ signedOut: files.length > 0 }) : text);
    return exitCode.valid;
  });
}
