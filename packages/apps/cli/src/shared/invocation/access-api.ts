import type { CliContext } from './command.ts';
import { callApi, type Api, type ApiRequest } from './http-api.ts';

export interface Rule {
  readonly prefix: string;
  readonly allow: readonly string[];
}

export interface Limit {
  readonly requestsPerSecond?: number;
  readonly bytesPerSecond?: number;
}

export interface Role {
  readonly name: string;
  readonly rules: readonly Rule[];
  readonly limit?: Limit;
}

export interface Token {
  readonly id: string;
  readonly name: string;
  readonly roles: readonly string[];
  readonly endMs: number | null;
  readonly madeMs: number;
}

export interface Issuer {
  readonly name: string;
  readonly url: string;
  readonly audience: string;
  readonly clientId?: string;
  readonly nameClaim?: string;
  readonly jwks?: { readonly keys: readonly object[] };
}

export interface Binding {
  readonly name: string;
  readonly issuer: string;
  readonly claims: readonly { readonly name: string; readonly value: string }[];
  readonly roles: readonly string[];
}

export interface AccessRules {
  readonly roles: readonly Role[];
  readonly tokens: readonly Token[];
  readonly issuers: readonly Issuer[];
  readonly bindings: readonly Binding[];
}

/** The identity that a valid JWT establishes. */
export interface Login {
  readonly issuer: string;
  readonly subject: string;
  readonly author: string;
  readonly roles: readonly string[];
  readonly endMs: number;
}

export interface Self {
  readonly name: string;
  readonly author?: string | null;
  readonly isOn: boolean;
  readonly rules: readonly Rule[];
  readonly limit?: Limit;
  readonly login?: Login;
}

/** The path of one record. With `allowUnsafe`, a node stores it although it admits strangers or publishes a secret. */
export function recordPath(kind: string, name: string, allowUnsafe = false): string {
  return `${kind}s/${encodeURIComponent(name)}${allowUnsafe ? '?allowUnsafe=true' : ''}`;
}

/** The regions that have confirmed a change of access. A cluster of one region does not report them. */
export interface Confirmed {
  readonly confirmed?: readonly string[];
}

/** The node's warnings name the other regions. */
export function confirmedLine({ confirmed }: Confirmed): string {
  return confirmed === undefined ? '' : `confirmed by ${confirmed.join(', ')}\n`;
}

/** Calls the access API. `path` is relative to `/v1/access`. */
export function callAccess<Body>(api: Api, context: CliContext, order: ApiRequest): Promise<Body & Confirmed> {
  return callApi(api, context, { ...order, path: `/v1/access${order.path === '' ? '' : `/${order.path}`}` });
}
