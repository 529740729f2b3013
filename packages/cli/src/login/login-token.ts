import type { Credentials } from '../credentials.ts';
import { CliError, isTypedError } from '../exit-code.ts';
import type { Terminal } from '../terminal.ts';
import { LoginFile, type StoredLogin } from './login-store.ts';

export type LoginContext = Pick<Terminal, 'env'> & Partial<Pick<Terminal, 'interrupted'>>;

/** Adds the stored login of these endpoints, unless the credentials have a token. */
export function withLogin(
  credentials: Credentials,
  endpoints: readonly string[],
  { env, interrupted }: LoginContext,
): Credentials {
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
    return Date.now() < login.refreshAtMs ? login.token : file.locked(() => refresh(file, interrupted), interrupted);
  };
  return { ...credentials, accessToken };
}

function read(file: LoginFile): StoredLogin {
  const login = file.read();
  if (login === null) throw new CliError('you have signed out; run skerry login');
  return login;
}

/** While the token is valid, a failure of the provider does not matter. */
async function refresh(file: LoginFile, signal: AbortSignal | undefined): Promise<string> {
  // Another process may have refreshed it meanwhile.
  const login = read(file);
  if (Date.now() < login.refreshAtMs) return login.token;
  let advice = '; run skerry login';
  try {
    if (login.refreshToken !== null) {
      const { Provider } = await import('./provider.ts');
      const tokens = await (await Provider.discover(login.issuer, signal)).refresh(login.refreshToken);
      await file.write({ ...login, ...tokens });
      return tokens.token;
    }
  } catch (error) {
    signal?.throwIfAborted();
    advice = `, and could not be refreshed (${(error as Error).message}); retry if the provider is down, or run skerry login`;
  }
  if (Date.now() < login.expiresAtMs) return login.token;
  throw new CliError(`your login has expired${advice}`);
}
