import * as oidc from 'openid-client';
import { expect, test } from 'vitest';
import { pollForTokens } from './device-flow.ts';

type Refusal = readonly [status: number, error: string, retryAfter?: string];

/** Polls in virtual time, with an interval of 5 s. The provider sends tokens after the refusals. */
async function poll(refusals: Refusal[], expiresIn = 600): Promise<{ pauses: number[]; outcome: string }> {
  const pauses: number[] = [];
  const response = { device_code: 'd', user_code: 'u', verification_uri: 'v', expires_in: expiresIn };
  const once = async (): Promise<oidc.TokenEndpointResponse> => {
    const [status, error, retryAfter = '0'] = refusals.shift() ?? [];
    if (status === undefined || error === undefined) return { access_token: 'tokens', token_type: 'bearer' };
    const refusal = new Response(null, { status, headers: { 'retry-after': retryAfter } });
    throw new oidc.ResponseBodyError('refused', { cause: { error }, response: refusal });
  };
  const clock = {
    nowMs: () => pauses.reduce((sum, seconds) => sum + seconds * 1_000, 0),
    wait: async (ms: number) => void pauses.push(ms / 1_000),
  };
  const outcome = await pollForTokens({ response, poll: once }, () => {}, clock).then(
    (tokens) => tokens.access_token,
    (error: unknown) => (error as oidc.ResponseBodyError).error ?? (error as Error).message,
  );
  return { pauses, outcome };
}

const outage = (count: number): Refusal[] => Array.from({ length: count }, () => [400, 'temporarily_unavailable']);

test('device login polling acts on the OAuth error code and not on the HTTP status, because Google responds with 428 and 403', async () => {
  const pending: Refusal = [428, 'authorization_pending'];
  expect(await poll([pending, [403, 'slow_down'], pending])).toEqual({ pauses: [5, 5, 10, 10], outcome: 'tokens' });
  expect(await poll([pending, [403, 'access_denied']])).toEqual({ pauses: [5, 5], outcome: 'access_denied' });
});

test('polling backs off during an outage, honors Retry-After, and returns to its interval', async () => {
  const { pauses } = await poll([...outage(6), [400, 'server_error', '45'], [400, 'authorization_pending']]);
  expect(pauses).toEqual([5, 10, 15, 20, 25, 30, 30, 45, 5]);
});

test('polling ends when the code expires, and names an outage that lasted until then', async () => {
  const outcome =
    'the code has expired while the provider was unavailable (temporarily_unavailable); run the command again';
  expect(await poll(outage(9), 20)).toEqual({ pauses: [5, 10, 5], outcome });
  expect((await poll([[400, 'expired_token']])).outcome).toBe('the code has expired; run the command again');
});
