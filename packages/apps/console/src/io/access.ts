import { connect, type Client, type ConnectOptions } from '@skerry/client';
import { headerLimitProblem, mayRefuseHeaders, providerFailure, tlsPolicyOf, tokenSizeProblem } from '@skerry/protocol';
import { pageUrl } from './page-url.ts';
import { finishSignIn, refresh, revoke, type SignedIn } from './sign-in.ts';
import { Store } from './store.ts';

/** The keys in this tab's session storage. It holds either a token that the user entered, or a login, or neither. */
const [tokenKey, loginKey] = ['skerry-access-token', 'skerry-login'];
/** The pause after a refresh that failed. */
const refreshAgainMs = 3_000;
/** The maximum time that signing out waits for the provider to revoke the token. */
const revokeMsMax = 2_000;
/** A 401 from a node that did not serve the page counts only if no node has accepted a request for this long. */
const acceptedMsMax = 5_000;

/** Set when the console needs a token. `problem` explains why the last token or sign-in failed. */
export const tokenWanted: Store<{ readonly problem: string | null } | null> = new Store(null);

/** Browsers block most plaintext requests of an HTTPS page, but not those to loopback, and users can turn that off. */
const tlsPolicy = tlsPolicyOf([pageUrl('.').href], { warn: (message) => console.warn(message) });

let acceptedMs = performance.now();
let refreshing: Promise<void> | null = null;
let refreshNotBeforeMs = 0;
let refreshFailure: string | null = null;
/** Why a node refused the current token, or null. */
let refusal: string | null = null;
const signingIn = finishSignIn().then(
  (login) => login && keep(loginKey, JSON.stringify(login)),
  (error: unknown) => tokenWanted.set({ problem: `Signing in failed: ${providerFailure(error)}` }),
);

/** Stores the token and reloads the page. */
export function takeToken(token: string): void {
  keep(tokenKey, token);
  location.reload();
}

export async function signOut(): Promise<void> {
  const login = storedLogin();
  forget();
  const late = new Promise((resolve) => setTimeout(resolve, revokeMsMax));
  if (login !== null) await Promise.race([revoke(login).catch(() => {}), late]);
  location.reload();
}

/** Every request and connection of the console goes through here, and carries the token. */
export const access = {
  async request(url: URL, init: RequestInit): Promise<Response> {
    if (!tlsPolicy.allows(url.href)) throw new TypeError(`skipped ${url.origin}, which does not use TLS`);
    const token = await currentToken();
    const response = await (token === null ? fetch(url, init) : fetchWithToken(url, init, token));
    if (response.ok) acceptedMs = performance.now();
    // A node of a region that lags, or that cannot reach the provider, may refuse a token that the others accept.
    const isDecisive = url.href.startsWith(pageUrl('.').href) || performance.now() - acceptedMs > acceptedMsMax;
    if (response.status === 401 && isDecisive && tokenWanted.value === null) await onRefused(token, response.clone());
    return response;
  },
  async open(options: ConnectOptions): Promise<Client> {
    const accessToken = async (): Promise<string> => (await currentToken()) ?? '';
    const endpoints = options.endpoints.filter(tlsPolicy.allows);
    return connect({ ...options, endpoints, ...((await currentToken()) !== null && { accessToken }) });
  },
};

/** A token that is too large for a node or for a proxy results in a 401 response with the reason, like any other refused token. */
async function fetchWithToken(url: URL, init: RequestInit, token: string): Promise<Response> {
  const refusedFor = (detail: string): Response => Response.json({ detail }, { status: 401 });
  const sizeProblem = tokenSizeProblem(token);
  if (sizeProblem !== null) return refusedFor(sizeProblem);
  const headers = { ...(init.headers as Record<string, string>), authorization: `Bearer ${asUtf8Bytes(token)}` };
  const response = await fetch(url, { ...init, headers });
  if (!mayRefuseHeaders(response.status)) return response;
  const problem = headerLimitProblem(token, response.status, await response.clone().text());
  return problem === null ? response : refusedFor(problem);
}

async function currentToken(): Promise<string | null> {
  await signingIn;
  const login = storedLogin();
  if (login === null) return sessionStorage.getItem(tokenKey);
  if (login.refreshToken !== null && Date.now() >= Math.max(login.refreshAtMs, refreshNotBeforeMs))
    refreshing ??= renew(login, login.refreshToken);
  if (Date.now() < login.expiresAtMs) return login.token;
  await refreshing;
  return storedLogin()?.token ?? null;
}

async function renew(login: SignedIn, refreshToken: string): Promise<void> {
  const update = (changes: Partial<SignedIn>): void => {
    if (storedLogin() !== null) keep(loginKey, JSON.stringify({ ...login, ...changes }));
  };
  try {
    update(await refresh(login, refreshToken, (rotated) => update({ refreshToken: rotated })));
    // The last token may have expired before this refresh succeeded.
    if (refusal !== null) tokenWanted.set(null);
    [refusal, refreshFailure] = [null, null];
  } catch (error) {
    refreshFailure = providerFailure(error);
    refreshNotBeforeMs = Date.now() + refreshAgainMs;
    if (refusal !== null) showRefusal();
  }
  refreshing = null;
}

function storedLogin(): SignedIn | null {
  return JSON.parse(sessionStorage.getItem(loginKey) ?? 'null') as SignedIn | null;
}

function keep(key: string, value: string): void {
  forget();
  sessionStorage.setItem(key, value);
}

function forget(): void {
  sessionStorage.removeItem(tokenKey);
  sessionStorage.removeItem(loginKey);
}

async function onRefused(token: string | null, response: Response): Promise<void> {
  if (token === null) return tokenWanted.set({ problem: null });
  const { detail = 'HTTP 401' } = (await response.json().catch(() => ({}))) as { readonly detail?: string };
  // A refresh may have replaced the token while the request was in flight.
  if (token !== (storedLogin()?.token ?? token)) return;
  refusal = detail;
  showRefusal();
}

function showRefusal(): void {
  const cause = refreshFailure === null ? '' : ` Refreshing it failed: ${refreshFailure}.`;
  tokenWanted.set({ problem: `You are not signed in: ${refusal}.${cause}` });
}

/** A header holds bytes, so `fetch` rejects characters beyond Latin-1. */
function asUtf8Bytes(text: string): string {
  return String.fromCharCode(...new TextEncoder().encode(text));
}
