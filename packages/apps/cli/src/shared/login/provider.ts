import { setTimeout as delay } from 'node:timers/promises';
import {
  authorizationParameters,
  loginScopes,
  loginTokens,
  providerFailure,
  refusesConsentPrompt,
  sendsSecretInHeader,
  type LoginIssuer,
  type LoginTokens,
} from '@skerry/protocol';
import * as oidc from 'openid-client';
import { CliError } from '@skerry/processes';
import { beginDeviceFlow, pollForTokens, type DeviceUser } from './device-flow.ts';
import { providerFetch, requireProtected, retrying, unwrapped, type ProviderContext } from './provider-requests.ts';

const timeoutSeconds = 10;

/** A browser login in progress. */
export interface Authorization {
  readonly url: URL;
  readonly state: string;
  /** Another attempt, if the provider has refused this one only for its prompt for consent. */
  readonly fallback: (redirected: URL) => Promise<Authorization | null>;
  /** Exchanges the code in the address to which the provider has sent the browser. */
  readonly finish: (redirected: URL) => Promise<LoginTokens>;
}

/** An identity provider, as the public client of the CLI sees it. Its methods reject with {@link CliError}. */
export class Provider {
  readonly #issuer: LoginIssuer;
  readonly #config: oidc.Configuration;
  readonly #context: ProviderContext;

  private constructor(issuer: LoginIssuer, config: oidc.Configuration, context: ProviderContext) {
    this.#issuer = issuer;
    this.#config = config;
    this.#context = context;
  }

  /** The context applies to this and all later requests. */
  static async discover(issuer: LoginIssuer, context: ProviderContext): Promise<Provider> {
    const { url, clientId, clientSecret } = issuer;
    const authenticate: oidc.ClientAuth = (server, ...request) => {
      const method = sendsSecretInHeader(server) ? oidc.ClientSecretBasic : oidc.ClientSecretPost;
      return (clientSecret === undefined ? oidc.None() : method(clientSecret))(server, ...request);
    };
    // `providerFetch` allows plain HTTP only on loopback.
    const execute = [oidc.allowInsecureRequests];
    const options = { [oidc.customFetch]: providerFetch(issuer, context), timeout: timeoutSeconds, execute };
    const discover = (): Promise<oidc.Configuration> =>
      oidc.discovery(new URL(url), clientId, undefined, authenticate, options);
    const config = await attempt(`cannot reach the provider at ${url}`, () => retrying(discover, context));
    const named = config.serverMetadata().issuer;
    if (named !== url)
      throw new CliError(
        `the URL of issuer ${issuer.name} must be exactly ${named}; correct it with skerry access issuer set`,
      );
    return new Provider(issuer, config, context);
  }

  /** Begins the authorization code flow, with PKCE. */
  async authorize(redirectUri: string, issuer: LoginIssuer = this.#issuer): Promise<Authorization> {
    const [pkceCodeVerifier, state, nonce] = [oidc.randomPKCECodeVerifier(), oidc.randomState(), oidc.randomNonce()];
    const metadata = this.#config.serverMetadata();
    const url = oidc.buildAuthorizationUrl(this.#config, {
      ...authorizationParameters(issuer, metadata),
      redirect_uri: redirectUri,
      code_challenge: await oidc.calculatePKCECodeChallenge(pkceCodeVerifier),
      code_challenge_method: 'S256',
      state,
      nonce,
    });
    requireProtected(url.href, issuer);
    const checks = { pkceCodeVerifier, expectedState: state, expectedNonce: nonce };
    return {
      url,
      state,
      fallback: async ({ searchParams }) =>
        refusesConsentPrompt(issuer, metadata, searchParams)
          ? this.authorize(redirectUri, { ...issuer, promptConsent: false })
          : null,
      finish: (redirected) =>
        this.#tokens('the login failed', () =>
          retrying(() => oidc.authorizationCodeGrant(this.#config, redirected, checks), this.#context),
        ),
    };
  }

  /** The device flow: the user enters a code at an address, on any machine. */
  authorizeDevice({ show, warn }: DeviceUser): Promise<LoginTokens> {
    const metadata = this.#config.serverMetadata();
    if (metadata.device_authorization_endpoint === undefined)
      throw new CliError(`the provider at ${this.#issuer.url} has no device flow; run skerry login without --device`);
    const scope = loginScopes(this.#issuer, metadata).join(' ');
    const wait = (ms: number): Promise<void> => delay(ms, undefined, { signal: this.#context.interrupted });
    return this.#tokens('the login failed', async () => {
      const begun = await retrying(() => beginDeviceFlow(this.#config, scope), this.#context);
      show(begun.response.verification_uri, begun.response.user_code);
      return pollForTokens(begun, warn, { nowMs: Date.now, wait });
    });
  }

  refresh(refreshToken: string): Promise<LoginTokens> {
    const grant = (): Promise<oidc.TokenEndpointResponse> => oidc.refreshTokenGrant(this.#config, refreshToken);
    return this.#tokens('the refresh failed', () => retrying(grant, this.#context), refreshToken);
  }

  /** Does nothing if the provider cannot revoke tokens. */
  async revoke(refreshToken: string): Promise<void> {
    if (this.#config.serverMetadata().revocation_endpoint === undefined) return;
    const revoke = (): Promise<void> =>
      oidc.tokenRevocation(this.#config, refreshToken, { token_type_hint: 'refresh_token' });
    await attempt('the revocation failed', () => retrying(revoke, this.#context));
  }

  #tokens(
    failure: string,
    grant: () => Promise<oidc.TokenEndpointResponse>,
    refreshToken: string | null = null,
  ): Promise<LoginTokens> {
    return attempt(failure, async () => loginTokens(this.#issuer, await grant(), { nowMs: Date.now(), refreshToken }));
  }
}

async function attempt<Result>(failure: string, action: () => Promise<Result>): Promise<Result> {
  try {
    return await action();
  } catch (wrapped) {
    const error = unwrapped(wrapped);
    throw error instanceof CliError ? error : new CliError(`${failure}: ${providerFailure(error)}`);
  }
}
