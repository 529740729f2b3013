import type { ClaimCondition } from './records.ts';

export type Claims = Readonly<Record<string, unknown>>;

/**
 * The claim at a path such as `realm_access.roles`. Names can contain dots themselves, as `kubernetes.io` does, so each step takes the
 * longest name that exists.
 */
export function claimAt(claims: Claims, path: string): unknown {
  for (let end = path.length; end > 0; end = path.lastIndexOf('.', end - 1)) {
    const name = path.slice(0, end);
    if (!Object.hasOwn(claims, name)) continue;
    const value = claims[name];
    if (end === path.length) return value;
    const isObject = typeof value === 'object' && value !== null && !Array.isArray(value);
    return isObject ? claimAt(value as Claims, path.slice(end + 1)) : undefined;
  }
  return undefined;
}

/** The values that may match a binding or name the caller. An unverified claim has none, because its user may have entered any. */
export function valuesAt(claims: Claims, path: string): string[] {
  return unverifiedBy(claims, path) === null ? textsAt(claims, path) : [];
}

/**
 * The claim by which the provider says that it has not verified the claim at `path`; null if it does not say so. The standard claims
 * can be nested or have a namespace. Entra ID sends `xms_edov` instead of `email_verified`, and some providers send text or a number.
 */
export function unverifiedBy(claims: Claims, path: string): string | null {
  if (!path.endsWith('email') && !path.endsWith('phone_number')) return null;
  const flags = path === 'email' ? ['email_verified', 'xms_edov'] : [`${path}_verified`];
  return flags.find((flag) => textsAt(claims, flag).some((text) => /^(false|0)$/i.test(text))) ?? null;
}

/** The claim, or the items of a list, as text. A number that JSON may have rounded is omitted, since it could equal another ID. */
function textsAt(claims: Claims, path: string): string[] {
  return [claimAt(claims, path)]
    .flat()
    .filter((value) => typeof value === 'string' || typeof value === 'boolean' || Number.isSafeInteger(value))
    .map(String);
}

/** Why the claims do not satisfy the condition; null if they do. */
export function mismatchOf(claims: Claims, { name, value }: ClaimCondition): string | null {
  if (valuesAt(claims, name).includes(value)) return null;
  const cause = whyUnusable(claims, name);
  if (cause !== null) return cause;
  const found = claimAt(claims, name);
  return found === undefined
    ? `the claim ${name} is missing`
    : `the claim ${name} is ${quote(found)}, not ${quote(value)}`;
}

/** The causes in the token itself that keep bindings from matching, with their remedies. They reveal nothing about the bindings. */
export function unusableClaims(claims: Claims): string[] {
  return ['groups', 'roles', 'email', 'phone_number'].flatMap((name) => whyUnusable(claims, name) ?? []);
}

function whyUnusable(claims: Claims, name: string): string | null {
  if (claimAt(claims, name) !== undefined) {
    const flag = unverifiedBy(claims, name);
    return flag && `the claim ${name} is ignored, because ${flag} is false: verify it at the provider`;
  }
  // A distributed claim (OpenID Connect Core, section 5.6.2) is a link, which a node does not follow.
  const isDistributed = claimAt(claims, `_claim_names.${name}`) !== undefined;
  if (name === 'groups' && (isDistributed || textsAt(claims, 'hasgroups').includes('true')))
    return 'the provider left out the claim groups, because the user is in too many (group overage): have it send only the groups that are assigned to the application, or bind app roles (the claim roles)';
  return isDistributed
    ? `the claim ${name} is only a link in _claim_names: have the provider put it in the token`
    : null;
}

const quoteLengthMax = 300;

/** A value from a token, short enough for a message. */
export function quote(value: unknown): string {
  let text: string;
  try {
    text = JSON.stringify(value) ?? 'missing';
  } catch {
    return 'nested too deeply';
  }
  return text.length <= quoteLengthMax ? text : `${text.slice(0, quoteLengthMax)}…`;
}
