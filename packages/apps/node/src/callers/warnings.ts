import { isUnexpanded } from '@skerry/base';
import type { Warning } from '../runtime/warning.ts';
import type { Issuers } from './jwt/issuers.ts';
import type { BindingRecord } from './jwt/records.ts';
import type { RoleRecord, TokenRecord } from './records.ts';
import { Rights, type AccessAction } from './rights.ts';

/* Warnings about input that is almost certainly a mistake, but grants no more than its author intends. */

/** `what` names the rule or setting that has the prefix. */
export function prefixWarnings(what: string, prefixes: readonly string[]): string[] {
  return prefixes.flatMap((prefix) => {
    const literal = `${what} ${JSON.stringify(prefix)} matches only keys that begin with exactly that text`;
    if (isUnexpanded(prefix)) return [`${literal}, because variables are not expanded; write the value itself`];
    const star = prefix.indexOf('*');
    return star < 0 ? [] : [`${literal}, because * is not a wildcard; use ${JSON.stringify(prefix.slice(0, star))}`];
  });
}

export function bindingWarnings({ claims }: BindingRecord): string[] {
  return claims.flatMap(({ name, value }) => {
    const why = isUnexpanded(value) ? 'variables are not expanded' : value.includes('*') && '* is not a wildcard';
    return why === false ? [] : `the claim ${name} must be exactly ${JSON.stringify(value)}, because ${why}`;
  });
}

/** One warning for each issuer whose keys the node cannot fetch. */
export function keyWarnings(issuers: Issuers, nowMs: number): Warning[] {
  return [...issuers.byName.values()].flatMap(({ name, keys: { failure, usableUntilMs } }) => {
    if (failure === null) return [];
    const effect =
      usableUntilMs > nowMs
        ? `The last keys are used until ${new Date(usableUntilMs).toISOString().slice(0, 16)}Z.`
        : 'Its tokens are refused.';
    return {
      what: `The signing keys of issuer ${name} cannot be fetched (${failure}). ${effect}`,
      todo: "Check the provider, and the issuer's URL and CA.",
    };
  });
}

export interface AccessRecords {
  readonly roles: ReadonlyMap<string, RoleRecord>;
  readonly tokens: ReadonlyMap<string, TokenRecord>;
}

/** Warns if a change leaves no valid token that may change access rules. */
export function lockoutWarnings(before: AccessRecords, after: AccessRecords, nowMs: number): string[] {
  if (!hasAdministrator(before, nowMs) || hasAdministrator(after, nowMs)) return [];
  return [
    'this removed the last administrator token: no valid token allows "operate" any more; to administer the cluster, start a node with SKERRY_BOOTSTRAP_TOKEN and create one',
  ];
}

/** One warning for each role that gains rights when `bypass` begins to stand in for `write` and `schema`. */
export function bypassWarnings(roles: readonly ({ readonly name: string } & RoleRecord)[]): string[] {
  return roles.flatMap(({ name, rules }) => {
    const rights = new Rights(rules);
    const without = (action: AccessAction): string =>
      rights
        .allowedPrefixes('bypass', '')
        .filter((prefix) => !rules.some((rule) => rule.allow.includes(action) && prefix.startsWith(rule.prefix)))
        .map((prefix) => (prefix === '' ? 'all keys' : `the keys under ${JSON.stringify(prefix)}`))
        .join(' and ');
    const [unwritable, withoutSchema] = [without('write'), rights.mayOperate ? '' : without('schema')];
    const gains = [
      ...(unwritable === '' ? [] : [`change ${unwritable} with a bypass, and abort their rollouts`]),
      ...(withoutSchema === '' ? [] : [`restore or delete the schemas of ${withoutSchema}, in an undo or a removal`]),
    ];
    const action = rights.mayOperate ? '"operate", which includes "bypass"' : '"bypass"';
    return gains.length === 0
      ? []
      : `with the migration, the role ${name} gains rights because it allows ${action}: it can ${gains.join(', and ')}. If that is not intended, change it with skerry access role set`;
  });
}

function hasAdministrator({ roles, tokens }: AccessRecords, nowMs: number): boolean {
  const operates = (role: string): boolean =>
    roles.get(role)?.rules.some(({ allow }) => allow.includes('operate')) === true;
  return [...tokens.values()].some((token) => (token.endMs ?? Infinity) > nowMs && token.roles.some(operates));
}
