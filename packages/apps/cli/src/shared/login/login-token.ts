import { CliError } from '@skerry/processes';
import { isTypedError } from '../base/typed-error.ts';
import type { Terminal } from '../base/terminal.ts';
import type { Credentials } from '../cluster/credentials.ts';
import { LoginFile, type StoredLogin } from './login-store.ts';

export type LoginContext = Pick<Terminal, 'env'> & Partial<Pick<Terminal, 'interrupted'>>;

/** With two requests of at most 10 s each, a refresh ends before its lock counts as abandoned. */
const retryForMs = 2_000;

/** Adds the stored login of these endpoints, unless the credentials have a token. */
export function withLogin(credentials: Credentials, endpoints: readonly string[], context: LoginContext): Credentials {
  const { env, interrupted } = context;
  const [file] = credentials.accessToken === undefined ? LoginFile.find(env, endpoints, 'every') : [];
  if (file === undefined) return credentials;
  let isSameCluster = false;
  const accessToken = async (): Promise<string> => {
    const login = read(file);
    if (!isSameCluster) {
      const { requireSameCluster } = await import('./same-cluster.ts');
      await requireSameCluster(login, endpoints, credentials.tls).catch((error: unknown) => {
        // The command may fail over to the login's other endpoints.
        if (!isTypedError(error) || login.endpoints.length === endpoints.length) throw error;
        return requireSameCluster(login, login.endpoints, credentials.tls);
      });
      isSameCluster = true;
    }
    return Date.now() < login.refreshAtMs ? login.token : file.locked(() => refresh(file, context), interrupted);
  };
  return { ...credentials, accessToken };
}

function read(file: LoginFile): StoredLogin {
  const login = file.read();
  if (login === null) throw new CliError('you have signed out; run skerry login');
  return login;
}

/** While the token is valid, a failure of the provider does not matter. */
async function refresh(file: LoginFile, { env, interrupted }: LoginContext): Promise<string> {
  // Another process may have refreshed it meanwhile.
  const login = read(file);
  if (Date.now() < login.refreshAtMs) return login.token;
  let advice = '; run skerry login';
  try {
    if (login.refreshToken !== null) {
      const { Provider } = await import('./provider.ts');
      const provider = await Provider.discover(login.issuer, {
        env,
        interrupted,
        retryForMs: Date.now() < login.expiresAtMs ? 0 : retryForMs,
        onRefreshToken: (refreshToken) => file.write({ ...login, refreshToken }),
      });
      const tokens = await provider.refresh(login.refreshToken);
      await file.write({ ...login, ...tokens });
      return tokens.token;
    }
  } catch (error) {
    interrupted?.throwIfAborted();
    advice = `, and could not be refreshed (${(error as Error).message}); run skerry login, or retry later if the provider was unreachable`;
  }
  if (Date.now() < login.expiresAtMs) return login.token;
  throw new CliError(`your login has expired${advice}`);
}
