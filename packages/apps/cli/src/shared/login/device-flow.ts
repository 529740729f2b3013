import { providerFailure } from '@skerry/protocol';
import * as oidc from 'openid-client';
import { CliError, exitCode } from '@skerry/processes';
import { isTemporary, oauthError, retryAfterMs, unwrapped } from './provider-requests.ts';

/* The device authorization grant (RFC 8628). The library's own polling ends at the first request that fails. */

const grantType = 'urn:ietf:params:oauth:grant-type:device_code';
const intervalSecondsDefault = 5;
const slowDownMs = 5_000;
const backoffMsMax = 30_000;

export interface DeviceAuthorization {
  readonly response: oidc.DeviceAuthorizationResponse;
  /** Requests the tokens once. */
  readonly poll: () => Promise<oidc.TokenEndpointResponse>;
}

export interface DeviceUser {
  readonly show: (address: string, code: string) => void;
  /** Called when polling begins to fail, or fails in another way. */
  readonly warn: (failure: string) => void;
}

export interface PollingClock {
  readonly nowMs: () => number;
  readonly wait: (ms: number) => Promise<void>;
}

/**
 * Requests a code. PKCE is not a part of this flow, so a provider may refuse its parameters, and no discovery document says which do.
 * The request has them only after the provider has refused one without, as Keycloak does if the client requires PKCE.
 */
export async function beginDeviceFlow(config: oidc.Configuration, scope: string): Promise<DeviceAuthorization> {
  const begin = async (challenge: object, proof: object): Promise<DeviceAuthorization> => {
    const response = await oidc.initiateDeviceAuthorization(config, { scope, ...challenge });
    const parameters = { device_code: response.device_code, ...proof };
    return { response, poll: () => oidc.genericGrantRequest(config, grantType, parameters) };
  };
  try {
    return await begin({}, {});
  } catch (error) {
    if (oauthError(error) !== 'invalid_request' && !/pkce|code.challenge/i.test(providerFailure(error))) throw error;
    const verifier = oidc.randomPKCECodeVerifier();
    const challenge = {
      code_challenge: await oidc.calculatePKCECodeChallenge(verifier),
      code_challenge_method: 'S256',
    };
    return begin(challenge, { code_verifier: verifier });
  }
}

/** Polls until the provider sends tokens or refuses them, or the code expires. An outage only slows it down. */
export async function pollForTokens(
  { response, poll }: DeviceAuthorization,
  warn: DeviceUser['warn'],
  { nowMs, wait }: PollingClock,
): Promise<oidc.TokenEndpointResponse> {
  const endMs = nowMs() + response.expires_in * 1_000;
  let intervalMs = (response.interval ?? intervalSecondsDefault) * 1_000;
  let pauseMs = intervalMs;
  let failure: string | null = null;
  while (nowMs() < endMs) {
    await wait(Math.min(pauseMs, endMs - nowMs()));
    try {
      return await poll();
    } catch (error) {
      const code = oauthError(error);
      if (code === 'expired_token') break;
      if (code === 'slow_down') intervalMs += slowDownMs;
      if (code === 'slow_down' || code === 'authorization_pending') {
        [failure, pauseMs] = [null, intervalMs];
      } else if (isTemporary(error)) {
        const reason = providerFailure(unwrapped(error));
        if (reason !== failure) warn(reason);
        [failure, pauseMs] = [reason, Math.min(pauseMs + intervalMs, backoffMsMax)];
      } else throw error;
      pauseMs = Math.max(pauseMs, intervalMs, retryAfterMs(error));
    }
  }
  const cause = failure === null ? '' : ` while the provider was unavailable (${failure})`;
  throw new CliError(`the code has expired${cause}; run the command again`, exitCode.timeout);
}
