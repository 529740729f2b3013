import { formatTable, visible } from '../../shared/output/format.ts';
import type { Binding, Issuer, Limit, Login, Role, Rule, Token } from '../../shared/invocation/access-api.ts';

export function ruleTable(rules: readonly Rule[]): string {
  return formatTable(rules, [
    { heading: 'PREFIX', cell: ({ prefix }) => shown(prefix) },
    { heading: 'ALLOWED', cell: ({ allow }) => allow.join(' ') },
  ]);
}

export function roleTable(roles: readonly Role[]): string {
  const rows = roles.flatMap(({ name, rules, limit }) =>
    rules.map((rule) => ({ name, limit: limitOf(limit), ...rule })),
  );
  return formatTable(rows, [
    { heading: 'ROLE', cell: ({ name }) => name },
    { heading: 'PREFIX', cell: ({ prefix }) => shown(prefix) },
    { heading: 'ALLOWED', cell: ({ allow }) => allow.join(' ') },
    { heading: 'LIMIT', cell: ({ limit }) => limit },
  ]);
}

/** Returns null if there is no limit. */
function limitOf({ requestsPerSecond, bytesPerSecond }: Limit = {}): string | null {
  const parts = [
    ...(requestsPerSecond === undefined ? [] : [`${requestsPerSecond} requests/s`]),
    ...(bytesPerSecond === undefined ? [] : [`${bytesPerSecond} bytes/s`]),
  ];
  return parts.length === 0 ? null : parts.join(', ');
}

export function limitLine(limit: Limit | undefined): string {
  const text = limitOf(limit);
  return text === null ? '' : `rate limit per node: ${text}\n`;
}

export function tokenTable(tokens: readonly Token[]): string {
  return formatTable(tokens, [
    { heading: 'TOKEN', cell: ({ id }) => id },
    { heading: 'NAME', cell: ({ name }) => name },
    { heading: 'ROLES', cell: ({ roles }) => roles.join(' ') },
    { heading: 'EXPIRES', cell: ({ endMs }) => expiryText(endMs) },
  ]);
}

export function issuerTable(issuers: readonly Issuer[]): string {
  return formatTable(issuers, [
    { heading: 'ISSUER', cell: ({ name }) => name },
    { heading: 'URL', cell: ({ url }) => url },
    { heading: 'AUDIENCE', cell: ({ audience }) => audience },
    { heading: 'CLIENT ID', cell: ({ clientId }) => clientId ?? null },
    { heading: 'NAME CLAIM', cell: ({ nameClaim }) => nameClaim ?? 'sub' },
    { heading: 'KEYS', cell: ({ jwks }) => (jwks === undefined ? 'from the URL' : `${jwks.keys.length} fixed`) },
  ]);
}

export function bindingTable(bindings: readonly Binding[]): string {
  return formatTable(bindings, [
    { heading: 'BINDING', cell: ({ name }) => name },
    { heading: 'ISSUER', cell: ({ issuer }) => issuer },
    { heading: 'ROLES', cell: ({ roles }) => roles.join(' ') },
    { heading: 'CLAIMS', cell: ({ claims }) => claims.map(({ name, value }) => `${name}=${value}`).join(' ') },
  ]);
}

export function loginLine({ issuer, subject, roles, endMs }: Login): string {
  const expiry = `${new Date(endMs).toISOString().slice(0, 19)}Z`;
  return `issuer: ${issuer}; subject: ${visible(subject)}; roles: ${roles.join(', ') || 'none'}; expires: ${expiry}\n`;
}

function expiryText(endMs: number | null): string | null {
  if (endMs === null) return null;
  return `${new Date(endMs).toISOString().slice(0, 16)}Z${endMs <= Date.now() ? ' (expired)' : ''}`;
}

function shown(prefix: string): string {
  return prefix === '' ? '(all keys)' : prefix;
}
