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

/** The claim, or the items of a list, as text. A number that JSON may have rounded is omitted, since it could equal another ID. */
export function valuesAt(claims: Claims, path: string): string[] {
  return [claimAt(claims, path)]
    .flat()
    .filter((value) => typeof value === 'string' || typeof value === 'boolean' || Number.isSafeInteger(value))
    .map(String);
}

/** Why the claims do not satisfy the condition; null if they do. */
export function mismatchOf(claims: Claims, { name, value }: ClaimCondition): string | null {
  if (valuesAt(claims, name).includes(value)) return null;
  const found = claimAt(claims, name);
  return found === undefined
    ? `the claim ${name} is missing`
    : `the claim ${name} is ${quote(found)}, not ${quote(value)}`;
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
