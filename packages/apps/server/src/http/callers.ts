import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import type { ErrorCode } from '@skerry/protocol';
import { needsOperate, allRights, anyone, type Rights, type Caller } from '@skerry/node';
import { HttpError } from './problem.ts';

/** Browsers cannot set headers on a WebSocket, so they send the token as an additional subprotocol with this prefix. */
const protocolPrefix = 'skerry.token.';

/** The token of an HTTP request or a WebSocket upgrade, or null if there is none. */
export function tokenOf(headers: IncomingHttpHeaders): string | null {
  const [, bearer] = /^Bearer +(.+)$/i.exec(headers.authorization ?? '') ?? [];
  if (bearer !== undefined) return bearer;
  const offered = String(headers['sec-websocket-protocol'] ?? '').split(',');
  const found = offered.map((name) => name.trim()).find((name) => name.startsWith(protocolPrefix));
  return found?.slice(protocolPrefix.length) ?? null;
}

const callers = new WeakMap<IncomingMessage, Caller | null>();
const senders = new WeakMap<IncomingMessage, string>();

/** Sets the caller of the request. Null means the node itself. */
export function setCaller(request: IncomingMessage, caller: Caller | null): void {
  callers.set(request, caller);
  if (caller !== null) senders.set(request, caller.name);
}

/**
 * The name of the original caller, even after the request has become the node's own or has deleted the caller's token.
 */
export function senderOf(request: IncomingMessage): string {
  return senders.get(request) ?? 'an unidentified caller';
}

export function callerOf(request: IncomingMessage): Caller | null {
  return callers.has(request) ? (callers.get(request) ?? null) : anyone;
}

/** The `Retry-After` header for a response with this error code, if it needs one. */
export function retryAfter(request: IncomingMessage, code: ErrorCode): { readonly 'retry-after'?: string } {
  if (code !== 'RATE_LIMITED') return {};
  const waitMs = callerOf(request)?.limiter()?.waitMs(Date.now()) ?? 0;
  return { 'retry-after': String(Math.max(1, Math.ceil(waitMs / 1_000))) };
}

/** Throws {@link HttpError} if the token has expired or was revoked since the request began. */
export function rightsOf(request: IncomingMessage): Rights {
  const caller = callerOf(request);
  const rights = caller === null ? allRights : caller.rights();
  if (rights !== null) return rights;
  const problem = caller?.problem();
  throw new HttpError(problem?.code ?? 'UNAUTHENTICATED', problem?.detail ?? '');
}

/** Returns the caller's name. Throws {@link HttpError} unless the caller has the `operate` right. */
export function requireOperate(request: IncomingMessage): string {
  const caller = callerOf(request);
  if (caller === null) return 'the node itself';
  if (rightsOf(request).mayOperate) return caller.name;
  throw new HttpError('FORBIDDEN', `${caller.name}: ${needsOperate}`);
}
