import {
  isProtectedUrl,
  loginScopes,
  loginTokens,
  providerFailure,
  scopeParameters,
  type LoginIssuer,
  type LoginTokens,
} from '@skerry/protocol';
import { request, type RequestOptions } from '@skerry/sockets';
import * as oidc from 'openid-client';
import { CliError, exitCode } from '../exit-code.ts';
import { timeoutSignal } from '../timeout-signal.ts';

const timeoutSeconds = 10;
/** The advice of `request` is about the nodes' CA, which the provider need not share. */
const tlsAdvice = 'tls.ca or --tls-ca';
const issuerAdvice = 'skerry access issuer set --ca-file';

/** A browser login in progress. */
export interface Authorization {
  readonly url: URL;
  readonly state: string;
  /** Exchanges the code in the address to which the provider has sent the browser. */
  readonly finish: (redirected: URL) => Promise<LoginTokens>;
}

/** An identity provider, as the public client of the CLI sees it. Its methods reject with {@link CliError}. */
export class Provider {
  readonly #issuer: LoginIssuer;
  readonly #config: oidc.Configuration;

  private constructor(issuer: LoginIssuer, config: oidc.Configuration) {
    this.#issuer = issuer;
    this.#config = config;
  }

  /** `interrupted` aborts this and all later requests. */
  static async discover(issuer: LoginIssuer, interrupted?: AbortSignal): Promise<Provider> {
    const send: oidc.CustomFetch = async (url, { method, headers, body, signal }) =>
      request(requireProtected(url), {
        method: method as NonNullable<RequestOptions['method']>,
        headers,
        tls: { ca: issuer.ca },
        ...(body instanceof URLSearchParams && { body: body.toString() }),
        signal: AbortSignal.any([signal, interrupted].filter((each) => each !== undefined)),
      });
    // `send` allows plain HTTP only on loopback.
    const options = { [oidc.customFetch]: send, timeout: timeoutSeconds, execute: [oidc.allowInsecureRequests] };
    const discover = (): Promise<oidc.Configuration> =>
      oidc.discovery(new URL(issuer.url), issuer.clientId, undefined, oidc.None(), options);
    const config = await attempt(`cannot reach the provider at ${issuer.url}`, discover);
    const named = config.serverMetadata().issuer;
    if (named !== issuer.url)
      throw new CliError(
        `the URL of issuer ${issuer.name} must be exactly ${named}; correct it with skerry access issuer set`,
      );
    return new Provider(issuer, config);
  }

  /** Begins the authorization code flow, with PKCE. */
  async authorize(redirectUri: string): Promise<Authorization> {
    const [pkceCodeVerifier, state, nonce] = [oidc.randomPKCECodeVerifier(), oidc.randomState(), oidc.randomNonce()];
    const url = oidc.buildAuthorizationUrl(this.#config, {
      ...scopeParameters(this.#scopes),
      redirect_uri: redirectUri,
      code_challenge: await oidc.calculatePKCECodeChallenge(pkceCodeVerifier),
      code_challenge_method: 'S256',
      state,
      nonce,
    });
    requireProtected(url.href);
    const checks = { pkceCodeVerifier, expectedState: state, expectedNonce: nonce };
    const finish = (redirected: URL): Promise<LoginTokens> =>
      this.#tokens('the login failed', () => oidc.authorizationCodeGrant(this.#config, redirected, checks));
    return { url, state, finish };
  }

  /** The device flow: the user enters a code at an address, on any machine. */
  authorizeDevice(show: (address: string, code: string) => void, signal: AbortSignal): Promise<LoginTokens> {
    if (this.#config.serverMetadata().device_authorization_endpoint === undefined)
      throw new CliError(`the provider at ${this.#issuer.url} has no device flow; run skerry login without --device`);
    return this.#tokens('the login failed', async () => {
      const begun = await oidc.initiateDeviceAuthorization(this.#config, { scope: this.#scopes.join(' ') });
      show(begun.verification_uri, begun.user_code);
      const expired = timeoutSignal(begun.expires_in * 1_000);
      const options = { signal: AbortSignal.any([signal, expired]) };
      return oidc.pollDeviceAuthorizationGrant(this.#config, begun, undefined, options).catch((error: unknown) => {
        throw expired.aborted ? new CliError('the code has expired; run the command again', exitCode.timeout) : error;
      });
    });
  }

  refresh(refreshToken: string): Promise<LoginTokens> {
    return this.#tokens('the refresh failed', () => oidc.refreshTokenGrant(this.#config, refreshToken), refreshToken);
  }

  /** Does nothing if the provider cannot revoke tokens. */
  async revoke(refreshToken: string): Promise<void> {
    if (this.#config.serverMetadata().revocation_endpoint === undefined) return;
    const revoke = (): Promise<void> =>
      oidc.tokenRevocation(this.#config, refreshToken, { token_type_hint: 'refresh_token' });
    await attempt('the revocation failed', revoke);
  }

  get #scopes(): string[] {
    return loginScopes(this.#issuer, this.#config.serverMetadata().scopes_supported);
  }

  #tokens(
    failure: string,
    grant: () => Promise<oidc.TokenEndpointResponse>,
    refreshToken: string | null = null,
  ): Promise<LoginTokens> {
    return attempt(failure, async () => loginTokens(this.#issuer, await grant(), { nowMs: Date.now(), refreshToken }));
  }
}

function requireProtected(url: string): string {
  if (isProtectedUrl(url)) return url;
  throw new CliError(`the provider's address ${url.split('?')[0]} must use HTTPS`);
}

async function attempt<Result>(failure: string, action: () => Promise<Result>): Promise<Result> {
  try {
    return await action();
  } catch (error) {
    throw error instanceof CliError
      ? error
      : new CliError(`${failure}: ${providerFailure(error).replace(tlsAdvice, issuerAdvice)}`);
  }
}
