/** The length of the longest access token. Only a JWT with many groups comes near it. */
export const tokenLengthMax = 16_384;

/**
 * Common proxies allow 8 KB for one header or for all headers, so they are unlikely to reject a token below this
 * length.
 */
const proxySafeLength = 7_000;

const shortenIt = 'have the identity provider put fewer groups and other claims in the token';

/** Why no node accepts a token of this length; null if it is within the limit. */
export function tokenSizeProblem({ length }: string): string | null {
  if (length <= tokenLengthMax) return null;
  return `the access token is too large: it has ${length} characters, and the limit is ${tokenLengthMax}; ${shortenIt}`;
}

/** True if this HTTP status may mean that the headers were too large. nginx and CloudFront use 494 for that. */
export function mayRefuseHeaders(status: number): boolean {
  return status === 400 || status === 431 || status === 494;
}

/**
 * Explains a response in which a proxy rejected a request because its token was too large. Returns null for any other
 * response. Status 400 has many causes, and some proxies give no reason, so in that case the token's length decides.
 */
export function headerLimitProblem(token: string, status: number, body: string): string | null {
  if (!mayRefuseHeaders(status)) return null;
  const isStated =
    status !== 400 || /header or cookie too large|headers? (field )?exceeds? (the|server) limit/i.test(body);
  const isFromNode = /"code":\s*"[A-Z_]+"/.test(body);
  if (!isStated && (isFromNode || token.length <= proxySafeLength)) return null;
  return `the request was refused with HTTP ${status}, ${isStated ? 'because' : 'probably because'} its headers are too large: ${headerAdvice(token)}`;
}

/**
 * Returns a hint for a connection that failed without a visible status, or null if the token is too short to be the
 * cause.
 */
export function headerLimitHint(token: string): string | null {
  return token.length <= proxySafeLength ? null : `the headers may be too large: ${headerAdvice(token)}`;
}

function headerAdvice({ length }: string): string {
  return `the access token has ${length} characters (Skerry's limit is ${tokenLengthMax}); raise the header limit of any proxy in front of the node, or ${shortenIt}`;
}
